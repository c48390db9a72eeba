package wording

import (
	"cmp"
	"fmt"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/vrrp"
)

// This file words two answers that the status gives for each claim: why this node holds it or does not (Why), and what would have to happen
// for that to change (Needs). The decision itself, the verdict, comes from package arbiter. Nothing here affects it.
//
// A node is "barred" if it may not hold the claim for a reason of its own, such as standby mode. It is "fenced" if it was forced to give
// the claim up, and has to stay out until that is cleared. A failback is the claim's return to the node with the higher priority.

// Stage says how far this node has got in taking or releasing a claim.
type Stage uint8

// The stages.
const (
	Idle      Stage = iota
	Storing         // its token is being stored
	Holding         // its addresses are on, or are being added
	Leaving         // its addresses and services are being removed
	Releasing       // the witness has to confirm the release
)

// Claim is a snapshot of a claim's state on this node, with everything that is needed to explain it.
type Claim struct {
	Name       string
	Mode       arbiter.Mode
	Stage      Stage
	Guarded    bool
	State      vrrp.State    // the combined state of the claim's VRRP instances
	AllBackup  bool          // each of them is BACKUP
	MasterDown time.Duration // the longest master-down interval
	Wanted     bool          // this node would like to take it
	Verdict    arbiter.Verdict
	Barred     arbiter.Reason // why this node may not hold it, whatever the others say
	ThirdVoter string         // the name of the store that votes beside the nodes; empty: there is none

	Master    *Master    // nil if no adverts arrive
	Postponed *Postponed // nil unless this node wants a failback, but puts off asking for it
	Fenced    *Fenced    // nil unless this node is fenced
	CutOff    *CutOff    // set if this node lacks only permission, and reaches nobody who could give it

	Restraint  Phrase // why this node does not want a failback despite its higher priority, such as a recent failure
	Timed      bool   // the restraint ends by itself
	HandedOver bool   // an operator has chosen that holder
}

// Master is the sender of the adverts that a backup hears.
type Master struct {
	Name      string
	Priority  uint8
	NoPreempt bool // only nopreempt keeps this node from taking over
}

// Postponed is a failback that this node is fit for, but does not ask for yet. For example, it cannot reach the witness, and so would lose
// the VIP as soon as the present holder failed.
type Postponed struct{ Why Phrase }

// Fenced describes a node that has had to give the claim up, and may not take it again until WaitsFor has happened.
type Fenced struct{ WaitsFor string }

// Why says why this node holds the claim, or does not.
func (c Claim) Why() string {
	// If this node does not want the claim, the arbiter's verdict says only that. The operator needs to know why it does not. The verdict
	// Refuse means that the node should not hold the claim, and Handover that it should ask the holder for it.
	abstains := c.Verdict.Do == arbiter.Refuse && c.Barred.Code == ""
	switch {
	case abstains && !c.Restraint.IsZero():
		return c.Restraint.String()
	case abstains && c.Stage == Idle && !c.Wanted:
		return c.whyBackup()
	case c.Verdict.Do == arbiter.Handover && c.Postponed != nil:
		return c.nextChange().Text
	}
	return c.Verdict.Why
}

// whyBackup says why VRRP leaves this node a backup. The text has no times in it, so that the status can merge claims with the same reason.
func (c Claim) whyBackup() string {
	if c.Master == nil {
		return "this node is waiting for adverts until its master down timer expires"
	}
	why := fmt.Sprintf("%s is MASTER, and sends adverts with priority %d", c.Master.Name, c.Master.Priority)
	if c.Master.NoPreempt {
		return why + ". This node has the higher priority, but it has nopreempt"
	}
	return why
}

// Needs says what has to happen before the verdict changes, and which command does it.
func (c Claim) Needs() arbiter.Reason {
	if c.CutOff != nil {
		return arbiter.Because(arbiter.ReasonManual, c.rescue(*c.CutOff))
	}
	return c.nextChange()
}

