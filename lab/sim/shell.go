package sim

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
)

// probeFor is how long ARP probes take.
const probeFor = 300 * time.Millisecond

var (
	errStore   = errors.New("no space left on device")
	errKernel  = errors.New("netlink: no buffer space available")
	errNoAgent = errors.New("no agent is simulated")
)

// Do carries out an action that the executor leaves to others. It returns the result if there is one at once.
func (d *daemon) Do(a node.Action) node.Event {
	switch a := a.(type) {
	case node.WriteFencing:
		claim := d.host.world.Shape.claim(a.Record.Claim)
		d.fenced[claim] = ""
		if a.Record.Open() {
			d.fenced[claim] = a.Record.Result
		}
		d.host.world.note("%s fences %s: %s, %s (%s)", d.host.Name, a.Record.Claim, a.Record.Cause, a.Record.Result, a.Record.Why)
		d.persist(a)
	case node.StoreWitness:
		d.trusts = a.Cluster // whether or not this can be stored
		d.persist(a)
	case node.StoreToken, node.StoreLeft, node.StoreStandby, node.StoreChecks, node.StoreMembers, node.StoreRuns:
		d.persist(a)
	case node.StoreTrial:
		d.host.trials[a.Claim] = a.Trial
	case node.AskPower:
		d.askPower(a.Peer)
	case node.AskWitness:
		d.askWitness(a.Operation)
	case node.AskBucket:
		askBucket(d, a.Operation)
	case node.Tell:
		d.parted = d.parted || a.Text == permission.NotByWitness
		d.host.world.note("%s %s: %s (%s)", d.host.Name, a.Claim, a.Text, a.Why)
	case node.Respond:
		d.parted = d.parted && (a.Err != nil || strings.Contains(a.Text, permission.SayAgain)) // the operator tries again later
		d.host.world.note("%s answers the operator: %s %v", d.host.Name, a.Text, a.Err)
		excluded(d.host, a)
		d.host.world.read(a)
	case node.ShootPeer:
		return node.PeerShot{Peer: a.Peer, Err: errNoAgent}
	case node.RunCheck:
		return d.runCheck(a.Run)
	case node.AskReference:
		return node.ReferenceDone{Answers: true}
	case node.Stopped:
		d.host.world.note("%s: the daemon has stopped", d.host.Name)
		d.host.end()
		d.host.world.look()
	case node.UseMembers:
		d.mesh.goBy(a.Members)
		d.host.world.look()
	case node.SendAdvert, node.Publish, node.Question, node.Reply:
		d.say(a)
	case node.Announce, node.Notify, node.OpenWatchdog, node.PetWatchdog:
	case node.Begin, node.End, node.Moved, node.ArmGate, node.ShutGate, node.AddAddresses, node.RemoveAddresses, node.ProbeAddresses,
		node.StartGuards, node.StopGuards, node.HurryGuards, node.Rejoin:
		// The executor has carried these out.
	}
	return nil
}

// persist writes something to the disk and reports the result. A crash loses what is not on the disk yet.
func (d *daemon) persist(a node.Action) {
	h := d.host
	wait := h.world.upTo(2 * time.Millisecond)
	if h.trouble.slowStore > 0 {
		wait = h.world.upTo(h.trouble.slowStore)
	}
	// Later writes complete later, even if the conversion between the two clocks rounds.
	wait = max(wait, d.stored.Sub(h.boot())+time.Microsecond)
	d.stored = h.boot().Add(wait)
	var err error
	if h.trouble.storeFails {
		err = errStore
	}
	if a, is := a.(node.StoreToken); is {
		d.storing(a)
	}
	d.after(wait, func() {
		if err == nil {
			h.disk.Keep(a)
		}
		persisted(d, a, err)
	})
}

// storing has the checker judge a token that the node begins to store.
func (d *daemon) storing(a node.StoreToken) {
	h := d.host
	claim := h.world.Shape.claim(a.Claim)
	// Otherwise it is another node's token, which only has to be remembered. A holder gets another token only from the witness.
	if a.Token > d.told[claim] && (!d.holds[claim] || h.world.minted[claim][a.Token] == h.Name) {
		again := d.token[claim] == a.Token // the last write has failed
		d.token[claim] = a.Token
		if d.holds[claim] && !again {
			d.took(claim)
		}
	}
}

// persisted tells the node and the world that a write has ended.
func persisted(d *daemon, a node.Action, err error) {
	h := d.host
	switch a := a.(type) {
	case node.StoreToken:
		d.step(node.TokenStored{Claim: a.Claim, Token: a.Token, Bind: a.Bind, Err: err})
	case node.StoreLeft:
		d.step(node.LeftStored{Err: err})
	case node.WriteFencing:
		if claim := h.world.Shape.claim(a.Record.Claim); err == nil {
			h.disk.fenced[claim], h.disk.boots = fencing.Record{}, h.boots
			if a.Record.Open() {
				h.disk.fenced[claim] = a.Record
			}
		}
		d.step(node.FencingWritten{Err: err})
	case node.StoreMembers:
		if err == nil {
			d.mesh.dropped = a.Enrolled.Dropped
		}
		if h.world.Shape.Bucket {
			h.world.look()
		}
		d.step(node.MembersStored{Enrolled: a.Enrolled, Err: err})
	case node.StoreRuns:
		d.step(node.RunsStored{Kept: a.Kept, Err: err})
	case node.StoreWitness:
		h.world.look()
	default: // nobody waits for it
	}
}

