package arbiter

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// Tri is a truth value of evidence. The zero Tri is Unknown.
type Tri uint8

// The values of a Tri.
const (
	Unknown Tri = iota
	No
	Yes
)

// Want says why a node would like to have a claim.
type Want uint8

// The reasons, from the weakest to the strongest.
const (
	WantNone    Want = iota
	WantPreempt      // a live holder has a lower priority
	WantVacant       // the adverts have stopped, or there were none
	WantOffered      // the holder says that it has let go, or its lease has expired
)

// LeaseState is the state of a claim's lease at the etcd witness, from this node's point of view.
type LeaseState uint8

// The states of a lease. The zero LeaseState permits nothing.
const (
	LeaseSilent  LeaseState = iota // no recent answer: nothing is known
	LeaseWaiting                   // another node holds the claim, or may hold it
	LeaseFree                      // the claim may be taken now
	LeaseMine                      // the claim is leased to this node
)

// Lease is the evidence from the witness.
type Lease struct {
	State  LeaseState
	Free   time.Time // LeaseWaiting: when the claim may be taken if nothing changes
	Holder string    // LeaseWaiting: who holds the claim
	Token  Token     // of the holder
	Theirs Token     // the same, if another node holds the claim and has not released it
}

// By says what gives a node its permission.
type By uint8

// The sources of a permission. The zero By is none.
const (
	ByNothing  By = iota
	ByLease       // the witness has leased the claim to the node
	ByPromises    // enough other members have promised the claim to the node
	ByWord        // an operator says that the members that are not heard are off
	ByBucket      // the node has written to the bucket, which is the third voter of its pair
)

// Bond says to which node a claim was promised. The zero Bond is no promise.
type Bond struct {
	Node      string
	Forgotten bool // a previous run may have made a promise, to an unknown node
}

// Peer is what is known about another node with regard to one claim.
type Peer struct {
	Name     string
	Alive    Tri           // whether any path reaches it
	Holds    Tri           // by its own recent report or answer
	Takes    bool          // it has just said that it is about to take the claim. ModeVeto only
	Stopping bool          // it has just said that its guarded services are still stopping. ModeVeto only
	Path     Path          // of that report or answer
	Age      time.Duration // of that report or answer
	Token    Token
	Priority uint8
	Address  string
}

// Input is all evidence about one claim at one instant.
type Input struct {
	Now        time.Time
	Mode       Mode
	Holding    bool       // the claim's addresses are on this node
	Want       Want       // ignored while holding
	Barred     string     // why this node may not hold the claim, whatever the others say; empty: it may
	BarredCode ReasonCode // classifies Barred
	Token      Token      // with which the claim is held, if it is
	Priority   uint8
	Address    string
	Until      time.Time // end of this node's permission to hold the claim; zero: it never had any
	By         By        // what gives that permission
	Lease      Lease     // ModeLease only
	Bound      Bond      // to whom this node has promised the claim
	Peers      []Peer    // the other nodes, sorted by name
	// Vouched says that, by an operator's word, every member that is not heard is off.
	Vouched bool
	// Dared says that an advert of a higher priority than this node's was heard just now. ModeVeto only.
	Dared     bool
	Isolation Isolation // ModeVeto only
	// Reference says whether the reference address answers, which an isolated node must reach; Yes if none is
	// configured. ModeVeto only.
	Reference Tri
	// Off says whether fence agents have verified that all unreachable peers are switched off; No: they have failed.
	// IsolationFence only.
	Off Tri
	// Advertised says that a master's adverts are arriving. IsolationFence only.
	Advertised bool
	// Unheard says that this node has nopreempt and has heard no advert since it began to listen: adverts may only be
	// late. ModeVRRP only.
	Unheard bool
	// ARP says whether another station answers ARP for the claim's addresses; Unknown: this node is still waiting for
	// answers. ModeVeto, ModeVRRP while Unheard, and ModeLease and ModeQuorum with Outside: otherwise permission decides.
	ARP     Tri
	ARPFrom string // ARP Yes: the station and the address, in words
	// Outside names a member that takes no part in this cluster. It may be a holder that relies on another witness or on other
	// promises. ARP then says whether it has addresses of the claim. Empty: there is none. ModeLease and ModeQuorum only.
	Outside string
	// Unmet names a member that this node has not heard since its start, while it knows of no holding since then. Unclaimed then says
	// whether no other host answers for the addresses. Empty: there is none. ModeLease and ModeQuorum only.
	Unmet     string
	Unclaimed Tri
}

