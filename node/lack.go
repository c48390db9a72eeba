package node

// Lacking says what this host lacks of a claim: an address, route or rule that is missing while the claim is held here, or that would be.
type Lacking struct {
	Claim string
	What  string // one of them; empty: the host can serve all
}

func (Lacking) event() {}

// noteLack handles a Lacking.
func (n *Node) noteLack(ev Lacking) {
	if c := n.claims[ev.Claim]; c != nil {
		c.lack = ev.What
	}
}

// LackOf returns the last Lacking that the node has got about a claim since that began.
func LackOf(n *Node, claim string) Lacking {
	is := Lacking{Claim: claim}
	if c := n.claims[claim]; c != nil {
		is.What = c.lack
	}
	return is
}

// lacks reports whether this host cannot serve all of the claim.
func (c *claim) lacks() bool { return c.lack != "" }
