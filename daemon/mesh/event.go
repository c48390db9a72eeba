package mesh

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// Event is what the mesh delivers: ReportSeen, Asked, Answered, MemberChanged, OtherCluster or OtherRelease.
//
//sumtype:decl
type Event interface{ event() }

// ReportSeen says that a newer report of a member has arrived. Each report is delivered at most once for each
// path. A relayed report that is older than the newest direct one is not delivered. A report is as old as its
// transit time and, if it was relayed, at most relayIntervals more. Its claims are shared with the mesh and
// must not be changed.
type ReportSeen struct {
	Report arbiter.Report
	Path   arbiter.Path
	Said   time.Time // boot clock: the report was made after this
}

// Asked says that a member has sent this one a request. It is delivered once for each request, by whichever
// path was first. Reply with Mesh.Answer.
type Asked struct {
	Request arbiter.Request
	Path    arbiter.Path
}

// Answered is an answer to a request of this run of this member. The same answer may be delivered once directly
// and once for each relay.
type Answered struct {
	Answer arbiter.Answer
	Path   arbiter.Path
}

// MemberChanged says that a peer has become alive or has died. A peer is alive if memberlist says so and the
// peer has not fallen silent. Until the first MemberChanged a peer is not alive.
type MemberChanged struct {
	Name  string
	Alive bool
}

// OtherCluster says that a member's address sends traffic with another key or another cluster name. Anybody on
// the link can forge such traffic. The event is delivered at most twice a second.
type OtherCluster struct {
	Name string // of the member
}

// OtherRelease says that a member's address sends traffic of a release that cannot talk to this one. It can be forged like that of
// OtherCluster, and is delivered as rarely.
type OtherRelease struct {
	Name  string // of the member
	Newer bool   // its release is newer than this one; else it is older
}

func (OtherRelease) event()  {}
func (ReportSeen) event()    {}
func (Asked) event()         {}
func (Answered) event()      {}
func (MemberChanged) event() {}
func (OtherCluster) event()  {}
