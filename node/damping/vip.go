package damping

import (
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
)

// With the option try_vip, a health check is also sent to the VIP, as a client would send it. This file remembers whether such VIPs have
// answered while this node held them. A VIP can be silent although the service is healthy, for example because the server does not listen
// on it. Each node gets one try per outage, so that a VIP which is silent everywhere does not move forever. The results are kept in the
// Trial, which is this node's stored record of how its last holding went.

// SilentVIP is how long a VIP has to answer nobody before it moves. Many servers need seconds to notice a new address.
const SilentVIP = 10 * time.Second

// WatchVIPs records how the VIPs answer while this node holds them. results has the last clear result of each VIP that has had one:
// Passes if the VIP answers, or Down if it is silent. Unsettled marks a VIP that was silent here earlier, but may be tried again.
func (r *Record) WatchVIPs(results readiness.Results) {
	r.trial.VIPs = results
	for _, vip := range results.Marked(readiness.Passes) {
		r.VIPAnswers(vip)
	}
}

// VIPAnswers notes that a VIP answers, on whichever node.
func (r *Record) VIPAnswers(vip string) {
	if !r.HasAnswered(vip) {
		r.trial.Answered = r.trial.Answered.With(vip, readiness.Passes)
	}
}

// HasAnswered reports whether this node has ever seen the VIP answer. If no node has, the check itself is probably wrong.
func (r *Record) HasAnswered(vip string) bool { return r.trial.Answered.Of(vip) == readiness.Passes }

// AllowVIPTry lets VIPs that were silent on this node be tried here once more. Call it when the outage is over.
//
// This node reports its marks to the others, and a holder does not hand a silent VIP to a node that has it marked as Down. That is what
// limits each node to one try. The mark Unsettled lifts that ban, without claiming that the VIP has ever answered here.
func (r *Record) AllowVIPTry() {
	var results readiness.Results
	for vip, mark := range r.trial.VIPs.All() {
		if mark == readiness.Down {
			mark = readiness.Unsettled
		}
		results = results.With(vip, mark)
	}
	r.trial.VIPs = results
}

// FailVIP records that this node is releasing a claim whose VIP does not answer. That counts as a failed [Trial]. It also lengthens the
// wait before this node may take the claim back from a failing holder (a rescue), because each failed rescue interrupts the clients.
func (r *Record) FailVIP(now time.Time, why string) {
	r.trial.failVIP(now, why)
	r.failures.delayRescue(now)
}

func (t *Trial) failVIP(now time.Time, why string) {
	t.fail(now, why)
	t.OfVIP = true
	t.Suspected = ""
}

// SuspectVIP records why a VIP that this node holds does not answer the backups, or with an empty text that it does. The fault may be the
// backups' own, so the suspicion has no effect until [Record.ConfirmSuspicion].
func (r *Record) SuspectVIP(why string) { r.trial.Suspected = why }

// ConfirmSuspicion turns a suspicion into a failed [Trial]. Call it when the VIPs answer on a different holder, which suggests that the
// fault was on this node.
//
// This node then gets no automatic failback. Its own requests to the VIP were answered, as they are if a firewall accepts loopback traffic.
// So a failback would bring the outage back, and nothing would move the VIP away again.
func (r *Record) ConfirmSuspicion(now time.Time) {
	if why := r.trial.Suspected; why != "" {
		r.trial.failVIP(now, why)
		r.trial.Spent = true
	}
}
