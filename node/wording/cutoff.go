package wording

import (
	"cmp"
	"slices"

	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/node/diagnose"
)

// This file words the advice for a node that is cut off: it wants a claim, but reaches nobody who could give it permission. Such a node
// cannot tell whether the others are down, or are serving behind a broken network. A forced takeover (`solovip take`) ends the outage in
// the first case, and causes a split brain in the second.

// CutOff is the evidence about other hosts that is available to a node which reaches nobody who could give it permission.
type CutOff struct {
	Silent     []string // the members that are unreachable
	AllSilent  bool     // Silent has all other members
	Station    string   // describes the host on the link that answers ARP for a VIP, if any does
	Advertiser string   // the sender of the VRRP adverts that arrive, if any do

	Stranger          string // a member that is running with a different mesh key, if there is one
	StrangerIsWitness bool
}

// rescue returns the advice for a node that is cut off. It suggests a forced takeover only if nothing shows that another member is running,
// because there could then be two holders.
func (c Claim) rescue(cut CutOff) string {
	switch {
	case cut.Station != "":
		return cut.Station + ". That is probably the rightful holder: restore the connection to " +
			cmp.Or(AllOf(cut.Silent), "the other members") +
			". If the network works, run `solovip member list` on the host that answers for the VIP, " +
			"to see whether this node is still a member. If the host that answers is not a member itself, remove the VIP from it"
	case cut.StrangerIsWitness: // the witness was reinstalled, and only nodes can run join
		return cut.Stranger + " is running with a different mesh key than this node: run `solovip join` here"
	case slices.Contains(cut.Silent, cut.Stranger):
		return cut.Stranger + " is running with a different mesh key than this node: run `solovip join` on one of the two nodes, " +
			"so that both have the same key"
	case c.Fenced != nil:
		return c.forcedTakeover(cut) + ". Without a forced takeover, this node waits for " + c.Fenced.WaitsFor
	}
	return c.forcedTakeover(cut) + ". Without a forced takeover, " + c.nextChange().Text
}

// forcedTakeover returns the advice to run `solovip take`, together with what the operator has to rule out first.
func (c Claim) forcedTakeover(cut CutOff) string {
	text := diagnose.IfOff(cut.Silent) + ": `solovip take " + shellword.Quote(c.Name) + "`"
	if c.Fenced != nil {
		text += ", which also clears the fencing"
	}
	if cut.Advertiser != "" { // adverts are no proof, because anybody on the link can forge them
		text = "adverts from " + cut.Advertiser + " are arriving. If that host is up, run `solovip member list` there, " +
			"and add this node again with `solovip member add` if the list does not include it. " +
			"If that host is powered off, the adverts are forged. In that case, and " + text
	}
	if cut.AllSilent && c.ThirdVoter == "" { // this node may have been removed, with nobody to tell it so
		text += ". If this node was off for a while and other members are up, " +
			"run `solovip member list` on one of them to see whether this node is still a member"
	}
	return text
}