// Do is what a Verdict tells the node to do.
type Do uint8

// The verdicts. The zero Do holds nothing.
const (
	Refuse   Do = iota // do not hold the claim: let go, or do not take it
	Consult            // not yet: ask the peers that have not answered
	Obtain             // not yet: get the lease or the promises first
	Handover           // not yet: ask Verdict.Peer for a handover
	Shoot              // not yet: have an agent switch Verdict.Peer off
	Hold               // hold the claim until Verdict.Until
)

// Verdict is the decision about one claim.
type Verdict struct {
	Do     Do
	Until  time.Time  // Hold: end of the permission; zero: none is needed
	Peer   string     // Handover: whom to ask; Shoot: whom to switch off; Refuse: the holder, if one is known
	Code   ReasonCode // from Explain: what blocks the node; empty with Hold
	Why    string     // the rule and the evidence, in words
	Manual bool       // Refuse: Why names a command for an operator
}

// Reason returns Why with its code.
func (v Verdict) Reason() Reason {
	if v.Manual {
		return Because(ReasonManual, v.Why)
	}
	return Because(cmp.Or(v.Code, ReasonOther), v.Why)
}

// askingARP is the reason of a verdict that waits for the link's answer.
const askingARP = "waiting for ARP answers, to see whether another host is using the VIP"

// Decide is Explain without the Code. Programs compare its result with verdicts that have none.
func Decide(in Input) Verdict {
	v := Explain(in)
	v.Code = ""
	return v
}

// Explain returns whether the node may hold the claim, and what blocks it. The result depends only on in.
func Explain(in Input) Verdict {
	if in.Barred != "" {
		return Verdict{Code: cmp.Or(in.BarredCode, ReasonOther), Why: in.Barred}
	}
	switch in.Mode {
	case ModeNone:
		return Verdict{Code: ReasonOther, Why: "the mode is not known yet"}
	case ModeVRRP:
		switch {
		case in.Holding:
		case in.Want == WantNone:
			return Verdict{Code: ReasonHeld, Why: "another node is MASTER, or this node is still waiting for adverts from a MASTER"}
		case in.Unheard && in.ARP == Yes:
			return Verdict{Code: ReasonStation, Why: in.ARPFrom + ": that host may be a master whose adverts have not arrived yet, " +
				"so this node, which has nopreempt, does not take the VIP"}
		case in.Unheard && in.ARP == Unknown:
			return Verdict{Do: Consult, Code: ReasonUnanswered, Why: askingARP}
		}
		return Verdict{Do: Hold, Why: "plain VRRP: no permission is needed"}
	case ModeVeto:
		return decideVeto(in)
	case ModeQuorum, ModeLease:
		return decidePermission(in)
	}
	return Verdict{Code: ReasonOther, Why: fmt.Sprintf("%v is not a valid mode", in.Mode)}
}

