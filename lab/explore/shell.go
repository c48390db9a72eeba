package explore

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
)

// Messages that are no event of a node yet.
type (
	request witness.Operation // to the etcd
	timeout uint64            // the operation with this ID gets no answer any more
	probed  struct{}          // the time of the ARP probes is over
)

// probeFor is how long ARP probes take.
const probeFor = 300 * time.Millisecond

// matters reports whether the loss or delay of this one message can matter. Reports, adverts and news of the watch are
// soon followed by others, so only a lasting fault keeps them away.
func matters(what any) bool {
	switch what.(type) {
	case request, bucket.Operation, node.WitnessDone, node.BucketDone, node.PeerAsked, node.PeerAnswered:
		return true
	default:
		return false
	}
}

// Probe implements [executor.Effects].
func (h *host) Probe([]node.ProbeAddresses) { h.later(probeFor, probed{}) }

// Do carries out an action that the executor leaves to others.
func (h *host) Do(a node.Action) node.Event {
	w := h.world
	switch a := a.(type) {
	case node.StoreToken, node.StoreLeft, node.StoreMembers, node.StoreWitness, node.WriteFencing:
		h.later(latency, a)
	case node.AskWitness:
		h.asked = append(h.asked, a.Operation.ID)
		h.later(a.Operation.Timeout, timeout(a.Operation.ID))
		w.send(message{from: h.number, to: w1, run: h.run, what: request(a.Operation)}, latency)
	case node.AskBucket:
		h.asked = append(h.asked, a.Operation.ID)
		h.later(bucket.Timeout, timeout(a.Operation.ID))
		w.send(message{from: h.number, to: w1, run: h.run, what: a.Operation}, latency)
	case node.SendAdvert:
		if !w.blind {
			h.tell(1-h.number, node.Advert{Instance: a.Instance, Packet: a.Packet, Source: memberAddress(h.number)})
		}
	case node.Publish, node.Question, node.Reply:
		h.say(a)
	case node.Tell:
		w.note("%s: %s (%s)", h.name(), a.Text, a.Why)
	case node.Stopped:
		w.note("%s: the daemon has stopped", h.name())
		h.end()
	default: // nothing that matters here
	}
	return nil
}

// later gives the daemon the result of an action after some time, if it still runs then.
func (h *host) later(wait time.Duration, result any) {
	h.world.send(message{from: h.number, to: h.number, run: h.run, what: result}, wait)
}

func (h *host) tell(to int, what any) {
	h.world.send(message{from: h.number, to: to, what: what}, latency)
}

// stored completes a write to the disk.
func (h *host) stored(a node.Action) {
	d := &h.disk
	d.Keep(a)
	switch a := a.(type) {
	case node.StoreToken:
		h.step(node.TokenStored{Claim: a.Claim, Token: a.Token, Bind: a.Bind})
	case node.StoreLeft:
		h.step(node.LeftStored{})
	case node.StoreMembers:
		h.step(node.MembersStored{Enrolled: a.Enrolled})
	case node.WriteFencing:
		if d.fenced = a.Record; !a.Record.Open() {
			d.fenced = fencing.Record{}
		}
		h.step(node.FencingWritten{})
	default: // nobody waits for it
	}
}

// Start starts the service.
func (m machine) Start(a node.StartGuards) {
	h, w := m.h, m.h.world
	w.note("%s starts the service of %s with token %d", h.name(), a.Claim, a.Token)
	h.guard = guard{on: true}
	if a.Token != h.token {
		h.token = a.Token
		w.check.Took(w.age(), a.Claim, h.name(), a.Token, h.told)
	}
	h.later(latency, node.GuardsDone{Claim: a.Claim, On: true})
}

// Stop stops it as late as it may.
func (m machine) Stop(a node.StopGuards) {
	m.h.later(guardLimit-latency, node.GuardsDone{Claim: a.Claim})
}

func (machine) Hurry(node.HurryGuards) {}

func (machine) Rejoin(node.Rejoin) {}

// say sends the node's messages to the other members.
func (h *host) say(a node.Action) {
	w := h.world
	switch a := a.(type) {
	case node.Publish:
		for _, c := range a.Report.Claims {
			w.check.Denied(w.age(), c.Claim, h.sighting(), c.Holds, c.Guards)
		}
		for to := range members {
			if to != h.number {
				h.tell(to, a.Report)
			}
		}
	case node.Question:
		if a.Request.Kind == arbiter.RequestReleased {
			w.check.Released(w.age(), a.Request.Claim, h.sighting())
		}
		a.Request.From = h.name()
		h.tell(memberNumber(a.Request.To), node.PeerAsked(a))
	case node.Reply:
		if a.Answer.Yes && a.Answer.Bind > 0 {
			w.check.Promised(w.age(), a.Answer.Claim, h.name(), a.Answer.To, w.third.owes(h))
		}
		w.refuses(a.Answer)
		h.tell(memberNumber(a.Answer.To), node.PeerAnswered{Answer: a.Answer})
	default: // nothing is sent
	}
}

// probe returns who else answers for the addresses.
func (h *host) probe() node.Event {
	done := node.AddressesProbed{Claim: claimName}
	o := h.world.hosts[1-h.number]
	if o.sighting().Answers && !h.world.apart(0, 1) && !h.world.blind {
		done.Members = append(done.Members, memberAddress(o.number))
		done.Answers = append(done.Answers, arbiter.Station{MAC: o.name(), Address: vip()})
	}
	return done
}
