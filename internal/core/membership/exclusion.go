package membership

// Exclusion says why the list of members forbids this member to hold any claim. In each case the other nodes could get permission
// without asking this one, so holding would risk a split brain.
type Exclusion uint8

// The exclusions.
const (
	Included     Exclusion = iota // nothing in the list keeps this member from holding
	WrongMode                     // it runs in another mode than the members have agreed on
	MissedReset                   // it is not on its list, and another member has another list of the same epoch
	Renamed                       // the list has its address under another name
	NotANode                      // the list lacks it, or has it as a witness
	WrongAddress                  // the list has another machine under its name
	FilesDiffer                   // no list is agreed on yet, and another member's file has another one
)

// Exclusion returns why this member may hold nothing.
func (a *Agreement) Exclusion() Exclusion {
	list := a.disk.Members
	listed, member := list.Member(a.self)
	configured, _ := a.file.Member(a.self)
	conflicting := a.conflict.member != ""
	agreed := list.Epoch > 0
	// A member that is still founding takes nothing. Its wrong file must not stop a cluster that is running.
	harmlessNewcomer := a.conflict.founding && !a.disk.Founding
	switch {
	case a.mode != list.Mode:
		return WrongMode
	case !member && conflicting && agreed: // members agree on one list for each epoch, so only a reset gives a second one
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

// Replaced reports whether the list has another machine under this member's name. A file without its address proves nothing.
func (a *Agreement) Replaced() bool {
	listed, member := a.disk.Members.Member(a.self)
	configured, _ := a.file.Member(a.self)
	return member && configured.Address.IsValid() && configured.Address != listed.Address
}

// Refusal is why this member refuses a request.
type Refusal uint8

// The refusals. The first four are about any request, and the others about a proposal for the next list.
const (
	NotRefused  Refusal = iota
	OtherMode           // this member runs in another mode than the members have agreed on
	OlderList           // the sender's epoch is lower
	NewerList           // it is higher
	OtherList           // it is the same, with other members
	Switching           // the next list is chosen already, and is being stored here
	NotInForce          // a vote under the previous list may still count
	Frozen              // see Agreement.FreezeUntil
	Outbid              // this member has promised to ignore proposals that are so low
	InvalidList         // the proposed list is no valid successor
)

// CheckSender returns why a sender with this list gets no vote. Majorities of different lists need not overlap, so both could hold.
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