// decideVeto decides without permission, but takes nothing while any path shows a live holder.
func decideVeto(in Input) Verdict {
	if in.Holding {
		if p, ok := outranked(in); ok {
			return Verdict{Code: ReasonHeld, Why: fmt.Sprintf("%s holds the VIP too and wins by fencing token, "+
				"priority or address, so this node releases the VIP. %[1]s has %[2]s", p.Name, p.rank())}
		}
		if in.Dared && in.ARP == Yes {
			return Verdict{Code: ReasonStation, Why: "adverts with a higher priority are arriving, and " + in.ARPFrom}
		}
		return Verdict{Do: Hold, Why: "no live holder outranks this node"}
	}
	if in.Want == WantNone {
		return Verdict{Code: ReasonHeld, Why: "another node is MASTER, or this node is still waiting for adverts from a MASTER"}
	}
	if p, ok := holder(in); ok {
		if in.Want == WantPreempt && in.Priority > p.Priority {
			return Verdict{Do: Handover, Peer: p.Name, Code: ReasonHeld, Why: fmt.Sprintf("%s holds the VIP with the lower priority %d",
				p.Name, p.Priority)}
		}
		return Verdict{Peer: p.Name, Code: ReasonHeld, Why: fmt.Sprintf("%s is alive and holds the VIP (%s)", p.Name, p.source())}
	}
	var silent, gone []string
	for _, p := range in.Peers {
		switch {
		case p.Takes && p.Outranks(p.Token, in.Priority, in.Address):
			return Verdict{Peer: p.Name, Code: ReasonHeld, Why: p.Name + " is about to take the VIP too, and has precedence"}
		case p.Stopping:
			return Verdict{Peer: p.Name, Code: ReasonHeld, Why: p.Name + " is still stopping its guarded services"}
		case p.Holds == No:
		case p.Alive == No:
			gone = append(gone, p.Name)
		default:
			silent = append(silent, p.Name)
		}
	}
	switch {
	case len(silent) > 0:
		return Verdict{Do: Consult, Code: ReasonUnanswered, Why: "no answer yet from " + strings.Join(silent, ", ")}
	}
	if len(gone) > 0 && in.Vouched && in.ARP != Yes {
		return Verdict{Do: Hold, Why: ByWord.String()}
	}
	if v, ok := decideShot(in, gone); !ok {
		return v
	}
	switch {
	case in.ARP == Yes:
		return Verdict{Code: ReasonStation, Why: in.ARPFrom + ": the VIP is in use, either by another device or by a peer that is " +
			"unreachable in the mesh"}
	case len(gone) > 0 && in.Want == WantPreempt:
		return Verdict{Code: ReasonIsolated, Why: "adverts from a master are arriving, " +
			"but the mesh has no connection to " + strings.Join(gone, ", ")}
	case len(gone) > 0 && in.Isolation == IsolationHold:
		return Verdict{Code: ReasonIsolated, Why: "this node cannot reach " + strings.Join(gone, ", ") + ", and does not take over " +
			"because on_isolation is set to hold"}
	case len(gone) > 0 && in.Reference == No:
		return Verdict{Code: ReasonReference, Why: "this node cannot reach " + strings.Join(gone, ", ") +
			" or the reference address in the fencing block, " +
			"so this node itself is cut off"}
	case len(gone) > 0 && in.Reference == Unknown:
		return Verdict{Do: Consult, Code: ReasonReference, Why: "no answer yet from the reference address in the fencing block"}
	case in.ARP == Unknown && in.Want != WantOffered:
		// For an offered claim there is no need to wait: the previous holder says that its addresses are off.
		return Verdict{Do: Consult, Code: ReasonUnanswered, Why: askingARP}
	case len(gone) > 0:
		return Verdict{Do: Hold, Why: isolated(in, gone)}
	}
	return Verdict{Do: Hold, Why: "no peer holds the VIP"}
}

