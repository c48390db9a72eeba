package tracking

import (
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"
)

var (
	script  = ID{Script, "a"}
	process = ID{Process, "b"}
	link    = ID{Interface, "eth1"}
	file    = ID{File, "load"}
	start   = time.Unix(1000, 0)
)

func instance(rules ...Rule) Instance { return Instance{Priority: 100, Rules: rules} }

func TestEffectOfOneValue(t *testing.T) {
	for _, c := range []struct {
		rule   Rule
		value  int
		add    int
		fault  Cause
		lowers bool
	}{
		{Rule{ID: script}, Up, 0, NoFault, false},
		{Rule{ID: script}, Down, 0, IsDown, false},
		{Rule{ID: script, Reverse: true}, Up, 0, IsUp, false},
		{Rule{ID: script, Leader: true}, Down, 0, NotLeader, false},
		{Rule{ID: script, Weight: 5}, Up, 5, NoFault, false},
		{Rule{ID: script, Weight: 5}, Down, 0, NoFault, true},
		{Rule{ID: script, Weight: -5}, Down, -5, NoFault, true},
		{Rule{ID: script, Weight: 5, Reverse: true}, Up, -5, NoFault, true},
		{Rule{ID: script, Weight: 5, Reverse: true}, Down, 0, NoFault, false},
		{Rule{ID: file}, 0, 0, NoFault, false},
		{Rule{ID: file}, 7, 0, FileNumber, false},
		{Rule{ID: file, Weight: 2}, 0, 0, NoFault, false},
		{Rule{ID: file, Weight: 2}, 200, 253, NoFault, false},
		{Rule{ID: file, Weight: 2, Reverse: true}, 7, -14, NoFault, true},
		{Rule{ID: file, Weight: -1}, 254, 0, FileNumber, false},
	} {
		reading := Reading{c.rule, c.value}
		if add, fault := reading.Effect(); add != c.add || fault != c.fault {
			t.Errorf("%#v adds %d with fault %d, want %d and %d", reading, add, fault, c.add, c.fault)
		}
		if reading.Lowers() != c.lowers {
			t.Errorf("%#v: Lowers is not %t", reading, c.lowers)
		}
	}
}

func TestNext(t *testing.T) {
	bonus := instance(Rule{ID: script, Weight: 20})
	both := instance(Rule{ID: script}, Rule{ID: process})
	led := instance(Rule{ID: script, Leader: true}, Rule{ID: process})
	holder := State{Priority: 120, Holds: true}
	for name, c := range map[string]struct {
		in       Instance
		values   Values
		was      State
		priority uint8
		fault    Fault
	}{
		"a holder awaits its bonus":     {bonus, nil, holder, 120, Fault{}},
		"a backup awaits its bonus":     {bonus, nil, State{Priority: 120}, 100, Fault{}},
		"a holder loses its bonus":      {bonus, Values{script: Down}, holder, 100, Fault{}},
		"a holder gains its bonus":      {bonus, Values{script: Up}, State{Priority: 100, Holds: true}, 120, Fault{}},
		"no link is assumed":            {instance(Rule{ID: link, Weight: 20}), nil, holder, 100, Fault{}},
		"no number is assumed":          {instance(Rule{ID: file, Weight: 20}), nil, holder, 100, Fault{}},
		"no result is no fault":         {both, nil, State{}, 100, Fault{}},
		"no result ends no fault":       {both, nil, State{AtFault: true}, 100, Fault{NoResult, script, 0}},
		"a real fault says more":        {both, Values{process: Down}, State{AtFault: true}, 100, Fault{IsDown, process, 0}},
		"the first fault is named":      {both, Values{script: Down, process: Down}, State{}, 100, Fault{IsDown, script, 0}},
		"a follower shows its fault":    {led, Values{script: Down, process: Down}, State{}, 100, Fault{IsDown, process, 0}},
		"a missing link":                {instance(Rule{ID: link}), nil, State{}, 100, Fault{Missing, link, 0}},
		"an owner has no weights":       {Instance{255, bonus.Rules}, Values{script: Up}, State{}, 255, Fault{}},
		"no weight makes an owner":      {Instance{250, bonus.Rules}, Values{script: Up}, State{}, 254, Fault{}},
		"no weight makes a last advert": {instance(Rule{ID: link, Weight: -200}), nil, State{}, 1, Fault{}},
	} {
		if priority, fault := c.values.Next(c.in, c.was); priority != c.priority || fault != c.fault {
			t.Errorf("%s: priority %d and %+v, want %d and %+v", name, priority, fault, c.priority, c.fault)
		}
	}
}

