package membership

// This file says what a disagreement about the cluster's list of members forbids. A member may be excluded from holding any claim, or may
// have to refuse another member's request for a vote. The members agree on one list at a time, and each version has a number, its epoch.
// "The file" is a member's configuration, whose list may differ from the agreed one.

// Exclusion says why the list of members forbids this member to hold any claim. In each case the other nodes could get permission
// without asking this one, so holding would risk a split brain.
type Exclusion uint8

// The exclusions.
const (
	Included     Exclusion = iota // nothing in the list keeps this member from holding
	WrongMode                     // this member runs in a different mode than the agreed one
	MissedReset                   // the list stored here lacks this member, and a peer has a different list of the same epoch
	Renamed                       // the list has this member's address under a different name
	NotANode                      // the list lacks this member, or has it as a witness
	WrongAddress                  // the list has a different address under this member's name
	FilesDiffer                   // no list is agreed on yet, and another member's file has a different one
)

// Exclusion returns why this member may not hold any claim, or Included if it may.
func (a *Agreement) Exclusion() Exclusion {
	list := a.disk.Members
	listed, member := list.Member(a.self)
	configured, _ := a.file.Member(a.self)
	// A conflict is another member that uses a different list of the same epoch. Epoch 0 is a list that comes straight from a file.
	conflicting := a.conflict.member != ""
	agreed := list.Epoch > 0
	// A newly installed member is "founding": it takes nothing until all others have confirmed its list. So a mistake in a newcomer's file
	// is harmless, and must not stop a cluster that is running. But if this member is still founding too, nothing shows which of the two
	// files is right.
	harmlessNewcomer := a.conflict.founding && !a.disk.Founding
	switch {
	case a.mode != list.Mode:
		return WrongMode
	// The members agree on only one list for each epoch. A second list can only come from `solovip member reset`, with which an operator
	// imposes a list without asking the other members.
	case !member && conflicting && agreed:
		return MissedReset
	case !member && list.At(configured.Address) != "":
		return Renamed
	case !member || listed.Witness:
		return NotANode
	case a.Replaced():
		return WrongAddress
	case conflicting && !agreed && !harmlessNewcomer:
		return FilesDiffer
	}
	return Included
}

// Replaced reports whether the list has a different machine under this member's name. It returns false if the file gives no address for
// this member, since there is then nothing to compare.
func (a *Agreement) Replaced() bool {
	listed, member := a.disk.Members.Member(a.self)
	configured, _ := a.file.Member(a.self)
	return member && configured.Address.IsValid() && configured.Address != listed.Address
}

// Refusal is why this member refuses a request.
type Refusal uint8

// The refusals. Those up to OtherList apply to any request, and the others only to a proposal for the next list.
const (
	NotRefused  Refusal = iota
	OtherMode           // this member runs in another mode than the members have agreed on
	OlderList           // the sender's epoch is lower
	NewerList           // the sender's epoch is higher
	OtherList           // the epoch is the same, but the members differ
	Switching           // the next list is chosen already, and is being stored here
	NotInForce          // the last change is too recent: votes that this member gave under the previous list may not have expired
	Frozen              // a node may be holding by a bucket's or a stopped peer's vote, unknown to the next list; see FreezeUntil
	Outbid              // this member has already answered a Paxos proposal with a higher number
	InvalidList         // the proposed list is no valid successor
)

// CheckSender returns why a sender that uses the given list must not get a vote, or NotRefused. Majorities of different lists need not
// overlap, so two nodes could each get one, and both would hold.
func (a *Agreement) CheckSender(epoch uint64, digest string) Refusal {
	switch {
	case a.mode != a.disk.Members.Mode:
		return OtherMode
	case a.Uses(epoch, digest):
		return NotRefused
	case epoch < a.disk.Members.Epoch:
		return OlderList
	case epoch > a.disk.Members.Epoch:
		return NewerList
	}
	return OtherList
}
