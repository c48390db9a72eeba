package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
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
		h.Report.Node = name
		others = append(others, h)
	}
	return status.AgreeOnFormat(n.cfg.Name, others)
}

// mismatch says whether the member runs a release that cannot talk to this one. Its own reports outweigh packets that may be forged.
func (v view) mismatch(p *peer) status.Mismatch {
	if v.takesPart(p) || v.now.Sub(p.release.at) > status.MismatchForMS*time.Millisecond {
		return status.NoMismatch
	}
	return p.release.mismatch
}

// runsOtherRelease returns an error if a node of such a release runs. It is not off then, whatever an operator says.
func runsOtherRelease(v view) error {
	for _, name := range v.n.peers.nodes {
		if m := v.mismatch(v.n.peers.by[name]); m != status.NoMismatch {
			p := m.Problem(name)
			return fmt.Errorf("%s is not off, and may hold an address: %s; on %[1]s: %[3]s", name, p.Text, p.Next)
		}
	}
	return nil
}

// migrating returns the problem that the witness's records cannot be migrated yet, which is why the witness does not count.
func migrating(v view) []health.Problem {
	w, _ := v.n.keeper.Witness(v.now)
	held, is := errors.AsType[*witness.FormerHolderError](w.Err)
	if !is {
		return nil
	}
	return []health.Problem{{
		Kind: health.Version, Level: health.Degraded, Member: held.Node, Next: status.UpgradeAll,
		Text: "it holds by records of format 1 at the witness, which are migrated when it has stopped",
	}}
}

// warmingUp says that this node could not take a claim over yet, because it has not watched the witness for long enough. Whoever restarts
// one host after the other has to wait for that.
func warmingUp(v view) []health.Problem {
	if v.n.keeper.Silent(v.now) || !v.now.Before(v.n.keeper.WatchedAt()) {
		return nil
	}
	for _, name := range v.n.peers.nodes {
		if p := v.n.peers.by[name]; v.takesPart(p) && slices.ContainsFunc(p.report.Claims, func(c arbiter.ClaimReport) bool { return c.Holds }) {
			return []health.Problem{{
				Kind: health.NoSpare, Level: health.Degraded, Next: watch,
				Text: "it could not take over yet, because it or the witness has just started",
			}}
		}
	}
	return nil
}
