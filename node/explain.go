package node

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/permission"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// outlook says what would become of a claim if members were lost.
type outlook struct {
	sight
	holder string             // empty: nobody is known to hold it
	giver  string             // without a holder: the node that has let go of the addresses, and waits for its guarded services to stop
	next   []status.Candidate // the other nodes
}

func lookAhead(s sight) outlook {
	o := outlook{sight: s}
	o.holder = tenant(s).name
	if o.holder == "" {
		o.giver = lettingGo(s)
	}
	o.next = o.candidates()
	return o
}

// lettingGo returns the node that keeps the claim only until its guarded services have stopped; empty: there is none.
func lettingGo(s sight) string {
	if s.is(Leaving) && s.cfg.Guarded {
		return s.n.cfg.Name
	}
	for _, name := range s.n.peers.nodes {
		p := s.n.peers.by[name]
		if r, _ := p.report.Claim(s.cfg.Name); p.heard(s.now, s.n.keeper.Fresh()) && r.Guards && !r.Holds && r.State == vrrp.StateMaster.String() {
			return name
		}
	}
	return ""
}

// candidates returns the nodes other than the holder in the order in which they would take the claim; those that would
// not come last, with the reason.
func (s outlook) candidates() []status.Candidate {
	var all []status.Candidate
	if name := s.n.cfg.Name; name != s.holder && name != s.giver {
		c := status.Candidate{Name: name, Priority: s.priority(), Barred: s.barred().Text, Follower: s.barred().Code == arbiter.ReasonFollower}
		if c.Barred == "" && !s.agreed(vrrp.StateBackup) {
			c.Barred = "it is " + s.state().String()
		}
		all = append(all, c)
	}
	for _, name := range s.n.peers.nodes {
		if name == s.holder || name == s.giver {
			continue
		}
		p := s.n.peers.by[name]
		r, known := p.report.Claim(s.cfg.Name)
		c := status.Candidate{Name: name, Priority: r.Priority, Barred: r.Barred, Follower: r.BarredCode == arbiter.ReasonFollower}
		switch {
		case p.report.Leaving:
			c.Barred = "solovip was stopped there"
		case !p.heard(s.now, s.n.keeper.Fresh()):
			c.Barred = "it is not heard"
		case !known:
			c.Barred = "its configuration does not have the claim"
		case r.Barred == "" && r.State != vrrp.StateBackup.String():
			c.Barred = "it is " + r.State
		}
		all = append(all, c)
	}
	slices.SortStableFunc(all, func(a, b status.Candidate) int {
		switch {
		case (a.Barred == "") != (b.Barred == ""):
			if a.Barred == "" {
				return -1
			}
			return 1
		case permission.ComesFirst(arbiter.Request{From: a.Name, Priority: a.Priority}, b.Priority, b.Name):
			return -1
		}
		return 1
	})
	return all
}

// losses says for each member what would follow if it were lost now.
func (s outlook) losses() []status.Loss {
	var all []status.Loss
	for _, name := range slices.Sorted(slices.Values(append([]string{s.n.cfg.Name}, s.n.peers.nodes...))) {
		all = append(all, status.Loss{Member: name, Follows: s.ifNodeLost(name)})
	}
	for _, name := range s.n.peers.witnesses {
		all = append(all, status.Loss{Member: name, Follows: s.ifOneWitnessLost(name)})
	}
	if _, etcd := s.n.keeper.Witness(s.now); etcd && len(s.n.peers.witnesses) == 0 {
		all = append(all, status.Loss{Member: "witness", Follows: s.ifWitnessLost()})
	}
	if s.n.keeper.Bucket != nil {
		all = append(all, status.Loss{Member: "bucket", Follows: s.ifWitnessLost()})
	}
	return all
}

func (s outlook) ifOneWitnessLost(name string) string {
	switch {
	case len(s.n.peers.witnesses) == 1:
		return s.ifWitnessLost()
	case s.n.keeper.Voting() && !s.majorityWithout(name):
		return "nobody could hold the claim: no majority of voters would answer"
	}
	return "nothing would change as long as enough of the other witnesses answer"
}

// ifNodeLost says what would follow if a node lost power now.
func (s outlook) ifNodeLost(name string) string {
	taker, holder := "", cmp.Or(s.holder, s.giver)
	for _, c := range s.next {
		if c.Name != name && c.Barred == "" {
			taker = c.Name
			break
		}
	}
	mode, votes := s.n.cfg.Mode, !s.n.keeper.Voting() || s.majorityWithout(name) || s.n.keeper.BucketVotes()
	silent := s.n.keeper.Leasing() && s.n.keeper.Silent(s.now)
	switch {
	case view{s.n, s.now}.unlisted():
		return "this node is not a member, and cannot tell: ask a member"
	case holder == "":
		return "nobody holds the claim now"
	case s.giver != "" && name != holder && taker == "":
		return "no other node would be ready to take the claim from " + holder
	case s.giver != "" && name != holder && votes:
		return taker + " takes the claim when the guarded services have stopped on " + holder
	case name != holder && !votes:
		return fmt.Sprintf("%s lets go within %v: no majority of voters would answer", holder, s.n.cfg.Timing.Hold)
	case name != holder && silent:
		return fmt.Sprintf("%s lets go within %v: the witness is silent, and all other nodes have to promise", holder, s.n.cfg.Timing.Hold)
	case name != holder && taker == "":
		return holder + " keeps the claim, but nobody could take over from it"
	case name != holder:
		return holder + " keeps the claim"
	case taker == "" && s.n.reports.differs():
		return "no other node is ready for this claim; one whose configuration has the addresses in another claim would take them"
	case taker == "":
		return "nobody would hold the claim: no other node is ready to take it"
	case !votes:
		return "nobody would hold the claim: no majority of voters would answer"
	case silent:
		return "nobody would hold the claim until the witness answers again"
	case mode.ByEvidence() && s.n.cfg.Isolation == arbiter.IsolationHold:
		return "nobody would hold the claim until somebody acts: a node that no path reaches may still hold it (on_isolation hold)"
	case mode.ByEvidence() && s.n.cfg.Isolation == arbiter.IsolationFence:
		return taker + " has an agent switch " + name + " off, and takes the claim when that is shown (on_isolation fence)"
	}
	after := TakeOver(mode, s.n.cfg.Timing, s.instances[0].cfg.VRRP.AdvertInterval, s.patience())
	if s.n.keeper.Bucket != nil {
		after = after.ByBucket()
	}
	return fmt.Sprintf("%s takes the claim after %v", taker, after) + servicesLater(s.sight)
}

// majorityWithout reports whether a majority of voters would be heard if that member were lost.
func (s outlook) majorityWithout(lost string) bool {
	heard := 0
	if lost != s.n.cfg.Name {
		heard++
	}
	for name, p := range s.n.peers.by {
		if name != lost && p.heard(s.now, s.n.keeper.Fresh()) {
			heard++
		}
	}
	return heard >= (len(s.n.peers.by)+1)/2+1
}

// unlisted reports whether the members have agreed on a list without this node.
func (v view) unlisted() bool {
	if !v.n.keeper.Needed() {
		return false
	}
	members, _ := v.n.keeper.Members()
	_, listed := members.Member(v.n.cfg.Name)
	return members.Epoch > 0 && !listed
}
