package verify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// BlindLimit is how long the lab itself may be held up. After a longer time the run proves nothing.
const BlindLimit = 300 * time.Millisecond

// Expect is what a run has to show. The zero Expect only demands that two nodes never hold.
type Expect struct {
	// TwoAtLeast and TwoAtMost limit the time with two holders. A system that is known to split has to do so. This
	// proves that the lab would notice it.
	TwoAtLeast time.Duration `json:"two_at_least_ns,omitempty"`
	TwoAtMost  time.Duration `json:"two_at_most_ns,omitempty"`
	// SilentAddress is how long the kernel of a second node may have the address while a gate silences it there. Only
	// the client can tell that nobody reaches it. 0: not at all.
	SilentAddress time.Duration `json:"silent_address_ns,omitempty"`
	// TwoServices allows two guarded services to run at once. TwoAtMost implies it.
	TwoServices bool `json:"two_services,omitempty"`

	// NobodyAtLeast is for a system that is known to leave the VIP unanswered. It has to do so for at least this long.
	NobodyAtLeast time.Duration `json:"nobody_at_least_ns,omitempty"`

	Nobody   time.Duration `json:"nobody_ns,omitempty"`   // longest total time without an ARP answer; 0: any
	Gap      time.Duration `json:"gap_ns,omitempty"`      // longest unbroken time without an ARP answer; 0: any
	Unserved time.Duration `json:"unserved_ns,omitempty"` // longest total time without a service's answer; 0: any
	Takeover time.Duration `json:"takeover_ns,omitempty"` // longest time from the first fault to a new holder; 0: any
	Serving  time.Duration `json:"serving_ns,omitempty"`  // the same until the new holder's service answers; 0: any

	Stays  bool   `json:"stays,omitempty"`  // the holder never changes
	Moves  int    `json:"moves,omitempty"`  // how often the holder changes; 0: any number
	Holder string `json:"holder,omitempty"` // the only holder at the end; "": any

	// Ledger has the entries that the nodes' ledgers of fencings must have at the end, as in a History but separated by
	// commas, or "none". "": any.
	Ledger string `json:"ledger,omitempty"`

	// Whole is for a run whose VIPs are one sync group. They must not be on two nodes at once for longer than two nodes
	// may hold one of them. It does not matter whether both nodes have the same VIP or different ones.
	Whole bool `json:"whole,omitempty"`
	// Others are the expectations for the run's further VIPs, in the order of the history. The zero Expect applies to
	// VIPs without one.
	Others []Expect `json:"others,omitempty"`
}

// shortGap: if an expected Gap is shorter than this, other runs at the same time would distort it.
const shortGap = 300 * time.Millisecond

// Delicate reports whether a run can show what is expected only if nothing else runs on the machine.
func (e Expect) Delicate() bool {
	return e.Gap > 0 && e.Gap < shortGap || slices.ContainsFunc(e.Others, Expect.Delicate)
}

// Verdict has the figures of a run, and says which expectations it missed.
type Verdict struct {
	Figures  Figures  `json:"figures"`
	Failures []string `json:"failures,omitempty"`
	// Inconclusive says that the run should be repeated. Either the lab itself was held up for longer than BlindLimit,
	// so that the run proves nothing. Or the run only exceeded times, and an overloaded machine may be the reason.
	// It is never set if the run saw two holders, or two guarded services, that were not expected: no delay excuses them.
	Inconclusive bool `json:"inconclusive,omitempty"`
	// Slow says that the run only exceeded times. Other runs at the same time may be the reason.
	Slow bool `json:"slow,omitempty"`
	// Split says that the system had two holders, as expected.
	Split bool `json:"split,omitempty"`
	// Lost says that the system left the VIP unanswered, as expected.
	Lost bool `json:"lost,omitempty"`
}

// Pass reports whether the run has met all expectations.
func (v Verdict) Pass() bool { return len(v.Failures) == 0 }

