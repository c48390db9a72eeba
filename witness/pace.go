package witness

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// A renewal that takes longer than Renew counts as lost. So Renew has to be longer than renewals take, and the shorter it
// is, the sooner another node takes over. With Timing.Follow a node finds that out by itself. It measures how long each
// renewal takes, from the instant at which it was due until the answer is handled: a busy host counts like a slow witness.
//
// Safety does not depend on the measurements. Each timing passes Check, and each record says how long to wait for it. A store
// that loses its records loses that, too. So such a store is waited for at least as long as configured, and a node holds
// for longer than configured only when all others have that on their disks.

const (
	// shortestHold is the Hold of the fastest timing. The gate shuts up to 18 ms before a permission ends.
	shortestHold = 40 * time.Millisecond
	// lateMargin is added to how late the gate was measured to shut: a packet that has passed it still has to leave the host.
	lateMargin = 2 * time.Millisecond
	// slowest is how many times longer than the configured one a timing may become.
	slowest = 4
	// remembered is how long a slow renewal counts. In the first seconds of a run it counts only for as long as the run has
	// lasted, and for at least settles: a start says little about the time after it.
	remembered = 20 * time.Second
	settles    = time.Second
	// busyFor is how long the configured timing lasts after a node has said that it has work to do.
	busyFor = 2 * time.Second
)

// LateBy returns the Late for a gate that was measured to shut so long after its deadline.
func LateBy(measured time.Duration) time.Duration {
	return min(roundUp(max(measured, 0)+lateMargin), lateDefault)
}

// Fastest returns the fastest timing that t may become if a stop is late by this much.
func (t Timing) Fastest(late time.Duration) Timing {
	if !t.Quickens() {
		return t
	}
	hold := max(shortestHold, late, (t.Follow*100/(100+2*driftPercent) - late).Truncate(time.Millisecond))
	return Timing{Renew: (hold / 4).Truncate(time.Millisecond), Hold: hold, Wait: max(t.Follow, roundUp(WaitFor(hold, late))), Late: late}
}

// Slowest returns the slowest timing that t may become.
func (t Timing) Slowest() Timing {
	if t.Follow == 0 {
		return t
	}
	return renewing(slowest*t.Renew, t.Late)
}

// Quickens reports whether t may become faster.
func (t Timing) Quickens() bool { return t.Follow != 0 && t.Follow < t.Wait }

// renewing returns the timing with this time between renewals.
func renewing(renew, late time.Duration) Timing {
	return Timing{Renew: renew, Hold: 4 * renew, Wait: roundUp(WaitFor(4*renew, late)), Late: late}
}

// roundUp rounds to the unit of the records.
func roundUp(d time.Duration) time.Duration {
	return (d + time.Millisecond - 1).Truncate(time.Millisecond)
}

// pace chooses the timing by how long renewals take.
type pace struct {
	set    Timing        // as configured
	late   time.Duration // the Late of timings that are faster than set
	stored time.Duration // see Lease.Outlasts
	began  time.Time     // when the first renewal had ended; zero: none has
	needs  []need
	slow   slow
	latest [3]time.Duration // how long the last renewals took
}

// slow says whether the other nodes know of a Hold that is longer than configured.
type slow struct {
	since time.Time     // when a record with the present Hold was confirmed; zero: not yet
	known time.Duration // the longest Hold that they have stored, and that no shorter one has followed
}

// need is a Renew that is needed until an instant.
type need struct {
	renew time.Duration
	until time.Time
}

// took notes how long a renewal took that the witness has carried out. A single slow one may make the timing as slow as it
// is configured. Beyond that it takes three in a row that are too late for that timing, because the take-over is then later than
// that of VRRP.
func (p *pace) took(now time.Time, d time.Duration) {
	if p.set.Follow == 0 {
		return
	}
	p.latest = [...]time.Duration{p.latest[1], p.latest[2], d}
	p.need(now, min(d*5/4, p.set.Renew))
	if lasting := slices.Min(p.latest[:]); lasting > p.set.Renew && lasting*5/4 <= p.set.Slowest().Renew {
		p.need(now, lasting*5/4)
	}
}

// failed notes that a request has got no answer within renew. That does not say how long an answer would take. But if the last
// one came too late, this one probably takes as long.
func (p *pace) failed(now time.Time, renew time.Duration) {
	p.need(now, min(2*renew, p.set.Renew))
	if last := p.latest[len(p.latest)-1]; last > renew {
		p.took(now, last)
	}
}

// need keeps Renew at least this long for some time.
func (p *pace) need(now time.Time, renew time.Duration) {
	if p.set.Follow == 0 {
		return
	}
	if p.began.IsZero() {
		p.began = now
		p.keep(p.set.Renew, now.Add(settles))
	}
	p.keep(renew, now.Add(max(min(now.Sub(p.began), remembered), settles, 8*renew)))
}

// keep keeps Renew at least this long until the instant.
func (p *pace) keep(renew time.Duration, until time.Time) {
	renew = p.step(renew).Renew
	if i := slices.IndexFunc(p.needs, func(n need) bool { return n.renew == renew }); i >= 0 {
		p.needs[i].until = later(p.needs[i].until, until)
		return
	}
	p.needs = append(p.needs, need{renew, until})
}

