package diagnose

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/contact"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// Node is what a node knows at one instant. An empty string or a nil pointer means that there is no such thing.
type Node struct {
	Name, ModeInWords string
	Mode              arbiter.Mode
	Uptime            time.Duration
	Wait              time.Duration // how long others wait for this node after a failure, by its configuration
	Layout            string        // as in its reports
	MeshPort          uint16
	WitnessPorts      []uint16
	Standby           bool
	LedgerError       string
	Watchdog          *status.Watchdog
	Agreed            arbiter.Members // the list of members in use
	AgreedBefore      arbiter.Members // the stored list, if the file now sets a mode that needs none
	Excluded          arbiter.Reason  // why the list forbids this node to hold anything
	Unlisted          bool            // the members have agreed on a list without it
	MembersError      string          // what has to be corrected in the cluster block
	Witness           Witness
	Bucket            *Bucket
	Parting           Parting
	Rehearsal         Failure
	Failover          *status.Failover // only Cluster needs it
	Peers             []Peer           // the nodes, then the witnesses
	Claims            []Claim          // those that are not Healthy, sorted by name
	Holdings          []Holding        // all claims, sorted by name; Local does not need them
}

// Parting is the vote of a stopped node, if this one holds by that alone.
type Parting struct {
	Node string // empty: it does not
	Left time.Duration
}

// Failure is a check of the rehearsal that has failed. The zero Failure is none.
type Failure struct {
	Why, Next string
	Link      bool // the node's port is dead
}

// Heard returns what the other members have last reported.
func (n *Node) Heard() (all []status.Heard) {
	for _, p := range n.Peers {
		all = append(all, p.Heard)
	}
	return all
}

// Witness is the state of the witness's store, in mode lease.
type Witness struct {
	Silent       bool
	Cause        contact.Cause // why the last request has failed
	Alive        bool          // it has answered well after the witness was last heard in the mesh
	WarmingUp    bool          // it has not been watched for long enough to take a claim over
	OtherUser    string        // a node that uses another witness
	FormerHolder string        // a node whose records of format 1 delay the migration
}

// Bucket is the state of the third voter of a pair.
type Bucket struct {
	Why, Next string // why it has no vote, and the remedy; empty: it votes
	Slow      bool
}

// Peer is another member.
type Peer struct {
	status.Heard
	Name     string
	Witness  bool
	Stranger bool           // its packets have another mesh key or cluster name
	Outside  bool           // it takes no part in this cluster, and may hold in another one
	Renews   bool           // it renews at the witness, although the mesh does not hear it
	Relayed  bool           // it has not been heard directly for a while
	Edited   bool           // it had the layout that this node has, so a difference comes from its configuration
	ClaimOf  map[string]int // address or service -> index in Report.Claims
}

// Claim is the state of a claim on this host.
type Claim struct {
	Name      string
	Conflicts []status.Conflict // other stations that use its addresses while it is held here
	Rival     string            // with Conflicts: the member that sends adverts of a higher priority
	Services  Services
	Discarded *vrrp.Discarded // why the holder's adverts are not accepted
	Fencing   *fencing.Record
	Rescuable bool // with Fencing: only `solovip take` would help
	Manual    bool // with Fencing: only an operator can clear it
	CutOff    bool // with Fencing: nobody could give this node permission
	Health    []FailedHealth
	Instances []Instance // those with a fault or a failing check
}

// Healthy reports whether no rule would find a problem in c.
func (c Claim) Healthy() bool {
	return len(c.Conflicts)+len(c.Instances)+len(c.Health) == 0 && c.Services.Problem == Row{} && c.Discarded == nil && c.Fencing == nil
}

// Services is what is wrong with the guarded services of a claim. The zero value is nothing.
type Services struct {
	Problem       Row
	Names, Detail string   // {1} and {2} of the row
	IDs           []string // units, or names of guards
	Unheard       []string // the silent nodes that their start waits for
}

// Instance is a VRRP instance.
type Instance struct {
	Name   string
	Fault  arbiter.Reason
	Checks []Check
}

// Check is a tracker that lowers the priority of an instance.
type Check struct {
	ID, Name, Effect string // "script chk", "chk", "script chk is down (-2)"
	Bonus            bool   // its weight is positive, and it may be up on one node by design
}

// Holding is the state of a claim in the cluster.
type Holding struct {
	Name, Holder        string
	Guarded             bool
	Forced              bool           // held by `solovip take`
	Advertiser          string         // the member or address that holds it, by adverts alone
	AdvertsOnly         bool           // this node leaves it to a holder that may run keepalived
	AdvertsLost         string         // the holder, if its adverts do not arrive
	LostIn, LostOn      string         // with AdvertsLost: the first such instance, and its interface if it has one
	OtherName           string         // says which node holds the addresses in a claim of another name
	Addresses, Services []string       // as in reports; only while the layouts differ
	NoSpare             arbiter.Reason // why nobody would take it over; only Cluster needs it
	Vacancy             *Vacancy
	FutileChecks        *FutileChecks
	MissingChecks       []MissingCheck
}

// Vacancy is what this node knows about a claim that has no holder.
type Vacancy struct {
	Barred    arbiter.Reason // why this node may not take it
	Needs     arbiter.Reason // what has to happen first
	Able      bool           // this node or another one would take it
	Rescuable bool           // only `solovip take` would help
}

// active reports whether the peer is heard and has not announced a clean shutdown.
func (p Peer) active() bool { return p.Fresh && !p.Report.Leaving }

// neverHeard reports whether no report of the peer has arrived since this node's start.
func (p Peer) neverHeard() bool { return p.AgeMS < 0 }

// isExcluded reports whether the list of members forbids this node to hold anything.
func (n *Node) isExcluded() bool { return n.Excluded.Code != "" }

// nodes returns the peers that are not witnesses.
func (n *Node) nodes() []Peer {
	i := slices.IndexFunc(n.Peers, func(p Peer) bool { return p.Witness })
	if i >= 0 {
		return n.Peers[:i]
	}
	return n.Peers
}

// peer returns the named member, or the zero Peer.
func (n *Node) peer(name string) Peer {
	i := slices.IndexFunc(n.Peers, func(p Peer) bool { return p.Name == name })
	if i >= 0 {
		return n.Peers[i]
	}
	return Peer{}
}

// alone reports whether this node has peers and hears none.
func (n *Node) alone() bool { return len(n.Peers) > 0 && !slices.ContainsFunc(n.Peers, Peer.active) }
