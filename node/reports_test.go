package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
)

// reportsOf runs two scripts, and returns the reports in which the node says during the second one that it holds its claim.
func reportsOf(t *testing.T, before, during string) (holding []arbiter.Report) {
	t.Helper()
	var s scriptRun
	run := func(commands string) {
		for line := range strings.SplitSeq(commands, "\n") {
			if err := s.command(line); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			if s.w.problem != "" {
				t.Fatalf("%s: %s", line, s.w.problem)
			}
		}
	}
	run(before)
	s.w.published = func(r arbiter.Report) {
		if r.Claims[0].Holds {
			holding = append(holding, r)
		}
	}
	run(during)
	if len(holding) == 0 {
		t.Fatal("the node has never reported that it holds the claim")
	}
	return holding
}

// witnessSays returns the status of a witness that has this report and a healthy backup's report.
func witnessSays(holder arbiter.Report) status.Judgement {
	backup := arbiter.Report{Node: "n2", Claims: []arbiter.ClaimReport{{Claim: "VI_1", State: "BACKUP", Priority: 100}}}
	j, _ := diagnose.Survey([]status.Heard{{Report: holder, Fresh: true}, {Report: backup, Fresh: true}})
	return j
}

const (
	plainPair   = "node mode=lease peers=n2\n"
	guardedPair = "node mode=lease peers=n2 guarded\n"
)

// A node reports that it holds a claim as soon as the VIP may be on its interface, and until the VIP is known to be off. The other members
// must not take that for a sign that clients are served.
func TestNoReportOfAHolderHidesAnOutage(t *testing.T) {
	const (
		slowStart = guardedPair + "slow start 1m"
		stuck     = spareScene + "\nfail remove busy\n"
		reviewed  = "\nrun 1s" // a failed removal may be reported only at the next review of the problems (reviewEvery)
	)
	for name, c := range map[string]struct {
		before, during string
		cause          health.Kind
	}{
		"the VIP is added before the service starts":     {slowStart, spareScene, health.Service},
		"the VIP is released during the service's start": {slowStart + "\n" + spareScene, "handover VI_1 n2\nrun 1s", health.NoHolder},
		"the VIP cannot be removed":                      {plainPair + stuck + "handover VI_1 n2" + reviewed, "run 5s", health.NoHolder},
		"the guarded VIP cannot be removed":              {guardedPair + stuck + "handover VI_1 n2", "run 5s", health.NoHolder},
		"a fenced node cannot remove the VIP":            {guardedPair + stuck + "fence VI_1", "run 5s", health.NoHolder},
		"the VIP is released after a crash in a pause": {
			guardedPair + spareScene + "\npause VI_1 1m\nended\nrun 1s", "fence VI_1\nrun 1s", health.NoHolder,
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, r := range reportsOf(t, c.before, c.during) {
				if j := witnessSays(r); j.Verdict != health.Down || j.Problems[0].Kind != c.cause {
					t.Errorf("after report %d, the witness says %v (%s), want DOWN with the kind %s", r.Seq, j.Verdict, j.Why, c.cause)
				}
			}
		})
	}
}

// A node with many claims finds its problems anew only every few seconds. A problem that it reported for a moment during each move would
// therefore keep the status DOWN long after the clients are served again.
func TestMovesWithoutAnOutageReportNoProblem(t *testing.T) {
	for name, c := range map[string]struct{ before, during string }{
		"a VIP without a service is taken": {plainPair + "lease n2 on", holderScene},
		"a VIP is handed over":             {plainPair + spareScene, "handover VI_1 n2\nrun 1s"},
		"a running service is handed over": {guardedPair + spareScene, "handover VI_1 n2\nrun 1s"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, r := range reportsOf(t, c.before, c.during) {
				if slices.ContainsFunc(r.Problems, func(p health.Problem) bool { return p.Level >= health.Down }) {
					t.Errorf("report %d has the problems %v", r.Seq, r.Problems)
				}
			}
		})
	}
}

func TestStatusSaysWhyAHolderDoesNotServeYet(t *testing.T) {
	adding := reportsOf(t, guardedPair+"lease n2 on", holderScene)[0]
	if got, want := witnessSays(adding).Why, "VI_1 on n1: nginx is being started"; got != want {
		t.Errorf("while the VIP is being added, the witness says %q, want %q", got, want)
	}

	// A guard that starts before the VIP has to wait for the dead holder's service. The operator can shorten that wait.
	s := scene(t, `node mode=lease peers=n2 guarded before-address limit=30s
		start
		lease n2 on
		lease n2 take VI_1
		run 4s
		record VI_1 n2 1 30s
		peer n2 format=99 state=MASTER holds guards token=1 priority=200
		advert n2 200
		run 6s
		peer n2 silent
		peer n2 dead
		advert n2 off
		lease n2 off
		run 20s`)
	if p := s.Problems[0]; !strings.Contains(p.Text, "nginx starts in") || !strings.HasSuffix(p.Next, "solovip take VI_1") {
		t.Errorf("during the wait for n2's service, the status says %q, and advises %q", p.Text, p.Next)
	}
}

func TestFailedRemovalIsShownUntilItSucceeds(t *testing.T) {
	// The service stops so slowly that the node is still releasing the claim after the VIP is off.
	const slowStop = "node mode=lease peers=n2 guarded limit=30s\nslow stop 20s\n"
	const stuck = slowStop + spareScene + "\nfail remove busy\nhandover VI_1 n2\nrun 2s"
	const text = "VI_1: n1 is releasing the VIP, but has not removed it yet"
	isShown := func(p health.Problem) bool { return p.String() == text }
	if s := scene(t, stuck); !slices.ContainsFunc(s.Problems, isShown) {
		t.Errorf("while the removal fails, the problems are %v, want %q among them", s.Problems, text)
	}
	if s := scene(t, stuck+"\nworks remove\nrun 2s"); s.Claims[0].Phase != Leaving.String() || slices.ContainsFunc(s.Problems, isShown) {
		t.Errorf("after the removal has succeeded, the phase is %s, and the problems are %v", s.Claims[0].Phase, s.Problems)
	}
}
