package timeline_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

func at(ms int) time.Time {
	return time.Date(2026, 8, 1, 3, 0, 0, 0, time.UTC).Add(time.Duration(ms) * time.Millisecond)
}

// entries reads lines of the form "MS AUTHOR FIELDS". Unless the fields say otherwise, the author tells of itself and the claim web.
func entries(tb testing.TB, text string) (all []timeline.Entry) {
	tb.Helper()
	for line := range strings.Lines(strings.TrimSpace(text)) {
		words := strings.SplitN(strings.TrimSpace(line), " ", 3)
		e := timeline.New("", words[1], "")
		e.By = words[1]
		e.Claim = "web"
		e.Run = timeline.Run(words[1][0])
		e.Seq = uint64(len(all) + 1)
		var ms int
		if err := json.Unmarshal([]byte("["+words[0]+`,{"event":`+words[2]+"}]"), &[]any{&ms, &e}); err != nil {
			tb.Fatalf("%s: %v", line, err)
		}
		e.Time = at(ms)
		all = append(all, e)
	}
	return all
}

func inShort(story []status.Event) string {
	var lines []string
	for _, e := range story {
		line := fmt.Sprintf("%d %s %s", e.Time.Sub(at(0)).Milliseconds(), e.Member, e.What)
		if e.OutageMS > 0 {
			line += fmt.Sprintf(" after %d", e.OutageMS)
		}
		if e.Why != "" {
			line += " (" + e.Why + ")"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

// stories returns what follows a's take of a minute ago.
func stories() map[string]struct{ entries, want string } {
	return map[string]struct{ entries, want string }{
		"a check moves the VIP": {`0 a "fails","why":"web is down"
			100 a "problem","kind":"check","level":"degraded"
			400 a "released","why":"priority"
			430 b "holds","former":"a","gap_ms":20,"why":"a guess"
			431 a "holds","member":"b","gap_ms":31
			900 w "holds","member":"b"`, "0 a fails (web is down); 430 b holds after 430 (on a web is down)"},
		"a handover ends an outage": {`0 a "fails","why":"x"
			9000 a "released","why":"operator","in_order":true
			9100 b "holds","former":"a","gap_ms":20`, "0 a fails (x); 9100 b holds after 9100 (on a x)"},
		"the outage begins with the first failed run": {`0 a "fails","why":"x","earlier_ms":1000
			500 a "serves"
			900 a "fails","why":"y","earlier_ms":9000
			1000 a "serves"`, "0 a fails (x); 500 a serves after 1500 (on a x); 900 a fails (y); 1000 a serves after 500 (on a y)"},
		"no move": {`0 a "fails","why":"x"
			27000 a "serves"`, "0 a fails (x); 27000 a serves after 27000 (on a x)"},
		"the outage lasts until the services run": {`0 a "released","why":"operator"
			30 b "holds","pending":true
			5000 b "serves"
			5001 a "service runs","member":"b"`, "30 b holds (operator); 5000 b serves after 5000 (operator)"},
		"a clock puts the take first": {`0 b "holds","former":"a","token":2,"gap_ms":30
			20 a "released","token":1,"why":"operator"`, "50 b holds after 30 (operator)"},
		"a holder that is cut off": {`2500 a "released","failover":true,"why":"expired"
			3000 b "holds","gap_ms":3000,"failover":true,"why":"unreachable"`, "3000 b holds after 3000 (unreachable)"},
		"a frozen holder releases late": {`3000 b "holds","gap_ms":3000,"failover":true
			9000 a "released","failover":true
			9500 b "serves"`, "3000 b holds after 3000; 9000 a released"},
		"an observer that is cut off": {`0 b "nobody","member":""
			20000 a "heard","member":"b","claim":""
			20001 b "corrected","member":"a"`, "20000 b heard"},
		"both nodes die": {`0 w "nobody","member":""
			90000 b "holds","gap_ms":2000,"gap_at_least":true`, "0  nobody; 90000 b holds after 90000"},
		"a restarted holder does not know the gap": {`4000 a "holds","run":7
			4001 b "holds","member":"a","gap_ms":4000,"why":"restarted"`, "4000 a holds after 4000 (restarted)"},
		"a holder of an earlier release": {`0 a "released","why":"operator"
			30 a "holds","member":"old"
			700 w "holds","member":"old"`, "30 old holds after 30 (operator)"},
		"keepalived has served meanwhile": {`0 a "released"
			99000 a "holds","member":"192.0.2.2","run":7`, "0 a released; 99000 192.0.2.2 holds"},
		"an advert of the known holder": {`0 b "holds","member":"192.0.2.1"`, ""},
		"a backup finds the VIP dead": {`0 b "problem","member":"a","kind":"check-fails","level":"down","why":"x"
			8000 b "problem ended","member":"a","kind":"check-fails","level":"down"`, "0 a fails (x); 8000 a serves after 8000 (on a x)"},
		"a stop is told once": {`0 w "stopping","claim":""
			9000 a "stopping","member":"w","claim":""`, "0 w stopping"},
		"a removed claim has no outage": {`0 a "released"
			10 a "removed"
			99000 a "holds"`, "0 a released; 10 a removed; 99000 a holds"},
	}
}

func TestMerge(t *testing.T) {
	for name, c := range stories() {
		all := entries(t, `-60000 a "holds"`+"\n"+c.entries)
		for range 2 {
			if got := inShort(timeline.Merge(all, nil)[1:]); got != c.want {
				t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
			}
			slices.Reverse(all)
		}
	}
}

func TestEarlierEventsStay(t *testing.T) {
	earlier := []status.Event{
		{Time: at(-9000), What: status.Holds, Claim: "web", Member: "a"},
		{Time: at(5), What: status.Holds, Claim: "web", Member: "a"},
	}
	if got := inShort(timeline.Merge(entries(t, `0 a "holds"`), earlier)); got != "-9000 a holds; 0 a holds" {
		t.Error(got)
	}
}

func TestFoldKeepsTheLongestOutage(t *testing.T) {
	var story []status.Event
	for i := range 1020 {
		story = append(story, status.Event{Time: at(10 * i), What: status.Holds, Claim: fmt.Sprint("VI_", i), OutageMS: int64(i % 700)})
	}
	if got := timeline.Fold(story); len(got) != 1 || got[0].More != 1019 || got[0].OutageMS != 699 {
		t.Errorf("%d events, the first is %+v", len(got), got[0])
	}
	if got := timeline.Fold(slices.Repeat(story[:1], 9)); len(got) != 9 {
		t.Errorf("nine moves of one claim have %d lines", len(got))
	}
}

func TestOnlyProblemsThatLastAreTold(t *testing.T) {
	var problems timeline.Problems
	var story []status.Event
	for second, state := range "x..xxxx.xx...." {
		var found []health.Problem
		if state == 'x' {
			found = append(found, health.Problem{Kind: health.Disk, Level: health.Degraded, Text: fmt.Sprint("for ", second)})
		}
		for _, e := range problems.Look(at(1000*second), "a", found) {
			e.Time = e.At
			story = append(story, e.Event)
		}
	}
	if got := inShort(story); got != "3000 a problem (for 3); 10000 a problem ended (for 3)" {
		t.Error(got)
	}
}

// A backup whose check fails may become the holder, which turns the warning about that check into an outage.
func TestAProblemThatGetsWorseIsNotCleared(t *testing.T) {
	onBackup := health.Problem{Kind: health.Check, Level: health.Degraded, Claim: "web", About: "guard web", Text: "fails"}
	onHolder := health.Problem{Kind: health.CheckFails, Level: health.Down, Claim: "web", About: "guard web", Text: "fails on the holder"}
	ofAnotherGuard := onHolder
	ofAnotherGuard.About = "guard mail"
	for name, c := range map[string]struct {
		next        health.Problem
		wantCleared time.Time
	}{
		"the same check fails on the holder": {onHolder, at(9000)},
		"another check fails on the holder":  {ofAnotherGuard, at(4000)},
	} {
		found := map[rune][]health.Problem{'b': {onBackup}, 'h': {c.next}}
		var problems timeline.Problems
		var cleared time.Time
		for second, state := range "bbbbhhhhh...." {
			for _, e := range problems.Look(at(1000*second), "a", found[state]) {
				if e.What == status.ProblemEnded && e.Kind == health.Check {
					cleared = e.At
				}
			}
		}
		if !cleared.Equal(c.wantCleared) {
			t.Errorf("%s: the warning is cleared at %v, want %v", name, cleared, c.wantCleared)
		}
	}
}

// FuzzMerge gives Merge whatever another member may send.
func FuzzMerge(f *testing.F) {
	for _, c := range stories() {
		text, err := json.Marshal(entries(f, c.entries))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var all []timeline.Entry
		if json.Unmarshal(text, &all) != nil {
			return
		}
		all = new(timeline.Log).Add(all)
		timeline.Replay(all)
		story := timeline.Fold(timeline.Merge(all, nil))
		inOrder := slices.IsSortedFunc(story, func(a, b status.Event) int { return a.Time.Compare(b.Time) })
		if !inOrder || len(story) > len(all) {
			t.Errorf("%d entries make: %s", len(all), inShort(story))
		}
	})
}