// foresee tells the checker of an action that is about to be carried out.
func (d *daemon) foresee(a node.Action) {
	leave := func(name string) {
		if !d.gave(name) {
			d.leaves(d.host.world.Shape.claim(name))
		}
	}
	switch a := a.(type) {
	case node.ShutGate:
		leave(a.Claim)
	case node.RemoveAddresses:
		leave(a.Claim)
	case node.Moved:
		if a.Done {
			d.host.world.Moved++
		}
	default: // the checker sees its effect
	}
}

// gave reports whether the addresses of a claim are held under its new name by now.
func (d *daemon) gave(name string) bool {
	return d.host.world.Shape.Renames && len(d.placer.Answers(name, d.exec.Claims.Claim(name).Settings.Addresses)) == 0
}

// Probe implements [executor.Effects].
func (d *daemon) Probe(all []node.ProbeAddresses) {
	for _, a := range all {
		d.probe(a)
	}
}

// probe asks by ARP who else answers for the addresses. ARP passes wherever adverts do.
func (d *daemon) probe(a node.ProbeAddresses) {
	h, claim := d.host, d.host.world.Shape.claim(a.Claim)
	w := h.world
	d.after(probeFor, func() {
		var found []arbiter.Station
		var members []netip.Addr
		for i, o := range w.Hosts {
			if o == h || !o.answers(claim) || !w.passes(h.number, i, VRRP) || !w.passes(i, h.number, VRRP) {
				continue
			}
			if slices.Contains(a.Members, o.addr) {
				members = append(members, o.addr)
			}
			for number, vip := range w.Shape.addresses(claim) {
				if o.answersFor(claim, number) {
					found = append(found, arbiter.Station{MAC: o.Name, Address: vip})
				}
			}
		}
		d.step(node.AddressesProbed{Claim: a.Claim, Answers: found, Members: members})
	})
}

// took has the checker judge the token of a holding.
func (d *daemon) took(claim int) {
	w, h := d.host.world, d.host
	w.note("%s holds %s with token %d", h.Name, w.Shape.Claims[claim].Name, d.token[claim])
	if w.Shape.permits() && w.Now >= h.risk && !h.foundedAnew {
		w.Check.Took(w.Now, w.Shape.Claims[claim].Name, h.Name, d.token[claim], d.told[claim])
		w.report()
	}
	w.peak[claim] = max(w.peak[claim], d.token[claim])
}

// leaves records the end of a holding, and has the checker judge whether there was a reason.
func (d *daemon) leaves(claim int) {
	h, w := d.host, d.host.world
	if !d.holds[claim] {
		return
	}
	d.holds[claim] = false
	cause := ""
	switch {
	case d.handing[claim]:
		cause = "handover"
	case d.changing[claim]:
		cause = "reload"
	case h.downed:
		cause = "stopped"
	case h.standby:
		cause = "standby"
	case d.ailing[claim]:
		cause = "its guard fails here"
	}
	w.lost(h, claim, cause)
}

// learn records the tokens in an event, if they belong to holdings of other nodes that have really begun. This node
// then has to exceed them when it takes the claim. Messages from nodes that are not members do not count.
func (d *daemon) learn(ev node.Event) {
	switch ev := ev.(type) {
	case node.PeerReport:
		for _, c := range ev.Report.Claims {
			d.learnFrom(ev.Report.Node, c.Claim, c.Token)
		}
	case node.PeerAsked:
		if ev.Request.Kind != arbiter.RequestPromise { // that one has only a bid
			d.learnFrom(ev.Request.From, ev.Request.Claim, ev.Request.Token)
		}
	case node.PeerAnswered:
		d.learnFrom(ev.Answer.From, ev.Answer.Claim, ev.Answer.Token)
	case node.WitnessSeen:
		d.sees(ev.Observation)
		for name, c := range ev.Observation.Claims {
			d.learnToken(name, c.Record.Token)
		}
	case node.WitnessDone:
		d.sees(ev.Outcome.Observation)
		for name, c := range ev.Outcome.Claims {
			d.learnToken(name, c.Record.Token)
		}
	default: // no tokens
	}
}

func (d *daemon) learnFrom(member, claim string, t arbiter.Token) {
	if _, there := d.mesh.list.Member(member); there {
		d.learnToken(claim, t)
	}
}

func (d *daemon) learnToken(name string, t arbiter.Token) {
	w, claim := d.host.world, d.host.world.Shape.claim(name)
	if claim < 0 {
		return // a message about the members
	}
	if t > d.told[claim] && t <= w.peak[claim] && t != d.token[claim] && w.minted[claim][t] != d.host.Name {
		d.told[claim] = t
	}
}
