package arbiter

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/disk/format"
)

// Token is the fencing token of a claim: a number that grows with each change of holder. Zero is no token.
type Token uint64

// maxLeap is the most by which a received token counts above the highest known one. Each new holder adds one, so
// honest tokens stay far below that; a corrupted one must not use up the range of numbers.
const maxLeap = 1 << 32

// Bounded returns t, but at most maxLeap above known, which is the highest token known so far.
func (t Token) Bounded(known Token) Token {
	if t > known && t-known > maxLeap {
		return known + maxLeap
	}
	return t
}

// Path says how a piece of evidence arrived: directly from the member that it is about, or through another one.
type Path struct {
	Via string `json:"via,omitempty"` // empty: directly
}

// String returns "direct" or "via NAME".
func (p Path) String() string {
	if p.Via == "" {
		return "direct"
	}
	return "via " + p.Via
}

// The limits of a Report.
const (
	MaxClaims    = 1024
	MaxClaimName = 128 // bytes
)

// Report is what a member says about itself in the mesh. A report with a higher Incarnation, or the same one and a
// higher Seq, replaces an older report.
type Report struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"` // grows with each start of the daemon
	Seq         uint64 `json:"seq"`         // grows with each report
	Mode        Mode   `json:"mode"`
	Witness     bool   `json:"witness,omitempty"` // a mesh witness: it votes and holds nothing
	Leaving     bool   `json:"leaving,omitempty"` // it has released everything and is stopping
	// Left, with Leaving, says that the node stopped while the witness was silent. It promises every claim to the
	// others for good: after its return it takes nothing until the others know that it is back.
	Left bool `json:"left,omitempty"`
	// Parting is about the votes that the nodes of a pair leave at a clean stop.
	Parting Parting `json:"parting,omitzero"`
	// Wait is how long nobody else may take this node's claims after its last renewal, by its own timing.
	Wait time.Duration `json:"wait,omitempty"`
	// StartWait is the Wait with which the node starts, if its timing follows the witness; 0: it does not.
	StartWait time.Duration `json:"start_wait,omitempty"`
	// Store is the id of the etcd cluster that the node uses as witness, or the stamp of the newest record that it knows in its
	// bucket; 0: there is none.
	Store uint64 `json:"store,omitempty"`
	// Epoch and Members identify the list of members that the node uses: its epoch and its Digest.
	Epoch   uint64 `json:"epoch,omitempty"`
	Members string `json:"members,omitempty"`
	// Founding says that this is the first start of the node, and that it has not heard all members of the list yet.
	Founding bool `json:"founding,omitempty"`
	// Disk says why the member cannot store its state, so that it takes and promises nothing; empty: it can.
	Disk string `json:"disk,omitempty"`
	// Apart has the nodes that take part in another cluster, as far as this member knows: they may hold there.
	Apart []string `json:"apart,omitempty"`
	// Layout is a digest of which claim has which virtual addresses and guarded services.
	Layout string        `json:"layout,omitempty"`
	Claims []ClaimReport `json:"claims,omitempty"`
	// Format is the newest format that the member understands; 0: format 2, whose release does not say.
	Format format.Version `json:"format,omitempty"`
	// Runs says who last ran the guarded services, as far as the member has that on its disk.
	Runs succession.List `json:"runs,omitempty"`
	// Answering has the third parties that steadily answer the node on the links of its addresses. Silent has those that do not answer.
	Answering []netip.Addr `json:"answering,omitempty"`
	Silent    []netip.Addr `json:"silent,omitempty"`
	// Ranks is set by every node whose release reports Findings. The Findings here concern all the node's claims.
	Ranks    bool     `json:"ranks,omitempty"`
	Findings Findings `json:"findings,omitempty"`
	// Passing has the checks with a positive weight that pass on the node.
	Passing []string `json:"passing,omitempty"`

	// The fields below are for people. No permission depends on them; Needs can only postpone a failback.

	Version  string           `json:"version,omitempty"`  // of the program
	Clock    int64            `json:"clock,omitempty"`    // when the report was made, in milliseconds on the member's own clock
	Problems []health.Problem `json:"problems,omitempty"` // the worst ones of this member
	Alerted  Alert            `json:"alerted,omitzero"`   // what it has told people about the present incident
	// Blocked says why it could not take over from a holder that is lost now, although it is not barred; empty: it could, or does not say.
	Blocked     string     `json:"blocked,omitempty"`
	BlockedCode ReasonCode `json:"blocked_code,omitempty"`
	Rehearsal   Rehearsal  `json:"rehearsal,omitzero"`
	Spoilers    []Spoiler  `json:"spoilers,omitempty"`
	Needs       []string   `json:"needs,omitempty"`    // the members without which it would have to let go of what it holds
	MeshKey     string     `json:"mesh_key,omitempty"` // the fingerprint of the mesh keys that it uses. The mesh sets it
	// Tried has what it has found, as a backup, at the VIPs of other nodes.
	Tried []TriedVIP `json:"tried,omitempty"`
	// FailoverMS is how long it would need to take over from a holder that is lost now; 0: it could not, or does not say.
	FailoverMS int64 `json:"failover_ms,omitempty"`
}

