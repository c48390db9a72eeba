package damping

import (
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
)

// A service that runs only on the holder cannot be tested on a backup. So the only test is a trial: move the claim there, and see
// whether the service becomes healthy in time. This file remembers the results of trials, and sets their time limit. For example, if
// nginx normally needs 4 s to become healthy, a trial gets 12 s. After a failed trial, a preferred node gets one more failback an hour
// later. If that fails too, the node waits for `solovip guard resume`. A failback is the claim's return to the node with the higher
// priority.

const (
	// trialAfter is how long after their failure the guarded services of a preferred node are tried once more.
	trialAfter = time.Hour
	// A trial's time limit is startMargin times as long as a successful start takes, but at least shortestLimit.
	startMargin   = 3
	shortestLimit = 10 * time.Second
	// These two bounds only keep the limits of [Record.StartLimit] from overflowing: longestStart caps the recorded start time, and
	// mostDoublings the number of doublings. The service's own start timeout has ended the start long before either matters.
	longestStart  = 24 * time.Hour
	mostDoublings = 10
)

// Trial records how a claim's guarded services, or else its VIPs, did when this node held the claim. It is stored, so that it survives a
// restart of the daemon, but not a reboot.
type Trial struct {
	Failed string    `json:"failed,omitempty"` // why the last trial failed; empty if the services have worked since
	Due    time.Time `json:"due,omitzero"`     // when a failback may try the services again
	Spent  bool      `json:"spent,omitempty"`  // the try that was allowed at Due has failed too
	Proven time.Time `json:"proven,omitzero"`  // when the services last recovered from a failure

	GoodStart time.Duration `json:"good_start,omitempty"` // how long the services take to become healthy; 0 if that is not known

	// VIPs says how the addresses with try_vip answered on this node. Unsettled marks one that was silent, but may be tried again.
	VIPs readiness.Results `json:"vips,omitempty"`
	// Answered lists the VIPs that this node has ever seen answer, on any holder.
	Answered readiness.Results `json:"answered,omitempty"`
	// Suspected says how a VIP failed the backups while this node held it. It is empty if the VIP has answered them since.
	Suspected string `json:"suspected,omitempty"`
	// OfVIP says that Failed is about a VIP, and not about the guarded services.
	OfVIP bool `json:"of_vip,omitempty"`
}

// Trial returns the part of the record that has to be stored across restarts of the daemon.
func (r *Record) Trial() Trial { return r.trial }

// Restore loads a Trial that the previous run of the daemon has stored.
func (r *Record) Restore(t Trial) { r.trial = t }

// fail records a failed trial, and schedules one more. If this was already that further trial, it is marked as spent.
func (t *Trial) fail(now time.Time, why string) {
	// Earlier failures are forgotten only after a long healthy period. Otherwise a service that lives for a minute would earn a new
	// trial every hour.
	wasStable := t.Failed == "" && now.Sub(t.Proven) > forgetAfter
	if wasStable {
		t.forgetFailures()
	}
	wasTried := !t.Due.IsZero() && !now.Before(t.Due)
	t.Spent = t.Spent || wasTried
	t.Due = now.Add(trialAfter)
	t.Failed = why
	t.OfVIP = false
}

func (t *Trial) forgetFailures() {
	*t = Trial{GoodStart: t.GoodStart, VIPs: t.VIPs, Answered: t.Answered}
}

// Started records how long a successful start took, rounded up to whole seconds. One slow start must not raise the time limit for good,
// because it may only have been waiting for a back end. So each faster start lowers the recorded time, by at most half: after one start of
// 40 s, starts of 4 s bring it down to 20 s, 10 s, 5 s and then 4 s.
func (r *Record) Started(took time.Duration) {
	longest := max(took, r.trial.GoodStart/2, time.Second)
	r.trial.GoodStart = (longest + time.Second - 1).Truncate(time.Second)
}

// ForgetStarts discards the recorded start time. Call it when a reload adds a service to the claim.
func (r *Record) ForgetStarts() { r.trial.GoodStart = 0 }

// UsualLimit returns how long started services may stay unhealthy while another node could take over. elsewhere is the longest GoodStart
// that the other nodes report. The result is 0 if no successful start is known; then only the guard's own timeout applies.
func (r *Record) UsualLimit(elsewhere time.Duration) time.Duration {
	good := min(max(r.trial.GoodStart, elsewhere), longestStart)
	if good <= 0 {
		return 0
	}
	return max(startMargin*good, shortestLimit)
}

// StartLimit returns how long the start that is under way may take before the holder gives up. That is normally usual, the result of
// [Record.UsualLimit]. But once the services have failed on every other node, they may only have become slow, and another move would throw
// the progress of this start away. The limit is then that of a long start (longLimit).
func (r *Record) StartLimit(usual time.Duration, peers readiness.Ranking) time.Duration {
	if usual == 0 || !r.isLastHope(peers) {
		return usual
	}
	return max(usual, r.outage.longLimit())
}
