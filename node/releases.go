package node

import (
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

// This file deals with members that run a different release of solovip, as during a rolling upgrade. Some features have to wait until
// all members support them, and a member whose packets cannot be understood must not be mistaken for one that is switched off.

// otherRelease records that a packet from a member's address came from a release that cannot talk to this one.
type otherRelease struct {
	mismatch status.Mismatch
	at       time.Time
}

// Formats returns which versions of the message format the members understand, according to their last reports.
func Formats(n *Node) status.Formats {
	var others []status.Heard
	for _, name := range slices.Concat(n.peers.nodes, n.peers.witnesses) {
		h := status.Heard{Report: n.peers.by[name].report}
		h.Report.Node = name // it may never have reported
		others = append(others, h)
	}
	return status.AgreeOnFormat(n.cfg.Name, others)
}

// Lagging returns the comma-separated names of the members whose last report was in format 2 (format.Unnumbered), or "" if there are none.
// Such a release is too old, but is still heard. It ignores the record of who last ran a service, so a failover could serve stale data.
func Lagging(n *Node) string {
	names := slices.DeleteFunc(slices.Concat(n.peers.nodes, n.peers.witnesses), func(name string) bool {
		r := &n.peers.by[name].report
		return r.Incarnation == 0 || r.Format > format.Unnumbered // a member that has never reported is not known to lag
	})
	return strings.Join(names, ", ")
}

// mismatch says whether the member has recently sent packets of an incompatible release. A recent valid report overrules them, because
// such packets may be forged.
func (v view) mismatch(p *peer) status.Mismatch {
	if p.heard(v.now, v.n.keeper.Fresh()) || v.now.Sub(p.release.at) > status.MismatchForMS*time.Millisecond {
		return status.NoMismatch
	}
	return p.release.mismatch
}

// runsOtherRelease returns an error if a node with an incompatible release is running. Such a node looks unreachable but may hold a VIP,
// so an operator's statement that it is switched off has to be refused.
func (v view) runsOtherRelease() error {
	for _, name := range v.n.peers.nodes {
		if m := v.mismatch(v.n.peers.by[name]); m != status.NoMismatch {
			p := m.Problem(name)
			return wording.OtherReleaseNotOff(name, p.Text, p.Next).Err()
		}
	}
	return nil
}