// Findings has what would keep a node from serving, one to a line. A line has a code and its subjects, separated by tabs. It is a text,
// so that a ClaimReport can be compared.
type Findings string

// Alert is what a member has told people about an incident. The zero Alert is nothing.
type Alert struct {
	Told  health.Verdict `json:"told"`
	Count int            `json:"count"` // its number among the alerts about the incident
}

// ClaimReport is what a node says about one claim.
type ClaimReport struct {
	Claim    string `json:"claim"`
	State    string `json:"state"`            // MASTER, BACKUP, FAULT or INIT
	Holds    bool   `json:"holds"`            // addresses of the claim are on this node, or may be
	Guards   bool   `json:"guards,omitempty"` // a guarded service of the claim runs on this node, or may run
	Token    Token  `json:"token"`            // with which the claim is held, or else the highest known one
	Priority uint8  `json:"priority"`
	Address  string `json:"address,omitempty"` // breaks ties of priorities
	Barred   string `json:"barred,omitempty"`  // why the node would not take it; empty: it would
	// BarredCode classifies Barred. Reason returns both.
	BarredCode ReasonCode `json:"barred_code,omitempty"`
	// GuardLimit is the longest time that the guarded services take to stop on this node.
	GuardLimit time.Duration `json:"guard_limit,omitempty"`
	// Addresses are the addresses that the node holds with the claim, and the guarded services that may run,
	// separated by spaces. They are reported only while another node's Layout is different. "-": none.
	Addresses string `json:"addresses,omitempty"`
	// Role is that of the claim's services with roles, while the node has not promoted them.
	Role Role `json:"role,omitempty"`
	// Services says whether its guarded services run, on its holder. A precaution of another node ends if they fail.
	Services Condition `json:"services,omitempty"`
	// Stopping says that the node is releasing the claim, and that its guarded services are still within their time to stop. It is
	// set only in ModeVeto, and not for services that may overlap.
	Stopping bool `json:"stopping,omitempty"`
	// Lacks says that an address, route or rule of the claim is missing on the node, or would be if it took the claim.
	Lacks bool `json:"lacks,omitempty"`
	// Lowered says that a tracker lowers Priority.
	Lowered bool `json:"lowered,omitempty"`
	// Findings has what would keep the node from serving the claim, one to a line: a code and its subjects, separated by tabs.
	Findings Findings `json:"findings,omitempty"`
	// Checks has the names of the guards without a service, separated by spaces. A + before a name means passing, - down, ? neither.
	// "." says that it has none, although another node has. Empty: the report does not say.
	Checks string `json:"checks,omitempty"`
	// VIPs says in the same form how the VIPs of try_vip answered when the node last held the claim. A name is GUARD@ADDRESS:PORT.
	VIPs string `json:"vips,omitempty"`
	// NoPreempt says that the node does not ask a holder of lower priority for the claim.
	NoPreempt bool `json:"nopreempt,omitempty"`
	// LastResort says that Barred ends as soon as no other node has the claim or would take it.
	LastResort bool `json:"last_resort,omitempty"`
	// GoodStart is how long the guarded services take to become healthy on this node; 0: that is not known.
	GoodStart time.Duration `json:"good_start,omitempty"`
	// Always says that the claim has guarded services that run on every node. It is for people only.
	Always bool `json:"always,omitempty"`
	// Since is when the claim was taken, on the clock of Report.Clock; 0: it is not held. It is for people only.
	Since int64 `json:"since,omitempty"`
}