// decidePermission allows to hold a claim only with the lease or with promises.
func decidePermission(in Input) Verdict {
	permitted := in.Until.After(in.Now)
	if in.Holding {
		if p, ok := outranked(in); ok && p.Token > in.Token {
			return Verdict{Code: ReasonHeld, Why: fmt.Sprintf("%s holds the VIP with the higher fencing token %d (%s)", p.Name, p.Token,
				p.source())}
		} else if ok && p.Token == in.Token && in.By == ByWord {
			// Each permission has its own token, but an operator's word is given without asking the others.
			return Verdict{
				Code: ReasonHeld,
				Why:  fmt.Sprintf("%s holds the VIP too, and this node has it only by a forced takeover (%s)", p.Name, p.source()),
			}
		}
		if in.Mode == ModeLease && in.Lease.Theirs > in.Token {
			return Verdict{Code: ReasonHeld, Why: fmt.Sprintf("the witness shows that %s has taken the VIP with the higher fencing "+
				"token %d", in.Lease.Holder, in.Lease.Theirs)}
		}
		if !permitted {
			return Verdict{Code: ReasonPermission, Why: "the permission has expired"}
		}
		if in.Outside != "" && in.ARP == Yes && in.By != ByWord {
			return Verdict{Code: ReasonManual, Why: in.outside(), Manual: true}
		}
		return Verdict{Do: Hold, Until: in.Until, Why: in.By.String()}
	}
	p, held := holder(in)
	switch {
	case in.Want == WantNone:
		return Verdict{Code: ReasonHeld, Why: "another node is MASTER, or this node is still waiting for adverts from a MASTER"}
	case held && in.Want == WantPreempt && in.Priority > p.Priority:
		// This also goes for a node that holds the claim by this node's promise: when it lets go, the promise ends.
		return Verdict{Do: Handover, Peer: p.Name, Code: ReasonHeld, Why: fmt.Sprintf("%s holds the VIP with the lower priority %d",
			p.Name, p.Priority)}
	case in.Bound != Bond{} && (!in.Vouched || in.hears(in.Bound.Node)): // an operator's word says nothing about a node that is heard
		return Verdict{Peer: in.Bound.Node, Code: ReasonHeld, Why: in.Bound.String()}
	case held:
		return Verdict{Peer: p.Name, Code: ReasonHeld, Why: fmt.Sprintf("%s is alive and holds the VIP (%s)", p.Name, p.source())}
	case in.Outside == "", in.Vouched:
	case in.ARP == Yes:
		return Verdict{Code: ReasonManual, Why: in.outside(), Manual: true}
	case in.ARP == Unknown:
		return Verdict{
			Do: Consult, Code: ReasonUnanswered,
			Why: "waiting for ARP answers for the VIP, because " +
				in.Outside + " may be using the VIP: it is listed as a member, but has not joined this cluster",
		}
	}
	switch wary := in.Unmet != "" && !in.Vouched; {
	case !permitted && in.Mode == ModeLease && in.Lease.State == LeaseWaiting && in.Want != WantOffered:
		return Verdict{Peer: in.Lease.Holder, Code: ReasonHeld, Why: waiting(in)}
	case wary && in.Unclaimed == No:
		return Verdict{Manual: true, Code: ReasonManual, Why: fmt.Sprintf("%s, and %s has been unreachable since this node "+
			"started: restore the connection to %[2]s; if the host that answers for the VIP is not a member, "+
			"remove the VIP from that host", in.ARPFrom, in.Unmet)}
	case wary && in.Unclaimed == Unknown && permitted:
		v := Verdict{Do: Consult, Code: ReasonUnanswered, Why: "waiting for ARP answers for the VIP, because " +
			in.Unmet + " has been unreachable since this node started"}
		if in.By != ByLease {
			v.Do = Obtain // otherwise the promises would be given back
		}
		return v
	case permitted:
		return Verdict{Do: Hold, Until: in.Until, Why: in.By.String()}
	case in.Mode == ModeLease && in.Lease.State == LeaseSilent:
		return Verdict{Do: Obtain, Code: ReasonPermission, Why: "the witness does not answer, so this node asks all other nodes for their votes"}
	}
	return Verdict{Do: Obtain, Code: ReasonPermission, Why: "asking for permission"}
}

// outside says why a member that takes no part in this cluster seems to hold the claim.
func (in Input) outside() string {
	return fmt.Sprintf("%s. That host is %s, which is listed as a member but has not joined this cluster, "+
		"and may hold the VIP for a different cluster. To keep %[2]s as a member, run `solovip join` on it. To retire it instead, "+
		"power it off permanently, then run `solovip member remove %[2]s`", in.ARPFrom, in.Outside)
}

