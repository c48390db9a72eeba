package node

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// Nobody has released the claims that a previous run held when it died. Before this start the daemon has made sure
// that the old process is dead and nothing of its claims is left on this host. So this run releases them at once: it
// sends adverts of priority 0, the lease replaces the records of previous runs by tombstones, and the peers, who have
// promised the claims to this node, are told until they have answered. Late messages of the dead run do no harm: its
// requests are older than these.

// Former is a claim that a previous run of this daemon held when it died.
type Former struct {
	Token arbiter.Token
	// Settled says that the previous run had waited long enough to start its guarded services: those of an earlier
	// holder are stopped.
	Settled bool
}

// settled returns for each claim of a previous run whether the guarded services of an earlier holder are certainly
// stopped.
func (r Restored) settled() map[string]bool {
	all := map[string]bool{}
	for claim, f := range r.Former {
		all[claim] = f.Settled
	}
	return all
}

// former has the releases that some peers have not confirmed yet.
type former struct {
	n     *Node
	owed  map[string]*debt // by claim
	next  time.Time
	until time.Time
}

// debt is a released claim that some peers have not confirmed.
type debt struct {
	id    uint64 // of the requests: the same for each repetition, so that it counts only once
	peers []string
}

const (
	// formerEvery is how often a peer that has not answered is told again.
	formerEvery = 50 * time.Millisecond
	// formerFor is how long that goes on. After that promises have run out, or will soon.
	formerFor = 3 * time.Second
)

// begin notes which claims have to be released, and which peers to tell.
func (f *former) begin(now time.Time) {
	f.owed, f.next, f.until = map[string]*debt{}, now, now.Add(formerFor)
	for _, c := range f.n.inOrder() {
		if _, held := f.n.kept.Former[c.cfg.Name]; held {
			f.owed[c.cfg.Name] = &debt{id: f.n.keeper.NewRequest(), peers: slices.Concat(f.n.peers.witnesses, f.n.peers.nodes)}
		}
	}
}

// settle tells the peers that have not answered.
func (f *former) settle(now time.Time) {
	if len(f.owed) == 0 || now.Before(f.next) {
		return
	}
	f.next = now.Add(formerEvery)
	for _, claim := range slices.Sorted(maps.Keys(f.owed)) {
		if c := f.n.claims[claim]; c == nil || !c.is(Idle) || !now.Before(f.until) {
			delete(f.owed, claim) // taken again, or it has taken too long
			continue
		}
		held := f.n.kept.Former[claim]
		for _, name := range f.owed[claim].peers {
			f.n.question(arbiter.Request{
				ID: f.owed[claim].id, Kind: arbiter.RequestReleased, To: name, Claim: claim, Token: held.Token, Unsettled: !held.Settled, Restarted: true,
			})
		}
	}
}

// answered notes that a peer has confirmed a release.
func (f *former) answered(a arbiter.Answer) {
	d := f.owed[a.Claim]
	if d == nil || d.id != a.ID {
		return
	}
	d.peers = slices.DeleteFunc(d.peers, func(name string) bool { return name == a.From })
	if len(d.peers) == 0 {
		delete(f.owed, a.Claim)
	}
}

// due returns when the peers are told again; zero: never.
func (f *former) due() time.Time {
	if len(f.owed) == 0 {
		return time.Time{}
	}
	return f.next
}
