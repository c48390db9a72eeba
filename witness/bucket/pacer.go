package bucket

import (
	"slices"
	"time"
)

// The timing is the same for all clusters: the record of a slower node could be deleted, and then nobody would know how long to wait.
const (
	// Hold is how long a write permits its sender to serve.
	Hold = 2800 * time.Millisecond
	// Wait is how long the object must have had only a node's own writes before that node takes anything. It obeys rule S3.
	Wait = 3 * time.Second
	// WriteEvery is the shortest time between two writes. Some stores refuse more.
	WriteEvery = time.Second
	// Margin is how much of its permission a holder has left when it renews by the bucket.
	Margin = Hold - WriteEvery
	// Timeout limits an Operation. A holder outlasts one that is lost.
	Timeout = 900 * time.Millisecond
	// Slow is the time of an Operation above which a holder may lose its claims while it renews. Two Operations and a WriteEvery have to
	// fit within Margin: the read that shows a write of the other node, the pause after that write, and the holder's own write.
	Slow = (Margin - WriteEvery) / 2
	// SilentAfter is how long the holder has to be silent before the other node bids.
	SilentAfter = 600 * time.Millisecond
	// ReadEvery is how often a node reads the object while it needs nothing of it.
	ReadEvery = 5 * time.Second
	// ProbeEvery is the shortest time between two writes of a pair that needs nothing of the object.
	ProbeEvery = time.Minute
)

const (
	// linkLimit is the longest time from one write of a chain to the answer of the next. A backup that is restored brings an old version
	// back, as if nobody had written since.
	linkLimit = 2 * Wait
	// watchEvery is how often a node reads while it waits for the object.
	watchEvery = 400 * time.Millisecond
	// retryAfter is the pause after an error while the object is needed.
	retryAfter = 200 * time.Millisecond
	// staleAfter is the age at which a version is read again before a swap.
	staleAfter = 1500 * time.Millisecond
	// yieldFor is how long a record of a holder has to be unchanged before another node writes. It is longer than Margin.
	yieldFor = 2 * time.Second
	// leeway is how long a write may be put off so that it can take claims, too.
	leeway = 300 * time.Millisecond
)

// Need is what a node wants of the bucket now.
type Need struct {
	Renew bool // it holds a claim whose promise is overdue
	Take  bool // it asks for a claim, and gets no promise
	Bid   bool // it is about to: the holder is silent
	// Probe says that the other node is heard, so the object can be written without disturbing it. With Soon the record is out of date.
	Probe, Soon bool
}

func (n Need) urgent() bool { return n.Renew || n.Take || n.Bid }

// Step is what a node does at the bucket.
type Step uint8

// The steps.
const (
	Rest Step = iota
	Read
	Write
)

// Pacer is one run of a node at the object. It has one Operation under way at a time. The zero Pacer, with a name, knows nothing yet.
type Pacer struct {
	Node string

	object  Object
	looked  time.Time // when the Operation was sent that last showed the object; zero: it has to be read
	changed time.Time // since when this node knows of its version
	rumour  rumour

	flight Operation // ID 0: none
	sent   time.Time // when the last Operation was sent
	wrote  time.Time // the same for the last write
	failed int       // how many Operations in a row have ended with an error

	// A chain is a series of this node's writes, each of which has replaced the one before.
	chain   time.Time // when its first write was answered; zero: the object is not the end of one
	link    time.Time // when its last write was sent
	lost    []lost    // the writes without an answer that may have replaced the object
	refused bool      // a swap of the object has had a conflict
}

// lost is a write whose answer has not come.
type lost struct {
	stamp uint64
	sent  time.Time
}

// rumour is the stamp that the other node has last reported, and since when.
type rumour struct {
	stamp uint64
	since time.Time
}

// Object returns the object as it was last seen, and since when it is known to be so; zero: it was never seen.
func (p *Pacer) Object() (o Object, since time.Time) { return p.object, p.changed }

// Hear notes the stamp of the newest record that the other node knows. A record that is read later is then known to be that old.
func (p *Pacer) Hear(now time.Time, stamp uint64) {
	if stamp != p.rumour.stamp {
		p.rumour = rumour{stamp, now}
	}
}

// Next returns the next step, and when it is due. While an Operation is under way there is none.
func (p *Pacer) Next(now time.Time, need Need) (Step, time.Time) {
	if p.flight.ID != 0 {
		return Rest, time.Time{}
	}
	read, write := p.readAt(need), p.writeAt(now, need)
	switch {
	case p.looked.IsZero() || write.IsZero():
	case later(now, write).Sub(p.looked) <= staleAfter:
		if write.Before(later(now, read).Add(leeway)) { // a read must not be under way then
			return Write, write
		}
	case need.urgent() && write.Before(read):
		return Read, write
	}
	return Read, read
}