// Judge measures a history and compares it with the expectations. If there are several VIPs, the figures are those of
// the first one. Only the time with two holders is that of the worst VIP.
func Judge(h History, e Expect) Verdict {
	var v Verdict
	fail := func(format string, args ...any) {
		v.Failures = append(v.Failures, fmt.Sprintf(format, args...))
	}
	times := 0 // how many failures only say that a time was exceeded
	for _, m := range h.Marks {
		if m.Kind == Missed {
			fail("%s", m.Text)
		}
		if m.Late {
			times++
		}
	}
	if _, ready := h.ready(); !ready {
		fail(`the scenario never reached its "ready" step, so the remaining steps were skipped`)
	}
	parts := h.Parts()
	crowded := false
	final := false // two holders were seen
	for i, part := range parts {
		one, exceeded := judgeOne(part, e.of(i))
		for _, text := range one.Failures {
			if i > 0 {
				text = part.Name + ": " + text
			}
			fail("%s", text)
		}
		times += exceeded
		final = final || e.of(i).unsafe(one.Figures)
		crowded = crowded || busy(part)
		if i == 0 {
			v.Figures = one.Figures
		}
		v.Figures.TwoHolders = max(v.Figures.TwoHolders, one.Figures.TwoHolders)
		v.Inconclusive = v.Inconclusive || one.Inconclusive
		v.Split, v.Lost = v.Split || one.Split, v.Lost || one.Lost
	}
	for _, lie := range lies(h) {
		fail("%s", lie)
		times++ // a member that gets no processor is late with the truth
	}
	if is := cmp.Or(strings.Join(h.Ledger, ","), "none"); e.Ledger != "" && is != e.Ledger {
		fail("the nodes' fencing histories (NODE:CAUSE) contain %s, but the scenario expects %s", is, e.Ledger)
	}
	if apart := apart(parts); e.Whole && apart > e.TwoAtMost {
		fail("the addresses of the sync group were spread over two nodes for %d ms, but at most %d ms was expected",
			apart.Milliseconds(), e.TwoAtMost.Milliseconds())
		v.Figures.TwoHolders = max(v.Figures.TwoHolders, apart)
		final = true
	}
	v.Slow = times > 0 && times == len(v.Failures)
	overloaded := v.Slow && crowded
	v.Inconclusive = !final && (v.Inconclusive || overloaded)
	return v
}

// unsafe reports whether two nodes have held one VIP, or run its guarded service, beyond what is expected.
func (e Expect) unsafe(f Figures) bool { return f.TwoHolders > e.TwoAtMost || e.servedTwice(f) }

func (e Expect) servedTwice(f Figures) bool {
	return f.TwoServing > 0 && e.TwoAtMost == 0 && !e.TwoServices
}

// of returns the expectations for one VIP, numbered as in History.Parts.
func (e Expect) of(vip int) Expect {
	switch {
	case vip == 0:
		return e
	case vip <= len(e.Others):
		return e.Others[vip-1]
	}
	return Expect{}
}

// judgeOne judges the history of one VIP separately. times is how many failures only say that a time was exceeded.
func judgeOne(h History, e Expect) (v Verdict, times int) {
	f := Measure(h)
	if e.SilentAddress > 0 && f.TwoAddressed <= e.SilentAddress {
		f.TwoHolders = f.TwoAnswering
	}
	v = Verdict{
		Figures: f,
		Split:   e.TwoAtLeast > 0 && f.TwoHolders >= e.TwoAtLeast,
		Lost:    e.NobodyAtLeast > 0 && f.Nobody >= e.NobodyAtLeast,
	}
	fail := func(format string, args ...any) {
		v.Failures = append(v.Failures, fmt.Sprintf(format, args...))
	}
	if _, ready := h.ready(); !ready {
		e = Expect{TwoAtMost: e.TwoAtMost} // the run did not get far enough to try the rest
	}
	if f.Blind > BlindLimit && !e.unsafe(f) {
		v.Inconclusive = true
		fail("the lab stalled for %d ms and could not observe anything, so the run proves nothing: repeat it on a less busy machine",
			f.Blind.Milliseconds())
	}
	two := f.TwoHolders
	switch {
	case two > e.TwoAtMost:
		which := ""
		if f.TwoAnswering <= e.TwoAtMost {
			which = ": both kernels had the address, but only one node answered for it (if the scenario freezes or kills a " +
				"daemon, allow this with silent-address in the expect section)"
		}
		fail("two nodes held the VIP for %d ms, but at most %d ms was expected%s",
			two.Milliseconds(), e.TwoAtMost.Milliseconds(), which)
	case two < e.TwoAtLeast:
		fail("two nodes held the VIP for %d ms, but at least %d ms was expected", two.Milliseconds(), e.TwoAtLeast.Milliseconds())
	}
	if e.servedTwice(f) {
		fail("the guarded service ran on two nodes at once for %d ms", f.TwoServing.Milliseconds())
	}
	certain := len(v.Failures)
	judgeSilence(f, e, fail)
	judgeTakeover(f, e, fail)
	times = len(v.Failures) - certain
	if e.Stays && f.Changes > 0 {
		fail("the holder changed %d times, but no change was expected", f.Changes)
	}
	if e.Moves > 0 && f.Changes != e.Moves {
		fail("the holder changed %d times, but the scenario expects %d", f.Changes, e.Moves)
	}
	if e.Holder != "" && f.Final != e.Holder {
		fail("the final holder is %s, but the scenario expects %s", f.Final, e.Holder)
	}
	return v, times
}