// timing returns the timing that is needed now.
func (p *pace) timing(now time.Time) Timing {
	if p.began.IsZero() {
		return p.set
	}
	p.needs = slices.DeleteFunc(p.needs, func(n need) bool { return !now.Before(n.until) })
	renew := time.Duration(0)
	for _, n := range p.needs {
		renew = max(renew, n.renew)
	}
	return p.step(renew)
}

// step returns the fastest timing with at least this Renew. There are few of them, each half as slow again as the one
// before, so that the timing seldom changes.
func (p *pace) step(renew time.Duration) Timing {
	t, most := p.set.Fastest(p.late), p.set.Slowest().Renew
	for t.Renew < min(renew, most) {
		switch next := roundUp(t.Renew * 3 / 2); {
		case next < p.set.Renew:
			t = renewing(next, p.late)
		case t.Renew < p.set.Renew:
			t = p.set
		default:
			t = renewing(min(next, most), p.set.Late)
		}
	}
	return t
}

// permits returns for how long a renewal with this Hold permits the node to hold, now that it has succeeded.
func (l *Lease) permits(now time.Time, hold time.Duration) time.Duration {
	p, present := &l.pace, l.cfg.Timing.Hold
	if hold == present && present > p.set.Hold {
		if p.slow.since.IsZero() {
			p.slow.since = now
		}
		if l.allStored(p.slow.since) {
			p.slow.known = present
		}
	}
	return min(hold, present, max(p.set.Hold, p.slow.known))
}

// every returns the time between two renewals. While the others do not know of a longer Hold, the permission is not longer, so
// only the time that an answer may take is.
func (l *Lease) every() time.Duration {
	if p := &l.pace; l.cfg.Timing.Hold > p.set.Hold {
		return min(l.renew(), max(p.set.Renew, p.slow.known/4))
	}
	return l.renew()
}

// timeout returns how long the reply to a Swap is waited for. A node that has never got an answer in time has nothing to measure.
// So after a failure it waits as long for a mere reading as the slowest timing would. While the permission is
// shorter than the Hold, a lost request must leave time for another one: it then waits twice as long as the last one took.
func (l *Lease) timeout(f flight) time.Duration {
	if f.first && l.err != nil && l.pace.set.Follow != 0 {
		return l.pace.set.Slowest().Renew
	}
	return min(l.renew(), max(l.every(), 2*l.took))
}

// allStored reports whether each other node has read the records since an instant, and says that it would wait for the present
// timing after a restart, too. See Alive for why the reading takes two renewals.
func (l *Lease) allStored(since time.Time) bool {
	others, _ := l.members.Record.Others(l.cfg.Node)
	if !l.cfg.ByMembers {
		others = slices.Collect(maps.Keys(l.nodes))
	}
	return !slices.ContainsFunc(others, func(name string) bool {
		n := l.nodes[name]
		return name != l.cfg.Node && (!n.before.After(since) || n.Record.OutlastMS < WaitFor(l.cfg.Timing.Hold, l.cfg.Timing.Late).Milliseconds())
	})
}

// Outlasts says how long the next run of this node would wait for other nodes at least, by what is on its disk. Its record tells them.
func (l *Lease) Outlasts(d time.Duration) { l.pace.stored = d }

// capped says that a permission is shorter than the Hold, and what to do; empty: it is not.
func (l *Lease) capped() string {
	if most := max(l.pace.set.Hold, l.pace.slow.known); l.cfg.Timing.Hold > most {
		return fmt.Sprintf("; this node tries to make up for that with a longer lease, but until all other nodes have stored the "+
			"longer timing, each renewal of the lease lasts only %v. A node that is off cannot store that timing, so in that case "+
			"configure a slower `timing` yourself", quote.Duration(most))
	}
	return ""
}

// Configured returns the timing as it is configured.
func (l *Lease) Configured() Timing { return l.pace.set }

// Measured says how long after its deadline the gate of this host was measured to shut.
func (l *Lease) Measured(late time.Duration) { l.pace.late = LateBy(late) }

// Busy says that this node has work to do that may delay renewals. The timing is no faster than configured for a moment.
func (l *Lease) Busy(now time.Time) {
	if l.pace.set.Follow != 0 {
		l.pace.keep(l.pace.set.Renew, now.Add(busyFor))
	}
}

// Follow changes the timing to what the last renewals have needed, and reports whether that is another one. If it is faster,
// permissions end sooner: the caller has to arm its gates anew before it sends the next Swap.
func (l *Lease) Follow(now time.Time) bool {
	if l.pace.set.Follow == 0 {
		return false
	}
	t := l.pace.timing(now)
	if t == l.cfg.Timing {
		return false
	}
	l.retime(now, t)
	l.pace.slow = slow{known: min(l.pace.slow.known, t.Hold)}
	l.brisk = 0 // answers take longer than the previous timing has waited for them, or it was the slower one
	return true
}