// nextChange says what would change the verdict without a forced takeover.
func (c Claim) nextChange() arbiter.Reason {
	switch {
	case c.Stage != Idle:
		return arbiter.Because(arbiter.ReasonOther, c.endOfStage())
	case c.Fenced != nil: // a fenced node is also barred, but this case has a more specific remedy
		const format = "this node waits for %s. `solovip fence clear %s` clears the fencing at once"
		return arbiter.Because(arbiter.ReasonManual, fmt.Sprintf(format, c.Fenced.WaitsFor, shellword.Quote(c.Name)))
	case c.Barred.Code != "":
		why := c.Barred // the status chooses its remedy by the code and the subject
		why.Text = "this node does not take the VIP, because " + why.Text
		return why
	case c.Verdict.Do == arbiter.Refuse:
		return c.endOfRefusal()
	}
	return arbiter.Because(arbiter.ReasonOther, c.nextStepOfTake())
}

// endOfStage says what ends a stage other than Idle.
func (c Claim) endOfStage() string {
	switch {
	case c.Stage == Storing:
		return "this node has to store its fencing token, and then takes the VIP"
	// Guarded says that the claim has services that run only on its holder. A release does not stop those that run on every node.
	case c.Stage == Leaving && c.Guarded:
		return "the addresses have to be removed here, and the guarded services have to stop"
	case c.Stage == Leaving:
		return "the addresses have to be removed here"
	case c.Stage == Releasing:
		return "the witness has to confirm that this node has released the VIP"
	case c.Mode.Permits(): // modes lease and quorum
		return "this node releases the VIP if its permission expires, if another holder has a higher fencing token, " +
			"or on an operator's command"
	case c.Mode.ByEvidence(): // mode veto, in which only the answers of the peers and of the link prevent two holders
		return "this node releases the VIP if another holder has a higher fencing token or priority, or on an operator's command"
	}
	return "this node releases the VIP if an advert with a higher priority arrives, or on an operator's command"
}

// nextStepOfTake says what a node waits for that wants the claim, and is not refused.
func (c Claim) nextStepOfTake() string {
	// The verdict names the next step: get a lease or votes (Obtain), ask the holder v.Peer for the claim (Handover), ask the peers whether
	// they hold it (Consult), or have the unreachable v.Peer powered off (Shoot).
	switch v := c.Verdict; {
	case v.Do == arbiter.Obtain:
		return "the " + cmp.Or(c.ThirdVoter, "witness") + " or enough nodes have to give permission"
	case v.Do == arbiter.Handover && c.Postponed != nil:
		return "the failback is postponed: " + c.Postponed.Why.String()
	case v.Do == arbiter.Handover:
		return v.Peer + " has to hand the VIP over, which this node has requested"
	case v.Do == arbiter.Consult:
		return "the other nodes have to answer, or stay unreachable for long enough to be considered down"
	case v.Do == arbiter.Shoot:
		return "a fence agent has to verify that " + v.Peer + " is powered off, or that node has to become reachable again"
	}
	return "nothing: this node is taking the VIP"
}

// endOfRefusal says what would let a node take the claim that is neither fenced nor barred.
func (c Claim) endOfRefusal() arbiter.Reason {
	var text string
	switch {
	case !c.AllBackup:
		text = "all VRRP instances of the resource group have to be in state BACKUP, but the state is " + c.State.String()
	case c.Timed:
		text = "this node has to wait: " + c.Restraint.String()
	case !c.Restraint.IsZero() && !c.HandedOver: // after an operator's handover nothing is broken
		text = "this node has to be repaired: " + c.Restraint.String()
	// In a refusal, Peer is the current holder, if one is known.
	case c.Verdict.Peer != "":
		text = c.Verdict.Peer + " has to hand the VIP over, or stay unreachable until its permission expires"
	case c.Verdict.Manual: // the verdict names the command
		return c.Verdict.Reason()
	default:
		text = "the holder's adverts have to be missing for " + quote.Duration(c.MasterDown) + ", or the holder has to hand " +
			"over the VIP"
	}
	return arbiter.Because(arbiter.ReasonOther, text)
}
