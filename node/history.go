package node

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
	"github.com/solovip/solovip/vrrp"
)

// history derives events from successive states of the node: who held which claim, and what happened to the members.
// It only reads. Nothing in the node depends on it.
type history struct {
	n       *Node
	tenures map[string]*tenure // by claim; kept through reloads
	members map[string]*contact
	epoch   uint64 // of the members; 0: not seen yet
	standby bool
	out     map[string]bool // by source of permission: it has failed
	ended   bool            // that this node stops has been noted
	stepped time.Time       // when the previous Step was

	entries []timeline.Entry // see timeline.go

	events []status.Event
	allow  int       // how many more events are noted before refill
	refill time.Time // when allow is renewed
}

// tenure is what this node knows of a claim's holder.
type tenure struct {
	holder  string // the last one known; empty: none was
	token   arbiter.Token
	from    time.Time  // when this node noticed the holder; zero: before this run
	last    time.Time  // when a previous run has noted the holder
	sign    time.Time  // the latest sign that it holds; zero: none in this run
	gone    time.Time  // since when nobody is known to hold the claim; zero: it is held
	noted   time.Time  // when this node noticed that
	vague   bool       // gone is when this node noticed it, and nobody may have held the claim for longer
	froze   bool       // the holder was this node, and stood still until now
	let     bool       // the holder itself has let go, as opposed to not being heard
	told    bool       // an event says that nobody holds it
	toldAt  time.Time  // when this node noted that without hearing all other nodes; zero: it did not
	doubted time.Time  // toldAt of the tenure before, until the holder has said since when it holds
	record  holderSign // the first sight of a record that names another holder
	how     tenureEnd  // how the last holding ended in this run
	start   uint64     // the incarnation of the holder, if that is another node
	service serviceRun
	why     wording.Phrase // why the last holder does not hold it any more
	both    string         // another node that holds the claim together with this one
	met     time.Time      // when another station was last seen with an address of the claim, which is held here; zero: that is over
}

// contact is what was last noted of another member.
type contact struct{ known, lost bool }

const (
	// lostAfter is how long a member has to be silent before an event says so.
	lostAfter = 3 * time.Second
	// bothAfter is how long after a take another node's report that it holds the claim too is taken at its word.
	bothAfter = 500 * time.Millisecond
	// eventsPerMinute limits the events of a minute, together with two for each claim. Somebody who forges adverts could
	// otherwise push everything older out of the history. More are dropped.
	eventsPerMinute = 100
)

// Events returns what has happened since the last call. With a time, it also looks for what no Step shows, such as a
// member that has been silent for a while: pass one about every second, and else the zero time, which costs nothing.
func (n *Node) Events(now time.Time) []status.Event {
	if !now.IsZero() && !n.started.IsZero() && !n.stopped {
		n.history.review(now)
	}
	events := n.history.events
	n.history.events = nil
	return events
}

