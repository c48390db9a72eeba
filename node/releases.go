package node

import (
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/core/wording"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/status"
)

// otherRelease is what the last packet from a member's address has shown, if it was of a release that cannot talk to this one.
type otherRelease struct {
	mismatch status.Mismatch
	at       time.Time
}

// Formats returns which formats the members understand, by their last reports.
func Formats(n *Node) status.Formats {
	var others []status.Heard
	for _, name := range slices.Concat(n.peers.nodes, n.peers.witnesses) {
		h := status.Heard{Report: n.peers.by[name].report}
		h.Report.Node = name // it may never have reported
		others = append(others, h)
	}
	return status.AgreeOnFormat(n.cfg.Name, others)
}

// Lagging returns the members that were last heard with a release of format 2, which knows neither guards before the address, nor roles,
// nor who last ran a service; empty: there is none.
func Lagging(n *Node) string {
	names := slices.DeleteFunc(slices.Concat(n.peers.nodes, n.peers.witnesses), func(name string) bool {
		r := &n.peers.by[name].report
		return r.Incarnation == 0 || r.Format > format.Unnumbered
	})
	return strings.Join(names, ", ")
}

// mismatch says whether the member runs a release that cannot talk to this one. Its own reports outweigh packets that may be forged.
func (v view) mismatch(p *peer) status.Mismatch {
	if p.heard(v.now, v.n.keeper.Fresh()) || v.now.Sub(p.release.at) > status.MismatchForMS*time.Millisecond {
		return status.NoMismatch
	}
	return p.release.mismatch
}

// runsOtherRelease returns an error if a node of such a release runs. It is not off then, whatever an operator says.
func (v view) runsOtherRelease() error {
	for _, name := range v.n.peers.nodes {
		if m := v.mismatch(v.n.peers.by[name]); m != status.NoMismatch {
			p := m.Problem(name)
			return wording.OtherReleaseNotOff(name, p.Text, p.Next).Err()
		}
	}
	return nil
}