// readAt returns when the object has to be read again.
func (p *Pacer) readAt(need Need) time.Time {
	switch {
	case p.failed == 1 || p.failed > 1 && need.urgent():
		return p.sent.Add(retryAfter)
	case p.failed > 1:
	case p.looked.IsZero():
		return p.sent
	case need.Renew && !p.chain.IsZero(): // each write shows it
	case need.urgent():
		return p.sent.Add(watchEvery)
	case need.Soon:
		return p.sent.Add(WriteEvery)
	}
	return p.sent.Add(ReadEvery)
}

// writeAt returns when the need calls for a write, if the object stays as it is; zero: it does not.
func (p *Pacer) writeAt(now time.Time, need Need) time.Time {
	at := later(p.wrote.Add(WriteEvery), p.changed.Add(p.quiet(need)))
	ripe, linked := p.chain.Add(Wait), p.linked(now.Add(Timeout))
	switch {
	case need.Renew && linked && need.Take && ripe.Sub(at) <= leeway:
		return later(at, ripe)
	case need.Renew, need.urgent() && !linked:
		return at
	case need.Take:
		return later(at, ripe)
	case need.Bid || !need.Probe:
		return time.Time{}
	}
	return later(at, p.wrote.Add(ReadEvery))
}

// quiet returns how long the object has to be unchanged before this node writes.
func (p *Pacer) quiet(need Need) time.Duration {
	r := p.object.Record
	mine, idle := r.Node == p.Node, !need.urgent() && !need.Soon
	switch {
	case p.object.Version == "":
		return 0
	case idle && mine: // it is the other node's turn
		return 2*ProbeEvery + ReadEvery
	case idle:
		return ProbeEvery
	case mine:
		return 0
	case r.Purpose == Holds:
		return yieldFor
	case r.Purpose == Bid && !need.Renew:
		return Wait + WriteEvery
	}
	return WriteEvery
}

// linked reports whether a write that is answered at this instant would continue a chain.
func (p *Pacer) linked(answer time.Time) bool {
	return !p.chain.IsZero() && !p.refused && answer.Sub(p.link) <= linkLimit
}

// Ripe reports whether a write that is sent now lets this node take claims, if it succeeds in time.
func (p *Pacer) Ripe(now time.Time) bool {
	return p.linked(now) && !now.Before(p.chain.Add(Wait))
}

// Send returns the Operation of the step that is due: a read, or the swap to a record.
func (p *Pacer) Send(now time.Time, id uint64, write *Record) Operation {
	p.flight, p.sent = Operation{ID: id}, now
	if write != nil {
		p.flight.Write, p.flight.If, p.wrote = write, p.object.Version, now
	}
	return p.flight
}

// Outcome is what a Result proves.
type Outcome struct {
	Sent  time.Time
	Write *Record // what was to be written; nil: it was a read
	Done  bool    // the object was read, or the record written
	// Alone says that no other node has written for a Wait before the write was sent, nor since. So every permission that another
	// node had by the bucket had ended by then.
	Alone bool
}

// Done handles a Result. False: it is not that of the Operation under way.
func (p *Pacer) Done(now time.Time, r Result) (Outcome, bool) {
	if r.ID == 0 || r.ID != p.flight.ID {
		return Outcome{}, false
	}
	out := Outcome{Sent: p.sent, Write: p.flight.Write, Done: r.Err == nil && !r.Conflict}
	p.flight = Operation{}
	if p.failed++; r.Err == nil {
		p.failed = 0
	}
	switch {
	case r.Conflict:
		p.looked, p.refused = time.Time{}, true
	case r.Err != nil: // a read shows whether the chain is whole
		if p.looked = (time.Time{}); out.Write != nil && p.linked(now) {
			p.lost = append(p.lost, lost{out.Write.Stamp, p.sent})
		}
	case out.Write != nil:
		if !p.linked(now) {
			p.chain = now
		}
		out.Alone = !p.sent.Before(p.chain.Add(Wait))
		p.object, p.looked, p.changed, p.link, p.lost = r.Object, p.sent, now, p.sent, nil
	default:
		p.see(now, r.Object)
	}
	return out, true
}

// see notes the object that a read has shown.
func (p *Pacer) see(now time.Time, o Object) {
	refused := p.refused
	p.looked, p.refused = p.sent, false
	if !p.changed.IsZero() && o.Version == p.object.Version {
		if refused {
			p.chain = time.Time{}
		}
		return
	}
	// A write of this node that was not answered has replaced the end of the chain, because that was its condition.
	if own := slices.IndexFunc(p.lost, func(l lost) bool { return l.stamp == o.Record.Stamp }); own >= 0 && o.Record.Node == p.Node && p.linked(now) {
		p.link = p.lost[own].sent
	} else {
		p.chain = time.Time{}
	}
	p.object, p.changed, p.lost = o, now, nil
	if o.Version != "" && o.Record.Stamp == p.rumour.stamp {
		p.changed = p.rumour.since
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