// hears reports whether the node has said lately whether it holds the claim.
func (in Input) hears(name string) bool {
	return slices.ContainsFunc(in.Peers, func(p Peer) bool { return p.Name == name && p.Holds != Unknown })
}

func waiting(in Input) string {
	free := quote.Duration(in.Lease.Free.Sub(in.Now))
	if in.Lease.Holder == "" {
		return fmt.Sprintf("this node waits another %v, because it has not watched the witness for long enough to rule out another "+
			"node's lease", free)
	}
	return fmt.Sprintf("%s has the lease, which expires in %v unless it is renewed", in.Lease.Holder, free)
}

// holder returns the live peer that says that it holds the claim; if several do, the one that outranks the others.
func holder(in Input) (Peer, bool) {
	var best Peer
	found := false
	for _, p := range in.Peers {
		if p.Holds == Yes && (!found || p.Outranks(best.Token, best.Priority, best.Address)) {
			best, found = p, true
		}
	}
	return best, found
}

// outranked returns the live peer that also holds the claim; true: it outranks this node.
func outranked(in Input) (Peer, bool) {
	p, ok := holder(in)
	return p, ok && p.Outranks(in.Token, in.Priority, in.Address)
}

// Outranks reports whether p comes before a node with the given token, priority and address. The higher token wins,
// then VRRP's rule applies (RFC 9568 section 6.4.3).
func (p Peer) Outranks(token Token, priority uint8, address string) bool {
	if p.Token != token {
		return p.Token > token
	}
	if p.Priority != priority {
		return p.Priority > priority
	}
	return compareAddresses(p.Address, address) > 0
}

func (p Peer) rank() string {
	return fmt.Sprintf("token %d, priority %d (%s)", p.Token, p.Priority, p.source())
}

func (p Peer) source() string {
	return fmt.Sprintf("reported over the mesh, %v, %v ago", p.Path, quote.Duration(p.Age))
}

// String returns "unknown", "no" or "yes".
func (t Tri) String() string {
	switch t {
	case Unknown:
		return "unknown"
	case No:
		return "no"
	case Yes:
		return "yes"
	}
	return fmt.Sprintf("Tri(%d)", uint8(t))
}

// String returns the name in lower case.
func (d Do) String() string {
	names := [...]string{"refuse", "consult", "obtain", "handover", "shoot", "hold"}
	if int(d) < len(names) {
		return names[d]
	}
	return fmt.Sprintf("Do(%d)", uint8(d))
}

// String returns the name in lower case.
func (w Want) String() string {
	names := [...]string{"none", "preempt", "vacant", "offered"}
	if int(w) < len(names) {
		return names[w]
	}
	return fmt.Sprintf("Want(%d)", uint8(w))
}

// String returns the source as the status shows it.
func (b By) String() string {
	names := [...]string{"not permitted", "leased by the witness", "by the votes of the other nodes", "forced by `solovip take`", "by the vote of the bucket"}
	if int(b) < len(names) {
		return names[b]
	}
	return fmt.Sprintf("By(%d)", uint8(b))
}

// String returns the promise as the status shows it.
func (b Bond) String() string {
	switch {
	case b.Node != "":
		return "this node has voted for " + b.Node
	case b.Forgotten:
		return "this node has just started, and may have voted for another node before the restart"
	}
	return "this node has not voted for any node"
}

// String returns the name in lower case.
func (s LeaseState) String() string {
	names := [...]string{"silent", "waiting", "free", "mine"}
	if int(s) < len(names) {
		return names[s]
	}
	return fmt.Sprintf("LeaseState(%d)", uint8(s))
}

// compareAddresses compares two addresses as numbers, as VRRP does to break ties (RFC 9568 section 6.4.3). Text that
// is no address comes first.
func compareAddresses(a, b string) int {
	x, _ := netip.ParseAddr(a)
	y, _ := netip.ParseAddr(b)
	return x.Compare(y)
}
