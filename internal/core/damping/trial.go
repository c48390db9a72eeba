package damping

import (
	"time"

	"github.com/solovip/solovip/internal/core/readiness"
)

const (
	// trialAfter is how long after their failure the guarded services of a preferred node are tried once more.
	trialAfter = time.Hour
	// A start may be unhealthy for so many times the longest good start, but at least for shortestLimit.
	startMargin   = 3
	shortestLimit = 10 * time.Second
	// These two bounds only keep the limit from overflowing. The driver's own timeout has ended the start long before.
	longestStart = 24 * time.Hour
	mostCuts     = 10
)

// Trial is what the guarded services, or else the VIPs, have shown on this node. Only holding the claim can test them.
// It lasts until a reboot.
type Trial struct {
	Failed string    `json:"failed,omitempty"` // why they have failed; empty: they have run well since
	Due    time.Time `json:"due,omitzero"`     // of the one failback that tries them again
	Spent  bool      `json:"spent,omitempty"`  // they have failed after that
	Proven time.Time `json:"proven,omitzero"`  // when they had run well again

	GoodStart time.Duration `json:"good_start,omitempty"` // how long they take to become healthy; 0: that is not known
	// Cuts is not used. It stays because programs can reach it through node.StoreTrial.
	Cuts int `json:"cuts,omitempty"`

	// VIPs says how those of try_vip have answered on this node. Unsettled is one that was silent, and may be tried here again.
	VIPs readiness.Results `json:"vips,omitempty"`
	// Answered has those that this node has ever seen answer, on any holder.
	Answered readiness.Results `json:"answered,omitempty"`
}

// Trial returns that part of the record.
func (r *Record) Trial() Trial { return r.trial }

// Restore takes it over from the former run.
func (r *Record) Restore(t Trial) { r.trial = t }

func (t *Trial) fail(now time.Time, why string) {
	// Otherwise a service that lives for a minute would earn a new trial each hour.
	calm := t.Failed == "" && now.Sub(t.Proven) > forgetAfter
	if calm {
		t.forgetFailures()
	}
	wasTried := !t.Due.IsZero() && !now.Before(t.Due)
	t.Spent = t.Spent || wasTried
	t.Due = now.Add(trialAfter)
	t.Failed = why
}

func (t *Trial) forgetFailures() {
	*t = Trial{GoodStart: t.GoodStart, VIPs: t.VIPs, Answered: t.Answered}
}

// Started notes how long a good start took, in whole seconds. A slower one counts for half as much after each start, because it
// may only have waited for a back end.
func (r *Record) Started(took time.Duration) {
	longest := max(took, r.trial.GoodStart/2, time.Second)
	r.trial.GoodStart = (longest + time.Second - 1).Truncate(time.Second)
}

// ForgetStarts is for a claim that has got another service.
func (r *Record) ForgetStarts() { r.trial.GoodStart = 0 }

// UsualLimit returns for how long a start may be up, but unhealthy, while another node could take over. elsewhere is the longest
// GoodStart of the other nodes. 0: no good start is known, so only the driver limits it.
func (r *Record) UsualLimit(elsewhere time.Duration) time.Duration {
	good := min(max(r.trial.GoodStart, elsewhere), longestStart)
	if good <= 0 {
		return 0
	}
	return max(startMargin*good, shortestLimit)
}

// StartLimit returns the limit of the start that is under way, given the usual one. Once the services have failed on every node, no
// node is likely to do better, and the start may only be slow. Cutting it again would throw its progress away.
func (r *Record) StartLimit(usual time.Duration, peers readiness.Ranking) time.Duration {
	if usual == 0 || !r.failedEverywhere(peers) {
		return usual
	}
	return max(usual, r.outage.longLimit())
}
