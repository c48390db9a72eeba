package status

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
)

// member returns what a member says that has held VI_1 for so long (0: it does not).
func member(name string, heldMS int64, problems ...health.Problem) Heard {
	c := arbiter.ClaimReport{Claim: "VI_1", State: "BACKUP"}
	if heldMS > 0 {
		c.Holds, c.Since = true, 1_000_000-heldMS
	}
	return Heard{Fresh: true, Report: arbiter.Report{Node: name, Clock: 1_000_000, Claims: []arbiter.ClaimReport{c}, Problems: problems}}
}

func TestMeet(t *testing.T) {
	script := health.Problem{Kind: health.Check, Level: health.Degraded, Claim: "VI_1", About: "script chk", Text: "script chk is down (-20)"}
	marker := script // up on one node only by design
	marker.Level = health.OK
	failing := func(p health.Problem, findings arbiter.Findings) Heard {
		holder := member("lb01", 60_000, p)
		holder.Report.Claims[0].Findings = findings
		return holder
	}
	down, unmarked := failing(script, "check-fails\tscript chk"), failing(marker, "bonus-missing\tscript chk")
	silent := member("lb02", 60_000)
	silent.Fresh = false
	witness := Heard{Fresh: true, Report: arbiter.Report{Node: "w1", Witness: true, Disk: "full"}}
	differs := func(from, claim string) health.Problem {
		return health.Problem{Kind: health.FilesDiffer, Level: health.Degraded, Claim: claim, About: from, Text: "other addresses than " + from}
	}
	for _, c := range []struct {
		name string
		all  []Heard
		want []health.Kind
	}{
		{"one holder", []Heard{member("lb01", 60_000), member("lb02", 0)}, nil},
		{"two for long", []Heard{member("lb01", 60_000), member("lb02", 5000)}, []health.Kind{health.TwoHold}},
		{"a handover just now", []Heard{member("lb01", 60_000), member("lb02", 500)}, nil},
		{"the former holder is gone", []Heard{member("lb01", 60_000), silent}, nil},
		{"the check is down on the spare", []Heard{member("lb01", 60_000), member("lb02", 0, script)}, []health.Kind{health.Check}},
		{
			"the check is down everywhere",
			[]Heard{down, member("lb02", 0, script), {Fresh: true}},
			[]health.Kind{health.CheckFails, health.Check},
		},
		{"the check marks one node", []Heard{member("lb01", 60_000), member("lb02", 0, marker)}, nil},
		{"the check marks no node", []Heard{unmarked, member("lb02", 0, marker)}, []health.Kind{health.CheckFails}},
		{"two files differ, and both nodes say so", []Heard{member("lb01", 60_000, differs("lb02", "")), member("lb02", 0, differs("lb01", ""))}, []health.Kind{health.FilesDiffer}},
		{"one of them knows more", []Heard{member("lb01", 60_000, differs("lb02", "")), member("lb02", 0, differs("lb01", "VI_1"))}, []health.Kind{health.FilesDiffer}},
		{"two pairs of files differ", []Heard{member("lb01", 60_000, differs("lb02", "")), member("lb02", 0, differs("lb03", ""))}, []health.Kind{health.FilesDiffer, health.FilesDiffer}},
		{"a witness's disk is full", []Heard{member("lb01", 60_000), witness}, []health.Kind{health.Disk}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []health.Kind
			for _, p := range health.Rank(Meet(c.all)) {
				got = append(got, p.Kind)
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestSurvey: a witness names what is wrong with its clusters when no balancer is left to ask.
func TestSurvey(t *testing.T) {
	gone := member("lb01", 60_000)
	gone.Fresh = false
	alone := health.Problem{Kind: health.Mode, Level: health.Unsafe, Member: "lb02", Claim: "VI_1", Text: "it runs keepalived"}
	stopped := member("lb02", 0)
	stopped.Report.Leaving = true
	barred := member("lb02", 0, health.Problem{Kind: health.Standby, Level: health.Degraded, Text: "it is in standby", Next: "solovip standby off"})
	barred.Report.Claims[0].Barred = "standby"
	for _, c := range []struct {
		name string
		all  []Heard
		want health.Verdict
		why  string
	}{
		{"all well", []Heard{member("lb01", 60_000), member("lb02", 0)}, health.OK, "all members are reachable, and every VIP has one holder"},
		{
			"the spare was stopped",
			[]Heard{member("lb01", 60_000), stopped},
			health.Degraded,
			"lb02 is offline (solovip was stopped), so nobody would take over from lb01",
		},
		{
			"a member that never joined holds",
			[]Heard{member("lb01", 0, alone), {Report: arbiter.Report{Node: "lb02"}}},
			health.Unsafe,
			"VI_1: lb02 runs keepalived",
		},
		{"nobody holds", []Heard{gone, member("lb02", 0)}, health.Down, "VI_1: no node is known to hold the VIP"},
		{
			"nobody holds, and a balancer says why it does not",
			[]Heard{gone, barred},
			health.Down,
			"VI_1: no node is known to hold the VIP, because lb02 is in standby",
		},
		{"all were stopped", []Heard{stopped, stopped}, health.Down, "no node is reachable"},
		{"nobody has joined yet", []Heard{{Report: arbiter.Report{Node: "lb01"}, New: true}}, health.Down, "no node has joined yet"},
		{
			"one has joined",
			[]Heard{member("lb01", 60_000), {Report: arbiter.Report{Node: "lb02"}, New: true}},
			health.Degraded,
			"lb02 has not joined yet, so nobody would take over from lb01",
		},
		{"nobody was ever heard", []Heard{{Report: arbiter.Report{Node: "lb01"}}}, health.Down, "no node is reachable"},
	} {
		if got := Survey(c.all); got.Verdict != c.want || got.Why != c.why {
			t.Errorf("%s: %v: %s; want %v: %s", c.name, got.Verdict, got.Why, c.want, c.why)
		}
	}
}

// TestForcedTakeoverKeepsOthersOff: the status must not say in one line to keep a host off, and in the next to power the host on.
func TestForcedTakeoverKeepsOthersOff(t *testing.T) {
	var j Judgement
	j.Judge([]health.Problem{Absent("lb01", false, false, false)}, "")
	if next := j.Problems[0].Next; !strings.HasPrefix(next, "power the host on") {
		t.Errorf("without a forced takeover: %s", next)
	}
	j.Judge([]health.Problem{{Kind: health.Word, Level: health.Unsafe, Member: "lb02", Claim: "VI_1"}}, "")
	if next := j.Problems[1].Next; !strings.HasPrefix(next, "do not start this host until its network connection to lb02 works") {
		t.Errorf("during a forced takeover: %s", next)
	}
	j.Judge([]health.Problem{{Kind: health.Unheard, Level: health.Degraded, Member: "lb03", Next: "open the mesh port"}}, "")
	if next := j.Problems[2].Next; next != "open the mesh port" {
		t.Errorf("a member that runs: %s", next)
	}
}

// Whether a failed script on the holder is an outage depends on its finding. The backup is in standby.
func TestWhichFailedScriptIsAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		findings   arbiter.Findings
		level      health.Verdict
		everywhere bool
		down       bool
	}{
		"a bonus of the other node":      {"bonus-missing\tscript chk", health.OK, false, false},
		"a bonus of no node":             {"bonus-missing\tscript chk", health.OK, true, true},
		"an advisory check":              {"tracker-lowers\tscript chk", health.Degraded, true, false},
		"a check that the problems lack": {"check-fails\tscript other", health.Degraded, false, true},
	} {
		script := health.Problem{Kind: health.Check, Level: c.level, Claim: "VI_1", About: "script chk", Text: "script chk is down"}
		holder := member("lb01", 60_000, script)
		holder.Report.Claims[0].Findings = c.findings
		holder.Report.Claims[0].Lowered = true
		backup := member("lb02", 0)
		backup.Report.Claims[0].Barred = "standby"
		if c.everywhere {
			backup.Report.Problems = holder.Report.Problems
		}
		got := Survey([]Heard{holder, backup})
		if (got.Verdict == health.Down) != c.down {
			t.Errorf("%s: %v: %s", name, got.Verdict, got.Why)
		}
	}
}