// Condition says whether the guarded services of a claim run on its holder.
type Condition string

// The conditions.
const (
	NotServing Condition = "" // the node does not hold the claim, has not started them yet, has none, or does not say
	Serving    Condition = "run"
	Failing    Condition = "fail"
)

// Role is the role of a service that runs on all nodes, and is promoted on one.
type Role string

// The roles. Treat one that is not listed as RoleUnknown.
const (
	RoleUnknown Role = ""
	RoleStandby Role = "standby" // shown not to be a primary; it may be stopped
	RolePrimary Role = "primary"
)

// Newer reports whether r replaces old.
func (r Report) Newer(old Report) bool {
	if r.Incarnation != old.Incarnation {
		return r.Incarnation > old.Incarnation
	}
	return r.Seq > old.Seq
}

// Same reports whether r and other have the same content, whatever their Seq.
func (r Report) Same(other Report) bool {
	return r.Node == other.Node && r.Incarnation == other.Incarnation && r.Mode == other.Mode && r.Witness == other.Witness &&
		r.Leaving == other.Leaving && r.Left == other.Left && r.Parting == other.Parting && r.Members == other.Members && r.Founding == other.Founding && r.Disk == other.Disk && r.Layout == other.Layout && r.Wait == other.Wait && r.StartWait == other.StartWait && SameClaims(r.Claims, other.Claims) && slices.Equal(r.Apart, other.Apart) &&
		r.Format == other.Format && r.Runs == other.Runs && r.Version == other.Version && r.Alerted == other.Alerted && slices.Equal(r.Problems, other.Problems) &&
		r.Ranks == other.Ranks && r.Findings == other.Findings && slices.Equal(r.Passing, other.Passing) &&
		slices.Equal(r.Answering, other.Answering) && slices.Equal(r.Silent, other.Silent)
}

// SameClaims reports whether two lists say the same. That is quick if they are one list.
func SameClaims(a, b []ClaimReport) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || slices.Equal(a, b))
}

// Sorted returns r with its claims sorted by name. Claim and Find need that.
func (r Report) Sorted() Report {
	byName := func(a, b ClaimReport) int { return cmp.Compare(a.Claim, b.Claim) }
	if !slices.IsSortedFunc(r.Claims, byName) {
		r.Claims = slices.SortedStableFunc(slices.Values(r.Claims), byName)
	}
	return r
}

// Claim returns what r says about the claim; false: nothing. r must be sorted.
func (r Report) Claim(name string) (ClaimReport, bool) {
	i, there := r.Find(name)
	if !there {
		return ClaimReport{}, false
	}
	return r.Claims[i], true
}

// Find returns the index of the claim in r.Claims; false: it is not there. r must be sorted.
func (r Report) Find(name string) (place int, there bool) {
	return slices.BinarySearchFunc(r.Claims, name, func(c ClaimReport, name string) int { return cmp.Compare(c.Claim, name) })
}

// RequestKind is the kind of a Request.
type RequestKind uint8

