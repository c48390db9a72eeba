package wording

import (
	"cmp"
	"slices"

	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/shellword"
)

// CutOff is what a node sees that reaches nobody who could give it permission.
type CutOff struct {
	Silent     []string // the members that it does not hear
	AllSilent  bool     // those are all others
	Station    string   // the host that answers ARP for a VIP, as the arbiter describes it; empty: none does
	Advertiser string   // the source of adverts that arrive; empty: none do

	Stranger          string // a member that runs with another mesh key; empty: none does
	StrangerIsWitness bool
}

// rescue says what an operator can do for a node that is cut off. It advises a forced takeover only if nothing proves that another
// member runs, because that would give two holders.
func (c Claim) rescue(cut CutOff) string {
	switch {
	case cut.Station != "":
		return cut.Station + ". That is probably the rightful holder: restore the connection to " +
			cmp.Or(AllOf(cut.Silent), "the other members") +
			". If the network works, `solovip member list` there shows whether this node is still a member" +
			". If that host is not a member, remove the VIP from it"
	case cut.StrangerIsWitness: // it was installed anew, and only nodes can join
		return cut.Stranger + " is running with a different mesh key than this node: run `solovip join` here"
	case slices.Contains(cut.Silent, cut.Stranger):
		return cut.Stranger + " is running with a different mesh key than this node: run `solovip join` on one of the two, " +
			"so that both have the same key"
	case c.Fenced != nil:
		return c.forcedTakeover(cut) + ". Otherwise this node waits for " + c.Fenced.WaitsFor
	}
	return c.forcedTakeover(cut) + ". Otherwise " + c.nextChange().Text
}

// forcedTakeover advises `solovip take`, with what to rule out first.
func (c Claim) forcedTakeover(cut CutOff) string {
	text := diagnose.IfOff(cut.Silent) + ": `solovip take " + shellword.Quote(c.Name) + "`"
	if c.Fenced != nil {
		text += ", which also clears the fencing"
	}
	if cut.Advertiser != "" { // adverts are no proof, because anybody on the link can forge them
		text = "adverts of " + cut.Advertiser + " arrive. If that host runs, see `solovip member list` there, " +
			"and add this node again with `solovip member add` if it is missing. Otherwise, " + text
	}
	if cut.AllSilent && c.ThirdVoter == "" { // nobody could have told this node that it was removed
		text += ". If other members run and this node was off for a while, `solovip member list` there shows whether it is still a member"
	}
	return text
}
