package text

import (
	"github.com/solovip/solovip/status"
)

// Fence returns the output of `solovip fence status`: the verdict and its reason, then each claim. For a claim it
// has the remaining permission, or what has to change if nobody holds it, and what would happen if the witness or
// the peers were lost now. width is the number of columns.
func Fence(s status.Snapshot, width int) string {
	p := newPage(width)
	p.verdict(s)
	for i, alike := range together(s.Claims, kindOfClaim) {
		c := alike[0]
		if i > 0 {
			p.gap()
		}
		p.line("", fenceClaim(s, c))
		if c.Fenced != nil {
			p.line("  FENCED:  ", fencedText(c.Fenced))
		}
		if !c.Served() && c.Needs != "" {
			p.line("  needs:   ", c.Needs)
		}
		p.ifLost(s, c)
		p.likewise(alike[1:])
	}
	p.gap()
	p.line("mode     ", s.Mode+": "+s.ModeInWords)
	p.witness(s)
	p.ledger(s)
	p.line("node     ", s.Node+doing(s))
	return p.out.String()
}

func fenceClaim(s status.Snapshot, c status.Claim) string {
	switch {
	case held(c):
		return c.Name + ": held by " + s.Node + ", this node; permission: " + permission(c)
	case releaser(s, c) != "":
		return beingReleased(s, c)
	case c.Holder != "":
		return c.Name + ": held by " + c.Holder + " (" + c.HolderBy + ")"
	}
	return c.Name + ": NO KNOWN HOLDER"
}
