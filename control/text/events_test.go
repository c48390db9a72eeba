package text

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/golden"
	"github.com/solovip/solovip/status"
)

func TestEvents(t *testing.T) {
	var events []status.Event
	add := func(after time.Duration, e status.Event) {
		e.Time = night.Add(after)
		events = append(events, e)
	}
	add(0, status.Event{What: status.Started, Member: "lb01", GapMS: -1})
	add(3*time.Second, status.Event{What: status.Holds, Claim: "web", Member: "lb01", Token: 17, GapMS: -1, Why: "leased by the witness"})
	add(time.Hour, status.Event{What: status.NotHeard, Member: "lb01", GapMS: -1})
	add(time.Hour+2700*time.Millisecond, status.Event{What: status.Holds, Claim: "web", Member: "lb02", Former: "lb01", Token: 18, GapMS: 2700, Unsure: true, Why: "lb01 became unreachable"})
	add(time.Hour+5500*time.Millisecond, status.Event{What: status.ServiceRuns, Claim: "web", Member: "lb02", GapMS: 5500, Unsure: true})
	add(2*time.Hour, status.Event{What: status.HeardAgain, Member: "lb01", GapMS: -1})
	add(3*time.Hour, status.Event{
		What: status.Holds, Claim: "web", Member: "lb01", Former: "lb02", Token: 19, GapMS: 31,
		Why: "an operator requested a handover",
	})
	add(4*time.Hour, status.Event{What: status.WasFenced, Claim: "web", Member: "lb01", Token: 19, GapMS: -1, Why: "the permission has expired"})
	add(4*time.Hour, status.Event{What: status.Nobody, Claim: "web", Former: "lb01", GapMS: 6900, Why: "the permission has expired"})
	add(5*time.Hour, status.Event{What: status.WasCleared, Claim: "web", Member: "lb01", GapMS: -1, Why: "nobody has taken the VIP for 6s"})
	add(5*time.Hour, status.Event{What: status.Holds, Claim: "web", Member: "lb01", Former: "lb01", Token: 20, GapMS: 3_600_000, Why: "the permission has expired"})
	add(6*time.Hour, status.Event{What: status.MembersNew, GapMS: -1, Why: "lb01, lb02, lb03, w1 (epoch 5)"})
	add(6*time.Hour, status.Event{What: status.NoReload, Member: "lb01", GapMS: -1, Why: "/etc/solovip.conf:17:3: there is no keyword 'virtual_ipadress'"})
	add(7*time.Hour, status.Event{
		What: status.TwoHolders, Claim: "web", Member: "lb01", Former: "lb02", Token: 20, GapMS: -1,
		Why: "no peer holds the VIP",
	})
	add(7*time.Hour, status.Event{What: "of a newer version", Member: "lb02", GapMS: -1})
	golden.File(t, "testdata/events.text", Events(events, EventsColumn(events), 100))
}

// A peer's words must not be able to write another line, or to move the cursor.
func TestEventsAndSentencesArePlain(t *testing.T) {
	evil := "\x1b[2J\nlb01 holds it\u202e\x00\xff"
	events := []status.Event{{Time: night, What: status.Holds, Claim: evil, Member: evil, Why: evil}}
	got := Events(events, EventsColumn(events), 1000)
	wantHarmless(t, got)
	if n := strings.Count(got, "\n"); n != 1 {
		t.Errorf("%d lines for one event: %q", n, got)
	}
	c := status.Claim{Name: evil, Holder: evil, HolderBy: evil, Next: []status.Candidate{{Name: evil, Barred: evil}}, IfLost: []status.Loss{{Member: evil, Follows: evil}}}
	wantHarmless(t, Explain(status.Snapshot{Node: evil}, c, "", 80))
}

func TestExplain(t *testing.T) {
	const claim = `{"name": "web", "phase": "held", "permission": "leased by the witness",
		"next": [
			{"name": "lb02", "priority": 140}, {"name": "lb04", "priority": 100},
			{"name": "lb03", "priority": 150, "barred": "this node is in standby: ` + "`solovip standby off`" + ` ends that"}],
		"if_lost": [
			{"member": "lb01", "follows": "lb02 takes the VIP after 2.29s to 3s"}, {"member": "lb02", "follows": "lb01 keeps the VIP"},
			{"member": "w1", "follows": "lb01 keeps the VIP by the votes of all other nodes, for as long as they all answer, but nobody could take over from it"}]}`
	var c status.Claim
	if err := json.Unmarshal([]byte(claim), &c); err != nil {
		t.Fatal(err)
	}
	s := status.Snapshot{Node: "lb01"}
	nobody := status.Claim{Name: "web", Phase: status.Idle, Needs: "enough nodes have to give permission", Next: []status.Candidate{{Name: "lb01", Barred: "the interface eth0 is down"}}}
	ill := status.Snapshot{Node: "lb01", Judgement: status.Judgement{Problems: []health.Problem{
		{Level: health.Unsafe, Member: "lb02", Claim: "web", Text: "it has never taken part in this cluster", Next: "solovip join TOKEN"},
		{Level: health.Degraded, Text: "the witness is unreachable"},
	}}}
	golden.File(t, "testdata/explain.text", strings.Join([]string{
		Explain(s, c, "", 80), Explain(s, c, "w1", 80), Explain(s, nobody, "", 80), Explain(ill, status.Claim{Name: "web", Holder: "lb02", HolderBy: "vrrp advert"}, "", 80),
	}, "\n"))
}
