package permission

import (
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/permission/membership"
)

// This file turns the codes of package membership into messages for operators. It makes no decisions.
//
// A Roll is one member's copy of the agreed list of the cluster's members, and each version of that list has a number, its epoch. "The
// file" is the cluster block of this node's configuration, which may differ from the agreed list. A node whose list or mode differs from
// the others' could get a majority that does not overlap with theirs, so it may neither hold VIPs nor vote.

// Bars returns why the list of members forbids this node to hold any VIP, or "" if it does not.
func (r *Roll) Bars() string { return r.bar.Text }

// exclusionReason returns why the list of members excludes this node, with the remedy, or the zero Reason if it does not.
func (r *Roll) exclusionReason() arbiter.Reason {
	mine, _ := r.Members()
	configured, _ := r.agreement.File().Member(r.name)
	address := configured.Address
	switch r.agreement.Exclusion() {
	case membership.Included:
	case membership.WrongMode:
		return arbiter.Because(arbiter.ReasonManual, modesDiffer(mine, r.mode))
	case membership.MissedReset:
		return arbiter.Because(arbiter.ReasonOther, r.missedResetText())
	case membership.Renamed:
		name := mine.At(address)
		text := fmt.Sprintf("the cluster knows this node under a different name (%s). To use that name, run `solovip join`. To "+
			"keep the current name, run `solovip member replace %[1]s %s %v` on another node", name, r.name, address)
		return arbiter.Reason{Code: arbiter.ReasonRenamed, Subject: name, Text: text}
	case membership.NotANode:
		text := fmt.Sprintf("this node is not a member of the cluster (%v). Run `solovip member add %s %v` on one of the cluster's "+
			"nodes, or stop solovip here. If all those nodes are permanently off, run `solovip member reset` here", mine, r.name, address)
		return arbiter.Reason{Code: arbiter.ReasonNotMember, Subject: address.String(), Text: text}
	case membership.WrongAddress:
		listed, _ := mine.Member(r.name)
		text := fmt.Sprintf("the cluster knows this node under a different address (%v). If that address is correct, put it into "+
			"the cluster block here and restart solovip. If that address is wrong, run `solovip member replace %s %s %v` on "+
			"another node. If the other node reports the same problem or is unreachable, stop solovip on all other members and "+
			"run `solovip member reset` here",
			listed.Address, r.name, r.name, address)
		return arbiter.Because(arbiter.ReasonManual, text)
	case membership.FilesDiffer:
		return arbiter.Because(arbiter.ReasonOther, fmt.Sprintf(
			"%s has a different list of members than this node (%v); "+
				"make the cluster blocks the same, and reload", r.agreement.Conflicting(), mine))
	}
	return arbiter.Reason{}
}

// missedResetText explains two different agreed lists with the same epoch, which only `solovip member reset` can cause.
func (r *Roll) missedResetText() string {
	mine, _ := r.Members()
	return fmt.Sprintf("%s has a different list of members than this node (%v), with the same version number. This happens only "+
		"when one of the two nodes has missed a `solovip member reset`. On the node that missed the reset, stop solovip, move "+
		"node.json out of the state directory, and start solovip again",
		r.agreement.Conflicting(), mine)
}

// Refuses returns why this member refuses its vote to the sender of q because their lists or modes differ, or "" if they are the same.
func (r *Roll) Refuses(q arbiter.Request) string {
	return r.refusalText(time.Time{}, r.agreement.CheckSender(q.Epoch, q.Members), q) // none of these refusals names a time
}

func (r *Roll) refusalText(now time.Time, refusal membership.Refusal, q arbiter.Request) string {
	mine, _ := r.Members()
	switch refusal {
	case membership.NotRefused:
	case membership.OtherMode:
		return "this member's configuration sets mode " + r.mode.String() + ", but the members have agreed on " + mine.Mode.String()
	case membership.OlderList:
		return fmt.Sprintf("the request is based on an outdated list of members; the current list is %v", mine)
	case membership.NewerList:
		return fmt.Sprintf("this member has not yet received version %d of the list of members", q.Epoch)
	case membership.OtherList:
		return fmt.Sprintf("this member uses a different list of members (%v): make the cluster blocks the same", mine)
	case membership.Switching:
		return "this member is about to use a newer list of members"
	case membership.NotInForce:
		left := r.agreement.ExpiryOfPrevious().Sub(now)
		return fmt.Sprintf("the list of members has just changed: try again in %v", quote.Duration(left))
	case membership.Frozen:
		return "the members cannot be changed yet, because a node may still hold a VIP " +
			"with the bucket's vote, or with a vote that the other node gave when it shut down"
	case membership.Outbid:
		return "another change of the members is in progress"
	case membership.InvalidList:
		return "the proposed list of members is invalid: it must have the next version number (epoch), and differ in only one member"
	}
	return ""
}

