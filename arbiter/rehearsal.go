package arbiter

// Check is something that a takeover needs, and that a node tests while nothing is wrong.
type Check string

// The checks.
const (
	CheckVoters Check = "voters" // they answer in the time that a take allows
	CheckDisk   Check = "disk"   // the state can be written
	CheckGate   Check = "gate"   // the kernel accepts a deadline
	CheckLink   Check = "link"   // a third party answers on the links of the addresses
	CheckUnits  Check = "units"  // the guarded units exist, and are not masked
)

// Rehearsal is the result of a node's checks. The zero Rehearsal is that of a node that makes none.
type Rehearsal struct {
	At        int64   `json:"at,omitempty"`        // when the oldest check that has passed was made, on the clock of Report.Clock
	Failed    string  `json:"failed,omitempty"`    // why a takeover would not serve clients; empty: no check has failed
	Unchecked []Check `json:"unchecked,omitempty"` // those that cannot be made here, or have no result yet
	LagMS     int64   `json:"lag_ms,omitempty"`    // what the slow answers of its voters would add to a takeover
}

// AboutRehearsal stands in place of a claim in a RequestHolds that only measures how long the answer takes.
const AboutRehearsal = "(rehearsal)"
