package readiness

// Level says how well a node would serve. A node has the lowest level of its findings.
type Level uint8

// The levels, the worst first.
const (
	// Broken serves nobody. It ranks below all other nodes, also below one whose check fails.
	Broken Level = iota
	// Impaired may serve a part. It ranks below the others while any node would serve in full.
	Impaired
	// Unproven has failed before, and only holding can show that it is repaired. It ranks like Impaired, but may preempt.
	Unproven
	// Weak is not counted on, but only its priority decides its rank. That keeps the meaning of weights.
	Weak
	// Doubtful may be as intended. It is counted on for a failover, but not for a planned stop.
	Doubtful
	// Ready has no finding.
	Ready
)

// Code is a kind of finding. Codes are sent to other members, so a code keeps its meaning.
type Code string

// The codes. Their rows in [Table] show the subjects.
const (
	DeadLink       Code = "dead-link"
	DeafLink       Code = "deaf-link"
	UnitMasked     Code = "unit-masked"
	UnitNotLoaded  Code = "unit-not-loaded"
	ServiceFails   Code = "service-fails"
	ServiceUnknown Code = "service-unknown"
	RoleWarns      Code = "role-warns"
	MissingPart    Code = "missing-part"
	MissingVIP     Code = "missing-vip"
	RehearsalFails Code = "rehearsal-fails"
	RehearsalStale Code = "rehearsal-stale"
	VoterLate      Code = "voter-late"
	ServiceFailed  Code = "service-failed"
	TakeFailed     Code = "take-failed"
	CheckFails     Code = "check-fails"
	TrackerLowers  Code = "tracker-lowers"
	BonusMissing   Code = "bonus-missing"
	HealthFails    Code = "health-fails"
	HealthRecovers Code = "health-recovers"
	HealthPending  Code = "health-pending"
	HealthDoubted  Code = "health-doubted"
	VIPFails       Code = "vip-fails"
	VIPFailed      Code = "vip-failed"
)

// OnHolder is what a finding means on the node that holds the claim.
type OnHolder uint8

// The meanings.
const (
	HandsOver OnHolder = iota // the holder offers the claim to a better node
	Stays                     // it counts, but priority or the guard's restarts decide on the move
	Harmless                  // it concerns only a takeover
)

// Row says what a code means.
type Row struct {
	Level    Level
	OnHolder OnHolder
	Outage   bool   // clients get nothing from a holder that has it
	Lowers   bool   // it lowers the priority
	Refuses  bool   // `solovip handover` does not move a claim to such a node
	Text     string // {1} is the first subject, and so on
}

// Table has the row of each code. Only tests change it.
//
//nolint:gochecknoglobals // a table
var Table = map[Code]Row{
	DeadLink: {Level: Broken, Outage: true, Refuses: true, Text: "{2} does not answer on interface {1}, although it answers {3}"},
	DeafLink: {
		Level: Broken, Outage: true, Refuses: true,
		Text: "{2} has stopped answering on {1}, and the peer {3} became unreachable at the same time",
	},

	UnitMasked:    {Level: Broken, OnHolder: Harmless, Refuses: true, Text: "its guarded unit {1} is masked"},
	UnitNotLoaded: {Level: Broken, OnHolder: Harmless, Refuses: true, Text: "systemd cannot load its guarded unit {1}"},
	ServiceFails:  {Level: Broken, OnHolder: Stays, Outage: true, Text: "a guarded service is down"},

	HealthFails: {Level: Broken, Outage: true, Refuses: true, Text: "the health check {2} of guard {1} fails ({3})"},
	HealthRecovers: {Level: Broken, OnHolder: Stays, Outage: true, Text: "the health check {2} of guard {1} has only just begun " +
		"to answer again"},
	HealthPending: {Level: Broken, OnHolder: Harmless, Text: "the health check {2} of guard {1} has not answered yet"},
	HealthDoubted: {Level: Doubtful, OnHolder: Stays, Text: "the health check {2} of guard {1} has just failed ({3})"},

	MissingPart:    {Level: Impaired, Text: "{1} is missing"},
	MissingVIP:     {Level: Impaired, OnHolder: Harmless, Text: "its configuration lacks the VIP {1}"},
	ServiceUnknown: {Level: Impaired, OnHolder: Harmless, Refuses: true, Text: "solovip cannot tell whether {1} runs ({2})"},
	RoleWarns:      {Level: Impaired, OnHolder: Harmless, Refuses: true, Text: "the role command of {1} reports a warning"},
	RehearsalFails: {Level: Impaired, OnHolder: Harmless, Refuses: true, Text: "{1}"},

	ServiceFailed: {
		Level: Unproven, OnHolder: Harmless,
		Text: "its guarded services failed when it last had the VIP (after the repair, run there: solovip guard resume {1})",
	},
	VIPFailed: {
		Level: Unproven, OnHolder: Harmless,
		Text: "the VIP did not answer when this node last held it (after the repair, run there: solovip guard resume {1})",
	},
	TakeFailed: {Level: Unproven, OnHolder: Harmless, Text: "{1}"},

	RehearsalStale: {Level: Weak, OnHolder: Harmless, Refuses: true, Text: "its periodic check of the {1} has stopped running"},
	VoterLate:      {Level: Weak, OnHolder: Harmless, Refuses: true, Text: "{1}"},
	VIPFails:       {Level: Weak, OnHolder: Stays, Outage: true, Text: "the VIP {2} does not answer the check of guard {1} ({3})"},
	CheckFails:     {Level: Weak, OnHolder: Stays, Outage: true, Lowers: true, Text: "{1} {2}"},
	TrackerLowers:  {Level: Weak, OnHolder: Stays, Lowers: true, Text: "{1} {2}"},
	BonusMissing:   {Level: Doubtful, OnHolder: Stays, Lowers: true, Text: "{1} {2}"},
}

// row returns what the code means. A code of a later release moves nothing, but nobody counts on that node.
func (c Code) row() Row {
	if row, known := Table[c]; known {
		return row
	}
	return Row{Level: Weak, OnHolder: Stays, Text: "a later release reports " + string(c)}
}