func TestWhatWaitsForAFirstResult(t *testing.T) {
	for _, c := range []struct {
		rule             Rule
		values           Values
		take, preemption bool
	}{
		{Rule{ID: script}, nil, true, false},
		{Rule{ID: script}, Values{script: Up}, false, false},
		{Rule{ID: script, Weight: -5}, nil, false, true},
		{Rule{ID: script, Weight: -5}, Values{script: Up}, false, false},
		{Rule{ID: script, Weight: 5}, nil, false, false},
		{Rule{ID: script, Weight: 5, Reverse: true}, nil, false, true},
		{Rule{ID: file, Weight: 1}, nil, false, true},
		{Rule{ID: link}, nil, false, false},
	} {
		_, take := c.values.AwaitedForTake(instance(c.rule))
		_, preemption := c.values.AwaitedForPreemption(instance(c.rule))
		if take != c.take || preemption != c.preemption {
			t.Errorf("%#v with %v: a take waits: %t, a preemption: %t", c.rule, c.values, take, preemption)
		}
		if c.values.Lowers(c.rule) {
			t.Errorf("%#v with %v lowers the priority", c.rule, c.values)
		}
	}
}

func TestIfChecksFail(t *testing.T) {
	in := instance(Rule{ID: script, Weight: -1}, Rule{ID: process, Weight: -10, Advisory: true}, Rule{ID: link, Weight: -50})
	if priority, _ := (Values{script: Up, process: Up, link: Up}).IfChecksFail(in); priority != 99 {
		t.Errorf("the priority would be %d, but only the script is a check", priority)
	}
}

func TestAPauseFreezesOnlyChecks(t *testing.T) {
	atStart := Values{script: Down, link: Up}.OfServices()
	got := Values{script: Up, process: Down, link: Down}.DuringPause(instance(Rule{ID: script}, Rule{ID: process}, Rule{ID: link}), atStart)
	if want := (Values{script: Down, process: Up, link: Down}); !maps.Equal(got, want) {
		t.Errorf("the holder goes by %v, want %v", got, want)
	}
}

func TestKeepOnly(t *testing.T) {
	values := Values{script: Up, process: Up, link: Up}
	values.KeepOnly(map[ID]bool{script: true})
	if want := (Values{script: Up, link: Up}); !maps.Equal(values, want) {
		t.Errorf("%v are left, want %v", values, want)
	}
}

func TestWhenACheckBecomesCommon(t *testing.T) {
	bonus := Rule{ID: script, Weight: 2}
	for name, c := range map[string]struct {
		rule       Rule
		here, peer string // a character for each 10 s: + passes, - fails
		common     bool
	}{
		"long on both":  {bonus, "+++", "+++", true},
		"stored once":   {bonus, "++++", "++++", true},
		"briefly":       {bonus, "++", "++", false},
		"interrupted":   {bonus, "+++++", "++-++", false},
		"only there":    {bonus, "---", "+++", false},
		"a slow fall":   {Rule{ID: script, Weight: 2, FallTakes: 6 * time.Second}, "+++", "+++", false},
		"of the leader": {Rule{ID: script, Weight: 2, Leader: true}, "+++", "+++", false},
		"advisory":      {Rule{ID: script, Weight: 2, Advisory: true}, "+++", "+++", false},
		"a penalty":     {Rule{ID: script, Weight: -2}, "+++", "+++", false},
	} {
		checks := NewChecks(nil)
		checks.Configure([]Rule{c.rule})
		var stored []string
		for i := range c.here {
			here := map[byte]Values{'+': {script: Up}}[c.here[i]]
			onPeer := map[byte][]string{'+': {"script a"}}[c.peer[i]]
			stored = append(stored, checks.Learn(start.Add(time.Duration(i)*10*time.Second), here, onPeer)...)
		}
		if slices.Equal(stored, []string{"script a"}) != c.common {
			t.Errorf("%s: %q is stored", name, stored)
		}
	}
}

func TestDownByDesign(t *testing.T) {
	checks := NewChecks([]string{"script a"})
	for rule, want := range map[Rule]bool{
		{ID: process, Weight: 2}:                true,
		{ID: process, Weight: -2}:               false,
		{ID: script, Weight: 2}:                 false,
		{ID: script, Weight: 2, Leader: true}:   true,
		{ID: script, Weight: 2, Advisory: true}: true,
	} {
		if checks.DownByDesign(rule) != want {
			t.Errorf("%#v: want %t", rule, want)
		}
	}
}

func TestReportsNameEachBonusOnceAndNotTooMany(t *testing.T) {
	var rules []Rule
	values := Values{}
	for i := range 4 * maxBonuses {
		id := ID{Script, strconv.Itoa(i / 2)}
		rules = append(rules, Rule{ID: id, Weight: 1})
		values[id] = Up
	}
	checks := NewChecks(nil)
	checks.Configure(rules)
	if names := slices.Compact(checks.Passing(values)); len(names) != maxBonuses {
		t.Errorf("the report has %d names, want %d", len(names), maxBonuses)
	}
}