// review notes what lasts, or has changed without a Step that shows it.
func (h *history) review(now time.Time) {
	n := h.n
	for _, c := range n.inOrder() {
		if t := h.tenures[c.cfg.Name]; t != nil {
			h.miss(now, c, t)
			h.meet(now, c, t)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(n.peers.by)) {
		h.contact(now, n.peers.by[name])
	}
	h.cluster(now)
}

// recall takes over who held the claims when the previous run ended.
func (h *history) recall(now time.Time, last map[string]status.Event) {
	h.tenures, h.members, h.out, h.standby = map[string]*tenure{}, map[string]*contact{}, map[string]bool{}, h.n.kept.Standby
	for claim, e := range last {
		t := &tenure{holder: e.Member, token: e.Token, last: e.At, why: wording.MovedWhileOff(h.n.cfg.Name)}
		if e.What == status.Nobody {
			t.holder, t.gone, t.noted, t.let, t.why = e.Former, e.At, now, true, wording.Verbatim(e.Why)
			if c := h.n.claims[claim]; c != nil {
				t.token = max(t.token, c.permission.Known()) // it grows while a claim is held
			}
		}
		h.tenures[claim] = t
	}
	h.add(now, status.Event{What: status.Started, Member: h.n.cfg.Name, GapMS: -1})
}

func (h *history) add(at time.Time, e status.Event) {
	if !at.Before(h.refill) {
		h.refill, h.allow = at.Add(time.Minute), eventsPerMinute+2*len(h.n.claims)
	}
	if h.allow > 0 {
		h.allow--
		e.At, e.Why = at, status.Named(e.Why, h.n.cfg.Name) // it is read on other nodes, too
		h.events = append(h.events, e)
		h.enterEvent(e)
	}
}

// look notes what this node does, and compares the holders of the settled claims with those before.
func (h *history) look(now time.Time, claims []*claim) {
	if h.n.started.IsZero() {
		return
	}
	defer func() { h.stepped = now }()
	self := h.n.cfg.Name
	if on := h.n.kept.Standby; on != h.standby {
		h.standby = on
		what := status.StandbyOff
		if on {
			what = status.StandbyOn
		}
		h.add(now, status.Event{What: what, Member: self, GapMS: -1})
	}
	if h.n.stopping && !h.ended {
		h.ended = true
		h.add(now, status.Event{What: status.Stopping, Member: self, GapMS: -1})
	}
	for _, c := range claims {
		t := h.tenures[c.cfg.Name]
		if t == nil {
			t = &tenure{}
			h.tenures[c.cfg.Name] = t
		}
		h.compare(now, c, t)
		seen := c.at(now).knownHolder()
		holder, token, sign := seen.name, seen.token, seen.sign
		confirmed := t.confirm(c, seen)
		switch {
		case !confirmed:
			holder = ""
			h.vacate(now, c, t, now)
		case holder == t.holder && h.goesOn(now, c, t, token):
			if !t.gone.IsZero() && t.service.failed == "" && !t.service.down.IsZero() { // it was only not heard for a moment
				t.service = serviceRun{on: holder}
			}
			t.token, t.sign, t.gone, t.let = token, later(t.sign, sign), time.Time{}, false // another source may be older
			if p := h.n.peers.by[holder]; p != nil {
				if r, _ := p.report.Claim(c.cfg.Name); r.Holds { // it may have replaced its program
					t.start = p.report.Incarnation
				}
			}
			h.correct(now, c, t)
		default:
			h.vacate(now, c, t, sign)
			if t.froze && holder != self && now.Sub(t.noted) < time.Second && h.began(now, c, holder).Equal(now) {
				continue // it has held for a while, and will say since when
			}
			h.moved(now, c, t, seen)
			if t.service.ends(t.gone, !t.let); holder != t.holder {
				t.service.unsure = t.service.unsure || token > t.token+1
			}
			*t = tenure{holder: holder, token: token, from: now, sign: sign, service: t.service, doubted: t.toldAt}
			h.correct(now, c, t)
		}
		if p := h.n.peers.by[holder]; p != nil && t.start == 0 {
			t.start = p.report.Incarnation
		}
		h.watchService(now, c, t)
	}
	for _, c := range claims {
		h.watchOwn(now, c)
	}
}

// goesOn reports whether the last known holder, which now holds with this token, has held all the time.
func (h *history) goesOn(now time.Time, c *claim, t *tenure, token arbiter.Token) bool {
	switch {
	case t.gone.IsZero() && !t.sign.IsZero():
		return true
	case t.told:
		return false
	case t.let: // a report from before its take may come after the first sign of that take
		return t.holder != h.n.cfg.Name && t.how == endedInOrder && now.Sub(t.from) < bothAfter
	}
	return token <= t.token || t.token == 0 && h.began(now, c, t.holder).Before(t.last.Add(time.Second))
}

// removed notes that a reload has removed a claim. If its name comes back, this node cannot know who held it in between.
func (h *history) removed(now time.Time, claim string) {
	delete(h.tenures, claim)
	h.add(now, status.Event{What: status.Removed, Claim: claim, Member: h.n.cfg.Name, GapMS: -1})
}

// vacate notes that the last known holder does not hold the claim any more, at the latest since by.
func (h *history) vacate(now time.Time, c *claim, t *tenure, by time.Time) {
	if !t.gone.IsZero() {
		return
	}
	t.noted, t.sign = now, h.lastSign(c, t)
	switch {
	case t.holder == "": // since the start, or since the reload that has brought the claim
		t.gone = now
	case t.sign.IsZero(): // before this run
		t.gone, t.vague = now, true
	case t.holder == h.n.cfg.Name && h.n.keeper.Needed() && now.Sub(t.sign) > h.n.cfg.Timing.Hold:
		t.gone, t.let, t.froze, t.told = t.sign, true, true, true
		t.why = wording.HolderFroze(t.holder, now.Sub(t.sign).Round(100*time.Millisecond))
		h.add(t.gone, status.Event{What: status.Nobody, Claim: c.cfg.Name, Former: t.holder, GapMS: -1, Why: t.why.String(), Lost: true})
	default:
		t.how, t.why = h.end(now, c, t.holder, t.from)
		t.let = t.how != endedUnheard
		if t.gone = t.sign; t.let {
			t.gone = h.goodbye(c.at(now), t, by)
		}
	}
}

// goodbye returns when the last known holder said in an advert that it lets go, or by if that was earlier. Its last report and its
// lease say for longer that it holds, if it was cut off at the same time.
func (h *history) goodbye(s sight, t *tenure, by time.Time) time.Time {
	for _, in := range s.instances {
		m := in.machine
		from, _ := nodeWithAddress(s, m.MasterAddr())
		if from == t.holder && m.MasterPriority() == 0 && m.MasterHeard().After(t.from) && m.MasterHeard().Before(by) {
			return m.MasterHeard()
		}
	}
	return by
}

// lastSign returns when the latest sign came that the last known holder held the claim. While a claim rests, signs are not noted.
func (h *history) lastSign(c *claim, t *tenure) time.Time {
	sign := t.sign
	switch p := h.n.peers.by[t.holder]; {
	case sign.IsZero():
		return sign
	case t.holder == h.n.cfg.Name:
		return later(sign, h.stepped)
	case p != nil:
		if r, _ := p.report.Claim(c.cfg.Name); r.Holds && !p.report.Leaving {
			sign = later(sign, p.seen)
		}
	}
	if h.n.cfg.Mode.Consults() {
		return sign
	}
	for _, in := range c.instances {
		sign = later(sign, in.former)
		if from, _ := nodeWithAddress(c.at(h.stepped), in.machine.MasterAddr()); from == t.holder && in.machine.MasterPriority() != 0 {
			sign = later(sign, in.machine.MasterHeard())
		}
	}
	return sign
}

// tenureEnd is how a holding has ended.
type tenureEnd uint8

const (
	endedUnheard  tenureEnd = iota // the holder is not heard, and may not have let go
	endedForCause                  // it has let go for a reason that is known, such as a failed check
	endedInOrder                   // it has let go, and nothing has failed
	endedByStop                    // solovip was stopped there
)

// end says how the former holder's holding has ended, and why. This node has known of the holding since the given instant.
func (h *history) end(now time.Time, c *claim, former string, since time.Time) (how tenureEnd, why wording.Phrase) {
	if former == h.n.cfg.Name {
		why = wording.Verbatim(c.verdict.Why)
		switch p := c.phase.(type) {
		case *leaving:
			why = p.why
		case *releasing:
			why = p.why
		}
		return endedForCause, wording.OwnRelease(former, why, c.at(now).barred())
	}
	for _, in := range c.instances {
		m := in.machine
		switch from, _ := nodeWithAddress(c.at(now), m.MasterAddr()); {
		case from != former, m.MasterHeard().Before(since) && m.MasterPriority() == 0: // the goodbye of an earlier holding
		case m.State() == vrrp.StateBackup && m.MasterPriority() == 0:
			if p := h.n.peers.by[former]; p != nil && !p.seen.IsZero() && !p.report.Leaving && m.MasterHeard().Sub(p.seen) > h.n.keeper.Fresh() {
				return endedForCause, wording.ReleasedAfterSilence(former) // as the successor of a worker that has hung does
			}
			return endedInOrder, wording.ReleasedCleanly(former)
		case c.is(Held) && !h.n.cfg.Mode.Consults() && m.MasterPriority() != 0 && now.Sub(m.MasterHeard()) < m.MasterDownInterval()/2:
			return endedForCause, wording.Preempted(former, m.MasterPriority(), m.Priority())
		}
	}
	p := h.n.peers.by[former]
	switch {
	case p == nil:
		return endedUnheard, wording.AdvertsStopped(former)
	case p.report.Leaving:
		return endedByStop, wording.HolderStopped(former)
	case !p.heard(now, h.n.keeper.Fresh()), c.at(now).peer(p).Holds == arbiter.Unknown: // its last report says that it holds
		return endedUnheard, wording.HolderUnreachable(former)
	}
	if r, ok := p.report.Claim(c.cfg.Name); ok && r.Reason().Code == arbiter.ReasonStopping {
		return endedByStop, wording.HolderStopped(former)
	} else if ok && r.Barred != "" {
		return endedForCause, wording.Verbatim(quote.Reason(former, r.Barred))
	}
	return endedInOrder, wording.ReleasedCleanly(former)
}

// moved notes a new holder.
func (h *history) moved(now time.Time, c *claim, t *tenure, seen holderSign) {
	holder, token := seen.name, seen.token
	began := h.began(now, c, holder)
	undated := seen.by == byRecord && began.Equal(now) // a record does not say since when
	restarted := t.how == endedInOrder && h.holderRestarted(t)
	if restarted {
		t.how, t.why = endedForCause, wording.HolderRestarted(t.holder)
	}
	e := status.Event{What: status.Holds, Claim: c.cfg.Name, Member: holder, Former: t.holder, Token: token, GapMS: -1, Why: t.why.String()}
	if holder != t.holder && token == t.token && holder != h.n.cfg.Name {
		e.Token = 0 // that of the new holder is not known yet
	}
	here := began.After(h.n.started)                                     // the claim has moved in this run
	longer := began.Sub(t.gone) - c.instances[0].cfg.VRRP.AdvertInterval // a holder would have been heard after that
	switch {
	case !t.sign.IsZero(), !t.vague && t.holder != "" && token <= t.token+1: // else others may have held it meanwhile
		e.GapMS = max(0, began.Sub(t.gone).Milliseconds())
		deaf := holder != h.n.cfg.Name && began.Equal(now) && now.Sub(t.gone) > c.instances[0].machine.MasterDownInterval() // it may have held for longer
		between := token > t.token+1 && t.token != 0 && (t.told || began.Sub(t.gone) > time.Second)                         // another node may have held with a token in between
		e.Lost, e.Unsure, e.InOrder = !t.let, !t.let || t.froze || deaf || undated || !t.toldAt.IsZero() || between, t.how == endedInOrder || t.how == endedByStop
		mayPrecedeStart := t.sign.IsZero() && holder != h.n.cfg.Name && began.Equal(now) // an advert does not date the take
		e.Unsure = e.Unsure || mayPrecedeStart
		e.AtLeast = restarted && !e.Unsure // the gap counts from the new run's release, but the VIP may have gone with the old run
	case here && t.vague && longer > 0 && !undated:
		e.GapMS, e.AtLeast = longer.Milliseconds(), true
	}
	switch {
	case holder == h.n.cfg.Name && t.holder == "":
		e.Why = c.verdict.Why
	case here && t.sign.IsZero() && t.vague:
		e.Why = wording.NoHolderSinceStartOn(h.n.cfg.Name).String()
	}
	if wrong := began.Before(t.toldAt); !wrong || holder != t.holder || began.After(t.gone) { // else the holding has never ended
		h.add(began, e)
	}
}

// holderRestarted reports whether the daemon on the last known holder has started again since this node noticed its holding.
func (h *history) holderRestarted(t *tenure) bool {
	p := h.n.peers.by[t.holder]
	if p == nil {
		return false
	}
	latestStart := max(p.report.Incarnation, permission.LastStart(h.n.keeper, p.name))
	hasNewRun := t.start != 0 && latestStart > t.start
	return hasNewRun || p.restarted.After(t.from)
}

// correct takes back that nobody held the claim, if its holder says that it did.
func (h *history) correct(now time.Time, c *claim, t *tenure) {
	if t.doubted.IsZero() {
		return
	}
	began := h.began(now, c, t.holder)
	if began.Before(t.doubted) {
		h.add(now, status.Event{
			What: status.Corrected, Claim: c.cfg.Name, Member: t.holder, Token: t.token, GapMS: -1,
			Why: wording.HolderWasUnheard(t.holder).String(),
		})
		t.service.down = time.Time{}
	}
	if began.Before(now) {
		t.doubted = time.Time{}
	}
}

// began returns when the holder took the claim, by what it says itself; else now.
func (h *history) began(now time.Time, c *claim, holder string) time.Time {
	if ms := (view{h.n, now}).heldFor(c, holder); ms > 0 {
		return now.Add(-time.Duration(ms) * time.Millisecond)
	}
	return now
}

// miss notes that nobody holds the claim, once that lasts longer than a take-over.
func (h *history) miss(now time.Time, c *claim, t *tenure) {
	if t.gone.IsZero() || t.told || h.n.stopping || now.Sub(t.noted) < h.n.fencings.patience(c) {
		return
	}
	t.told = true
	why := t.why
	if t.vague || why.IsZero() {
		why = wording.NoHolderSinceStart
	}
	why = wording.WithBar(why, t.why, h.n.cfg.Name, c.at(now).barred())
	unsure := h.n.missesNodes(now) || t.holder != "" && !t.let
	if unsure {
		t.toldAt = now
	}
	h.add(t.gone, status.Event{
		What: status.Nobody, Claim: c.cfg.Name, Former: t.holder, GapMS: now.Sub(t.gone).Milliseconds(), Unsure: unsure,
		Why: why.String(),
	})
}

// compare notes that another node holds a claim that this node holds, or has held until this very Step. Where permission
// has a deadline there cannot be two: the gate has silenced the one that does not know it yet.
func (h *history) compare(now time.Time, c *claim, t *tenure) {
	if h.n.keeper.Needed() || t.holder != h.n.cfg.Name || !t.gone.IsZero() || t.from.IsZero() {
		return
	}
	both := ""
	for _, name := range h.n.peers.nodes {
		p := h.n.peers.by[name]
		// A report from the time of the take may be out of date.
		if r, _ := p.report.Claim(c.cfg.Name); r.Holds && p.heard(now, h.n.keeper.Fresh()) && p.seen.Sub(t.from) > bothAfter {
			both = name
		}
	}
	if both != "" && both != t.both {
		h.add(now, status.Event{What: status.TwoHolders, Claim: c.cfg.Name, Member: h.n.cfg.Name, Former: both, Token: t.token, GapMS: -1})
	}
	t.both = both
}

// meet notes that another station uses an address of a claim that is held here, and the end of that.
func (h *history) meet(now time.Time, c *claim, t *tenure) {
	s := c.at(now)
	all, known := stations(s), !t.met.IsZero()
	e := status.Event{What: status.TwoHolders, Claim: c.cfg.Name, Member: h.n.cfg.Name, Token: t.token, GapMS: -1}
	switch {
	case t.both != "":
	case len(all) > 0:
		t.met = now.Add(-time.Duration(all[0].LastMS) * time.Millisecond)
		if !known {
			e.Former, e.Why = cmp.Or(outsider(s), all[0].Station), wording.UsesAddress(all[0].Address).String()
			h.add(t.met, e)
		}
	case known:
		e.What = status.OneHolder
		h.add(t.met, e)
		t.met = time.Time{}
	}
}

// contact notes that a member has been lost or is heard again.
func (h *history) contact(now time.Time, p *peer) {
	m := h.members[p.name]
	if m == nil {
		m = &contact{}
		h.members[p.name] = m
	}
	last := later(p.seen, h.n.started)
	switch heard := p.heard(now, h.n.keeper.Fresh()); {
	case heard && m.lost:
		h.add(p.seen, status.Event{What: status.HeardAgain, Member: p.name, GapMS: -1})
		fallthrough
	case heard:
		*m = contact{known: true}
	case m.lost || now.Sub(last) < lostAfter && !p.report.Leaving:
	default:
		e := status.Event{What: status.NotHeard, Member: p.name, GapMS: -1}
		if p.report.Leaving {
			e.What = status.Stopping
		} else if !m.known {
			e.Why = status.NoContact
		}
		m.lost = true
		h.add(last, e)
	}
}

// cluster notes changes of the members, and of the sources of permission.
func (h *history) cluster(now time.Time) {
	if members, _ := h.n.keeper.Members(); members.Epoch != h.epoch {
		if h.epoch != 0 {
			var names []string
			for _, m := range members.List {
				names = append(names, m.Name)
			}
			h.add(now, status.Event{
				What: status.MembersNew, GapMS: -1,
				Why: wording.MembersOfEpoch(strings.Join(names, ", "), members.Epoch).String(),
			})
		}
		h.epoch = members.Epoch
	}
	for _, s := range h.n.keeper.States(now) {
		if s.Event.What != "" && s.Out != h.out[s.Name] {
			h.out[s.Name], s.Event.Member, s.Event.GapMS = s.Out, h.n.cfg.Name, -1
			h.add(now, s.Event)
		}
	}
}