// Trouble returns what an operator should correct or know about the list of members, even if this member still takes part in the cluster.
// It returns "" if there is nothing.
func (r *Roll) Trouble() string {
	a := r.agreement
	mine, _ := r.Members()
	switch {
	// An edit of the file is rejected if it changes the mode or several members at once, or does not fit the agreed list.
	case a.Rejection().Code != membership.Followed:
		return "the change of members in the cluster block is not applied (" + rejectionText(a.Rejection()) + ")"
	// The file is stale if the members have changed and nobody has edited it since.
	case a.FileStale():
		return fmt.Sprintf("the cluster block here is ignored, because it differs from the list that the members have agreed on "+
			"(%v); correct the block or run `solovip join`, and then reload", mine)
	// Conflicting names a member that has a different list of the same epoch. Epoch 0 means that no list has been agreed on yet, so in that
	// case the two files merely differ.
	case a.Conflicting() != "" && mine.Epoch > 0:
		return r.missedResetText()
	case a.Conflicting() != "":
		return a.Conflicting() + " has a different list of members"
	case a.Delay().Code != membership.NoDelay:
		return "a change of the members is waiting " + delayReason(a.Delay()).Text
	}
	return ""
}

func rejectionText(r membership.Rejection) string {
	switch r.Code {
	case membership.Followed:
	case membership.ChangesMode:
		return fmt.Sprintf("the block sets mode %v, but the members have agreed on %v: %s, or stop all other members and then run "+
			"`solovip member reset` here", r.FileMode, r.Agreed, ModeBack(r.Agreed, r.FileMode))
	case membership.ChangesSeveral:
		return "the cluster block changes more than one member at once: change one member, reload, and wait until " +
			"`solovip member list` shows the change before you make the next one"
	case membership.Impossible:
		return fmt.Sprintf("%v: %v", r.Change, r.Err)
	}
	return ""
}

// delayReason says why a change of the members is delayed. The text continues a sentence that ends with "is waiting".
func delayReason(d membership.Delay) arbiter.Reason {
	switch d.Code {
	case membership.NoDelay:
	case membership.NoMajority:
		return arbiter.Because(arbiter.ReasonManual, "("+d.Change.String()+"): "+noMajorityText(d.List, d.Missing))
	case membership.AwaitsExpiry:
		return arbiter.Because(arbiter.ReasonOther, "until the permissions granted under the previous list of members have expired")
	case membership.AwaitsFormerNode:
		text := fmt.Sprintf("until a node from the previous list of members uses the current list (%v). Start one of these nodes "+
			"(%s) at its listed address. If none of them starts, stop solovip on all other members and run "+
			"`solovip member reset` here",
			d.List, strings.Join(d.List.Former, ", "))
		return arbiter.Because(arbiter.ReasonManual, text)
	}
	return arbiter.Reason{}
}

func noMajorityText(list arbiter.Members, missing []membership.MissingVoter) string {
	names := make([]string, len(missing))
	for i, m := range missing {
		names[i] = m.Name
		if m.Relay != "" {
			names[i] += " (reachable only through " + m.Relay + ")"
		}
	}
	return fmt.Sprintf("after this change no node could hold a VIP, because too few of the %d members could vote. These members "+
		"are unreachable, have just started, or cannot store their state: %s. Start the missing members first. If one is "+
		"permanently gone, use `solovip member replace` to put the new member in its place", len(list.List), strings.Join(names, ", "))
}

// modesDiffer explains why a node holds nothing while its configuration sets a different mode than the agreed one. The other nodes may hold
// by the agreed mode, and permissions of different modes do not exclude each other.
func modesDiffer(agreed arbiter.Members, file arbiter.Mode) string {
	return fmt.Sprintf("the members have agreed on mode %v (member list version %d), but this node's configuration sets %v: %s and "+
		"restart solovip, or stop all other members and then run `solovip member reset` here",
		agreed.Mode, agreed.Epoch, file, ModeBack(agreed.Mode, file))
}

// ModeBack tells an operator how to edit a configuration so that it sets the agreed mode again. file is the mode that it sets now.
func ModeBack(agreed, file arbiter.Mode) string {
	switch {
	case file == arbiter.ModeVRRP && agreed == arbiter.ModeLease:
		return "put the cluster and witness blocks back"
	case file == arbiter.ModeVRRP:
		return "put the cluster block back"
	case file == arbiter.ModeVeto && agreed == arbiter.ModeQuorum:
		return "add `mode quorum` to the cluster block"
	case agreed == arbiter.ModeLease:
		return "put the witness block back"
	}
	return "remove the witness block"
}
