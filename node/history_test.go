package node

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/status"
)

// After a restart only what has changed meanwhile is an event.
func TestHistoryAfterARestart(t *testing.T) {
	for _, c := range []struct {
		name string
		last status.Event
		want string // former holder in the event; "none": there is no event
	}{
		{"the same holder", status.Event{Member: "n2", Token: 1}, "none"},
		{"it has held anew meanwhile", status.Event{Member: "n2", Token: 0}, "n2"},
		{"another holder", status.Event{Member: "n3", Token: 1}, "n3"},
		{"nothing was noted", status.Event{}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := defaultConfig()
			if err := settings(&cfg, []string{"mode=lease", "peers=n2,n3"}); err != nil {
				t.Fatal(err)
			}
			cfg.Holders = map[string]status.Event{"VI_1": c.last}
			w, err := newWorld(cfg)
			if err != nil {
				t.Fatal(err)
			}
			s := scriptRun{w: w}
			for _, command := range []string{"start", "peer n2 state=MASTER holds token=1", "run 2s"} {
				if err := s.command(command); err != nil {
					t.Fatal(err)
				}
			}
			got := "none"
			for _, e := range w.node.Events(w.now) {
				if e.What == status.Holds {
					if got = e.Former; e.Member != "n2" || e.GapMS != -1 {
						t.Errorf("%+v", e)
					}
				}
			}
			if got != c.want {
				t.Errorf("former holder %q, want %q", got, c.want)
			}
		})
	}
}

// A node that was stopped as the holder knows since when nobody held the claim.
func TestHistoryOfAStopAndAStart(t *testing.T) {
	for _, c := range []struct {
		name string
		take []string // after the start of this node
		gap  int64
	}{
		{"this node takes it again", []string{"start", "run 5s"}, 8417},
		{"another node has taken it", []string{"start", "peer n2 state=MASTER holds token=8", "run 1s"}, 5000},
		{"it has moved more than once", []string{"start", "peer n2 state=MASTER holds token=9", "run 1s"}, -1},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := defaultConfig()
			if err := settings(&cfg, []string{"mode=lease", "peers=n2"}); err != nil {
				t.Fatal(err)
			}
			cfg.Holders = map[string]status.Event{"VI_1": {What: status.Nobody, Former: "n1", Token: 7, At: testStart.Add(-5 * time.Second), Why: "solovip was stopped on n1"}}
			w, err := newWorld(cfg)
			if err != nil {
				t.Fatal(err)
			}
			s := scriptRun{w: w}
			for _, command := range c.take {
				if err := s.command(command); err != nil {
					t.Fatal(err)
				}
			}
			for _, e := range w.node.Events(w.now) {
				if e.What == status.Holds && (e.GapMS != c.gap || e.Why != "solovip was stopped on n1" || e.Former != "n1") {
					t.Errorf("%+v, want a gap of %d ms", e, c.gap)
				}
			}
		})
	}
}

// A holder of the previous run that is not heard any more has not moved while this node was stopped.
func TestHistoryWithoutAHolder(t *testing.T) {
	cfg := defaultConfig()
	if err := settings(&cfg, []string{"mode=lease", "peers=n2"}); err != nil {
		t.Fatal(err)
	}
	cfg.Holders = map[string]status.Event{"VI_1": {What: status.Holds, Member: "n2", Token: 1}}
	w, err := newWorld(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s, why := scriptRun{w: w}, ""
	for _, command := range []string{"start", "peer n2", "muted VI_1 eth0 does not exist", "run 60s"} {
		if err := s.command(command); err != nil {
			t.Fatal(err)
		}
	}
	for _, e := range w.node.Events(w.now) {
		if e.What == status.Nobody {
			why = e.Why
		}
	}
	if !strings.HasPrefix(why, "no holder has been seen since solovip started; ") {
		t.Errorf("nobody holds it: %q", why)
	}
}

// Nobody can have held a claim that a reload has just brought.
func TestHistoryOfANewClaim(t *testing.T) {
	cfg := defaultConfig()
	w, err := newWorld(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s := scriptRun{w: w}
	for _, do := range []func() error{
		func() error { return s.command("start") },
		func() error { return s.command("run 60s") },
		func() error {
			cfg.Claims = append(cfg.Claims, ClaimConfig{Name: "VI_2", Instances: []InstanceConfig{testInstance("VI_2", 52)}})
			w.step(reload(cfg))
			return s.command("run 5s")
		},
	} {
		if err := do(); err != nil {
			t.Fatal(err)
		}
	}
	held := false
	for _, e := range w.node.Events(w.now) {
		if e.Claim == "VI_2" {
			held = e.What == status.Holds
			if e.GapMS > 5000 {
				t.Errorf("nobody has held it for %d ms: %+v", e.GapMS, e)
			}
		}
	}
	if !held {
		t.Error("it is not held")
	}
}

// Somebody who forges adverts from ever new addresses cannot push everything else out of the history.
func TestHistoryIsLimited(t *testing.T) {
	w, err := newWorld(defaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	w.step(Start{})
	h := &w.node.history
	for range 1000 {
		h.add(w.now, status.Event{What: status.Holds})
	}
	first := len(w.node.Events(time.Time{}))
	h.add(w.now.Add(time.Minute), status.Event{What: status.Holds})
	if again := len(w.node.Events(time.Time{})); first > 200 || again != 1 {
		t.Errorf("%d events in the first minute, %d in the next", first, again)
	}
}

// An advert does not say since when its sender holds. It may have served all the time while this node was off.
func TestGapBeforeTheFirstAdvertAfterAStartIsUnsure(t *testing.T) {
	cfg := defaultConfig()
	if err := settings(&cfg, []string{"mode=lease", "peers=n2"}); err != nil {
		t.Fatal(err)
	}
	cfg.Holders = map[string]status.Event{"VI_1": {What: status.Nobody, Former: "n1", At: testStart.Add(-time.Second)}}
	w, err := newWorld(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s := scriptRun{w: w}
	if err := s.command("start"); err != nil {
		t.Fatal(err)
	}
	w.step(w.advertOf(200))
	events := w.node.Events(w.now)
	if last := events[len(events)-1]; last.What != status.Holds || !last.Unsure {
		t.Errorf("got %+v, want a new holder after an unsure gap", last)
	}
}
