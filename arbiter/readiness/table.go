package readiness

// This file lists everything that can be wrong with a node, and what follows from it. Each such observation is a "finding". Findings rank
// the nodes that could take over a claim, and decide whether its holder should hand it over. A guard is a service that solovip controls or
// checks, and a tracker is a keepalived-style check that changes the priority.

// Level says how well a node would serve clients if it held the claim. A node has the lowest level of all its findings.
type Level uint8

// The levels, the worst first.
const (
	// Broken means that the node would serve nobody. It ranks below all other nodes, even below one whose tracked script fails.
	Broken Level = iota
	// Impaired means that the node might serve only some clients. It ranks below the others as long as any node would serve in full.
	Impaired
	// Unproven means that the node failed when it last held the claim. It ranks like Impaired. But only holding again can show that the
	// node is repaired, so it may still preempt a healthier holder. Package damping limits those attempts.
	Unproven
	// Weak means that the node does not count as a working backup, but is still ranked by its priority alone, so that the weights in a
	// keepalived configuration keep their meaning.
	Weak
	// Doubtful means that the finding may be harmless or intended. The node counts as a backup for a failover, but not for a planned stop.
	Doubtful
	// Ready means that the node has no finding.
	Ready
)

// Code is a kind of finding. Codes are sent to other members, so a code keeps its meaning.
type Code string

// The codes. The text of each one's row in [Table] says what it means.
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

// The effects of a finding on the holder.
const (
	HandsOver OnHolder = iota // the holder offers the claim to a better node
	Stays                     // the holder has a problem, but makes no offer; lost priority or failed restarts may still move the claim
	Harmless                  // the finding matters only for a node that has yet to take over
)

// Row says what a code means.
type Row struct {
	Level    Level
	OnHolder OnHolder
	Outage   bool   // a holder with this finding serves no clients
	Lowers   bool   // the finding lowers the VRRP priority
	Refuses  bool   // `solovip handover` does not move a claim to such a node
	Text     string // for operators; {1}, {2} and so on stand for the finding's details
}

// Table has the row of each code. Only tests change it.
//
//nolint:gochecknoglobals // a table
var Table = map[Code]Row{
	DeadLink: {Level: Broken, Outage: true, Refuses: true, Text: "{2} does not answer on interface {1}, " +
		"although it answers the peer {3}"},
	DeafLink: {
		Level: Broken, Outage: true, Refuses: true,
		Text: "{2} has stopped answering on interface {1}, and the peer {3} became unreachable at the same time",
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
	MissingVIP:     {Level: Impaired, OnHolder: Harmless, Text: "its configuration does not include the VIP {1}"},
	ServiceUnknown: {Level: Impaired, OnHolder: Harmless, Refuses: true, Text: "solovip cannot tell whether {1} is running ({2})"},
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

	RehearsalStale: {Level: Weak, OnHolder: Harmless, Refuses: true, Text: "its periodic takeover test (the {1} check) has " +
		"stopped running"},
	VoterLate:     {Level: Weak, OnHolder: Harmless, Refuses: true, Text: "{1}"},
	VIPFails:      {Level: Weak, OnHolder: Stays, Outage: true, Text: "the VIP {2} does not answer the check of guard {1} ({3})"},
	CheckFails:    {Level: Weak, OnHolder: Stays, Outage: true, Lowers: true, Text: "{1} {2}"},
	TrackerLowers: {Level: Weak, OnHolder: Stays, Lowers: true, Text: "{1} {2}"},
	BonusMissing:  {Level: Doubtful, OnHolder: Stays, Lowers: true, Text: "{1} {2}"},
}

// row returns what the code means. An unknown code comes from a newer release. It must not move a VIP during an upgrade, but its node does
// not count as a working backup either.
func (c Code) row() Row {
	if row, known := Table[c]; known {
		return row
	}
	return Row{Level: Weak, OnHolder: Stays, Text: "a newer solovip release reports a problem that this release does " +
		"not know: " + string(c)}
}