// busyShare says how long processes may wait for a processor: 1/busyShare of the run. If they wait longer, exceeded
// times prove nothing. In a run alone on two processors they wait for a tenth.
const busyShare = 4

// busy reports whether the machine was overloaded since the run was ready, so that times mean little.
func busy(h History) bool {
	ready, _ := h.ready()
	return h.Waiting > (h.End-ready)/busyShare ||
		slices.ContainsFunc(h.Blind, func(gap Gap) bool { return gap.To > ready })
}

func judgeSilence(f Figures, e Expect, fail func(string, ...any)) {
	for _, bound := range []struct {
		what     string
		is, most time.Duration
	}{
		{"the VIP was unanswered for %d ms in total, but at most %d ms was expected", f.Nobody, e.Nobody},
		{"the VIP was unanswered for %d ms without a break, but at most %d ms was expected", f.Gap, e.Gap},
		{"no service answered for %d ms in total, but at most %d ms was expected", f.Unserved, e.Unserved},
	} {
		if bound.most > 0 && bound.is > bound.most {
			fail(bound.what, bound.is.Milliseconds(), bound.most.Milliseconds())
		}
	}
	if f.Nobody < e.NobodyAtLeast {
		fail("the VIP was unanswered for %d ms in total, but at least %d ms was expected",
			f.Nobody.Milliseconds(), e.NobodyAtLeast.Milliseconds())
	}
}

func judgeTakeover(f Figures, e Expect, fail func(string, ...any)) {
	if e.Takeover == 0 && e.Serving == 0 {
		return
	}
	if len(f.Takeovers) == 0 {
		fail("a failover was expected, but no node took over the VIP")
		return
	}
	first := f.Takeovers[0]
	if e.Takeover > 0 && first.ARP > e.Takeover {
		fail("%s took over the VIP after %d ms, but at most %d ms was expected",
			first.To, first.ARP.Milliseconds(), e.Takeover.Milliseconds())
	}
	switch {
	case e.Serving > 0 && first.Service == 0:
		fail("the service on %s never answered", first.To)
	case first.Service > e.Serving && e.Serving > 0:
		fail("the service on %s first answered after %d ms, but at most %d ms was expected",
			first.To, first.Service.Milliseconds(), e.Serving.Milliseconds())
	}
}

// String returns the most important figures in one line: "two holders 0 ms, VIP unanswered 2840 ms, final holder n2".
func (f Figures) String() string {
	text := fmt.Sprintf("two holders %d ms, VIP unanswered %d ms", f.TwoHolders.Milliseconds(), f.Nobody.Milliseconds())
	if len(f.Takeovers) > 0 {
		text += fmt.Sprintf(", failover %d ms", f.Takeovers[0].ARP.Milliseconds())
	}
	return text + ", final holder " + f.Final
}

// String returns the figures and the verdict in one line: "two holders 0 ms, VIP unanswered 2840 ms, final holder n2:
// PASS".
func (v Verdict) String() string {
	switch {
	case !v.Pass():
		return v.Figures.String() + ": FAIL (" + strings.Join(v.Failures, "; ") + ")"
	case v.Split:
		return v.Figures.String() + ": SPLIT (split brain, as expected for this system)"
	case v.Lost:
		return v.Figures.String() + ": LOST (no node answered for the VIP, as expected for this system)"
	}
	return v.Figures.String() + ": PASS"
}
