package diagnose

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/loss"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness/contact"
)

// This file defines the input of the diagnosis: a snapshot of what one node knows, which package node fills in. Two functions turn it into
// problems with remedies: [Local] finds the problems of this node, and [Cluster] those of the whole cluster.
//
// A claim's holder is the node that has it. The members of the cluster exchange reports over a network called the mesh.

// Node is what a node knows at one instant. An empty string or a nil pointer means that there is no such thing.
type Node struct {
	Name, ModeInWords string
	Mode              arbiter.Mode
	Uptime            time.Duration
	Wait              time.Duration // the configured time that other nodes wait before they take over from this one
	Layout            string        // a digest of the claims' addresses and services, which nodes compare
	MeshPort          uint16
	WitnessPorts      []uint16
	Standby           bool
	LedgerError       string // why the ledger, which is the history of fencings, cannot be written
	Watchdog          *status.Watchdog
	Agreed            arbiter.Members // the list of members that the cluster has agreed on
	AgreedBefore      arbiter.Members // the last agreed list, if the configuration has since changed to a mode without one
	Excluded          arbiter.Reason  // why the list forbids this node to hold anything
	Unlisted          bool            // the members have agreed on a list without it
	MembersError      string          // what has to be corrected in the cluster block
	Witness           Witness
	Bucket            *Bucket
	Parting           Parting
	Rehearsal         Failure
	PortLoss          loss.Verdict
	FenceAgents       []FenceAgent
	Targets           []Target
	Failover          *status.Failover // only the function Cluster reads it
	Peers             []Peer           // the nodes, then the witnesses
	Claims            []Claim          // those that are not Healthy, sorted by name
	Holdings          []Holding        // all claims, sorted by name; the function Local does not read them
}

// Parting describes a parting vote: a vote with a time limit, which a node leaves to its peer at a clean shutdown. It is filled in only
// while this node holds its claims by that vote alone. Left is the time until the vote expires.
type Parting struct {
	Node string // the node that left the vote; empty if this node depends on none
	Left time.Duration
}

// Failure is a failed check of the rehearsal, the periodic test of whether this node could take over. The zero Failure means that all
// passed.
type Failure struct {
	Why, Next string
	Link      bool // the failure is that this node's network port is dead
}

// Heard returns what the other members have last reported.
func (n *Node) Heard() (all []status.Heard) {
	for _, p := range n.Peers {
		all = append(all, p.Heard)
	}
	return all
}

// Witness is the state of the witness's store, in mode lease. The witness is a member that only arbitrates, and its store is the etcd from
// which nodes get their leases.
type Witness struct {
	Silent       bool
	Cause        contact.Cause // why the last request has failed
	Alive        bool          // etcd has answered well after the witness's last report, so its host is up
	WarmingUp    bool          // this node has not been connected for long enough to take a claim over
	OtherUser    string        // a node that uses another witness
	FormerHolder string        // a node whose leases are in an old format; the store is unusable until they are migrated
}

// Bucket is the state of the object-store bucket that a cluster of two nodes may use as its third voter.
type Bucket struct {
	Why, Next string // why the bucket has no vote, and the remedy; empty if it can vote
	Slow      bool
}

// Peer is another member.
type Peer struct {
	status.Heard
	Name     string
	Address  netip.Addr
	Witness  bool
	Stranger bool           // its packets have another mesh key or cluster name, so it belongs to another cluster
	Outside  bool           // it takes no part in this cluster, and may hold claims in another one
	Renews   bool           // it renews its lease at the witness, although its reports do not arrive over the mesh
	Relayed  bool           // it has not been heard directly for a while
	Edited   bool           // its Layout once matched this node's, so a difference comes from an edit there
	ClaimOf  map[string]int // address or service -> index in Report.Claims
}

// Claim is the state of a claim on this host.
type Claim struct {
	Name      string
	Conflicts []status.Conflict // other hosts that use the claim's addresses while it is held here
	Rival     string            // a member that sends VRRP adverts of a higher priority during those conflicts
	Services  Services
	Releasing bool            // this node serves no clients, but still reports that it holds the claim, because the VIPs may not be off yet
	Discarded *vrrp.Discarded // why the holder's adverts are not accepted
	Fencing   *fencing.Record // set while this node is fenced: it has had to give the claim up, and may not take it until that is cleared
	Rescuable bool            // this node is fenced, and only a forced takeover (`solovip take`) would help
	Manual    bool            // this node is fenced, and only an operator can clear that
	CutOff    bool            // this node is fenced, and could reach nobody who might permit it to hold the claim
	Health    []FailedHealth
	Instances []Instance // those with a fault or a failing check
}

// Healthy reports whether no rule would find a problem in c.
func (c Claim) Healthy() bool {
	listsAreEmpty := len(c.Conflicts)+len(c.Instances)+len(c.Health) == 0
	return listsAreEmpty && c.Services.Problem == Row{} && c.Discarded == nil && c.Fencing == nil && !c.Releasing
}

// Services is what is wrong with the guarded services of a claim, which are those that solovip starts and stops. The zero value means that
// nothing is wrong.
type Services struct {
	Problem       Row
	Names, Detail string        // the values for the placeholders {1} and {2} in the text of Problem
	IDs           []string      // units, or names of guards
	Unheard       []string      // the unreachable nodes for which the start of the services is waiting
	Limit         time.Duration // how long the start may take, for the placeholder {4}
}

// Instance is a VRRP instance.
type Instance struct {
	Name   string
	Fault  arbiter.Reason
	Checks []Check
}

// Check is a tracker that lowers the priority of an instance.
type Check struct {
	ID, Name, Effect string // for example "script chk", "chk" and "script chk is down (-2)"
	Bonus            bool   // its weight is positive, and it may be up on one node by design
}

// Holding is the state of a claim in the whole cluster, as far as this node knows it.
type Holding struct {
	Name, Holder        string
	Guarded             bool
	Forced              bool           // held by `solovip take`
	Advertiser          string         // the member or address that is known as the holder only from VRRP adverts
	AdvertsOnly         bool           // this node leaves the claim to a holder that may still run keepalived
	AdvertsLost         string         // the holder, if its adverts do not arrive
	LostIn, LostOn      string         // the first instance that misses those adverts, and its interface if it has one
	OtherName           string         // a sentence, set if another node holds these addresses under a different claim name
	Addresses, Services []string       // what the claim consists of; set only while the nodes differ in their Layout
	NoSpare             arbiter.Reason // why no other node would take the claim over; only the function Cluster reads it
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