// The requests of the mesh.
const (
	RequestHolds    RequestKind = iota + 1 // do you hold this claim?
	RequestPromise                         // promise me not to take this claim, nor to promise it to another node
	RequestHandover                        // hand this claim over to me: my priority is higher
	RequestReleased                        // a notice: I have released this claim, in favour of For
	RequestMembers                         // which list of members do you use? With a Proposal: do you accept it as the next one?
	RequestRuns                            // who last ran the guarded services? Store what I know of that
	RequestCall                            // an operator's question or order, in Has. The daemon answers, not the node
)

// AboutRuns stands in place of a claim in RequestRuns and its answer. No claim can have this name.
const AboutRuns = "(who last ran)"

// Request is a question or notice from one member to another, mostly about one claim.
type Request struct {
	ID       uint64      `json:"id"` // grows with each request of From, also across restarts
	Kind     RequestKind `json:"kind"`
	From     string      `json:"from"`
	To       string      `json:"to"`
	Claim    string      `json:"claim"`
	Token    Token       `json:"token,omitempty"`
	Priority uint8       `json:"priority,omitempty"`
	// Bind, with RequestPromise, is how long the promise has to bind. The asker sets it, because it knows for how
	// long it will hold the claim.
	Bind time.Duration `json:"bind,omitempty"`
	// Has, with RequestPromise, has the addresses and guarded services that From has or would have with the claim,
	// separated by spaces. Claims of different names can have the same ones.
	Has string `json:"has,omitempty"`
	// Epoch and Members, with RequestPromise and with a Proposal, identify the list of members that From uses.
	Epoch    uint64    `json:"epoch,omitempty"`
	Members  string    `json:"members,omitempty"`
	Proposal *Proposal `json:"proposal,omitempty"`
	For      string    `json:"for,omitempty"` // with RequestReleased: who is to take the claim; empty: anyone
	// Ordered, with RequestReleased, says that an operator gives the claim to For. Nobody may take it back because of
	// a higher priority.
	Ordered bool `json:"ordered,omitempty"`
	// Unsettled, with RequestReleased, says that guarded services of a holder before From may still be stopping.
	Unsettled bool `json:"unsettled,omitempty"`
	// Restarted, with RequestReleased, says that the holding was one of a former run of From, which has not let go in order.
	Restarted bool `json:"restarted,omitempty"`
	// Runs, with RequestRuns, is as in a Report.
	Runs succession.List `json:"runs,omitempty"`
}

// Answer is the answer to a Request.
type Answer struct {
	ID    uint64 `json:"id"` // of the request
	From  string `json:"from"`
	To    string `json:"to"`
	Claim string `json:"claim"`
	Yes   bool   `json:"yes"` // it holds the claim; it promises; it will hand over
	// Bind, with RequestPromise, is how long the promise binds. The asker must not rely on it for longer. With Yes false
	// it is how long the answering member is still bound to another node.
	Bind time.Duration `json:"bind,omitempty"`
	// GuardLimit, with RequestPromise, is the longest time that guarded services of the claim take to stop on any
	// node that the answering member knows of.
	GuardLimit time.Duration `json:"guard_limit,omitempty"`
	// Members, with RequestMembers, is the list of members that the answering member uses.
	Members *Members `json:"members,omitempty"`
	// Proposal, with RequestMembers, is the proposal that the answering member has accepted so far.
	Proposal *Proposal `json:"proposal,omitempty"`
	// Runs, with RequestRuns, is as in a Report. Whole says that the answering member cannot have lost a part of it.
	Runs  succession.List `json:"runs,omitempty"`
	Whole bool            `json:"whole,omitempty"`
	// Takes, with RequestHolds, says that the answering node is about to take the claim.
	Takes bool `json:"takes,omitempty"`
	// Guards, with RequestHolds, says that a guarded service of the claim runs there, or may run.
	Guards bool   `json:"guards,omitempty"`
	Token  Token  `json:"token,omitempty"` // the highest token of the claim that the answering member knows
	Why    string `json:"why,omitempty"`   // the reason, if the answer is no
	// Reply, with RequestCall, is the result.
	Reply string `json:"reply,omitempty"`
}
