package planted

import "github.com/solovip/solovip/lab/sim"

// past has the faults that the product once had. Each is the removal of its fix, and names the written story that guards it.
var past = []Bug{ //nolint:gochecknoglobals // a table
	{"a released record counts at a restored witness", sim.OneGuard, []Edit{
		{"witness/lease.go", "return l.stores+l.starts > 0 &&", "return false &&"},
	}, "TestSimRestoredWitnessForgetsAStoppingService"},
	{"a reload ends the promise of the previous run", sim.OneHolder, []Edit{
		{"node/permission/pace.go", "	k.keepQuiet()\n", ""},
	}, "TestSimReloadShortensTheTimingAfterARestart"},
	{"the tokens of a lost node are not skipped", sim.TokensGrow, []Edit{
		{"node/permission/leave.go", "if name != taken {", "if false {"},
	}, "TestSimLostNodeHasUsedTokensThatNobodyKnows"},
	{"a node asks for a handover that it cannot use", sim.KeepsHealthy, []Edit{
		{"node/idle.go", `c.n.outOfReach(now) == "" { // else`, "true { // else"},
	}, "TestSimNoHandoverInVain"},
	{"an old fencing ends an adopted holding", sim.KeepsHealthy, []Edit{
		{"node/fencings.go", "l.n.kept.Kept[r.Claim]; held {", "l.n.kept.Kept[r.Claim]; held && false {"},
	}, "TestSimReplacedWithAFencingInTheLedger"},
	{"a node at another witness is named only once", sim.Live, []Edit{
		{"node/permission/trust.go", "c.lease.told = \"\" // that", "_ = c // that"},
	}, "TestSimWitnessIsReplacedTwice"},
	{"each event may begin a round over many claims", sim.KeepsHealthy, []Edit{
		{"node/agenda.go", "mayBegin := tick || !n.batches()", "mayBegin := true"},
	}, "TestSimOverloadLosesNothing"},
	{"a round overlooks what its own event has changed", sim.Attends, []Edit{
		{"node/rest.go", "	if !a.round {\n		return\n	}\n	before :=", "	if true {\n		return\n	}\n	before :="},
	}, "node.TestAnotherSlowestTimingEndsRest"},
	{"claims rest although the wait at the witness has moved", sim.Attends, []Edit{
		{"witness/view.go", "		return time.Time{}\n	}\n	return l.watched()", "		return time.Time{}\n	}\n	return l.since"},
	}, "node.TestAnotherSlowestTimingEndsRest"},
	{"a restore ends the doubt about a take", sim.BoundPromise, []Edit{
		{"witness/store.go", "	clear(l.wishes)\n", "	clear(l.wishes)\n	l.doubts = nil\n"},
	}, "witness.TestDoubtOutlastsRestore"},
	{"a take that was sent before a restore is not in doubt", sim.BoundPromise, []Edit{
		{"witness/lease.go", "if !refused && f.renews {", "if !refused && f.renews && l.stores == f.stores {"},
	}, "witness.TestDoubtOutlastsRestore"},
	{"another node record with the same version shows no restore", sim.OneHolder, []Edit{
		{"witness/store.go", "known.Version) || v.Version == known.Version && v.Record != known.Record", "known.Version)"},
	}, "witness.TestEachSignOfARestore"},
	{"another claim record with the same version shows no restore", sim.OneHolder, []Edit{
		{"witness/store.go", "			v.Version == known.Version && v.Record != known.Record", "			false"},
	}, "witness.TestEachSignOfARestore"},
	{"other members with the same version show no restore", sim.OneHolder, []Edit{
		{"witness/store.go", "v.Record.Epoch != l.members.Record.Epoch {", "false {"},
	}, "witness.TestEachSignOfARestore"},
	{"the tokens of a removed member are not stored", sim.TokensGrow, []Edit{
		{"node/permission/members.go", "\tk.Remember() // a removed", "\t// a removed"},
	}, "node/permission.TestTokensOfARemovedMemberAreStored"},
	{"a restart forgets that another node is slower", sim.OneHolder, []Edit{
		{"node/permission/keeper.go", "storedAnyRun: max(kept.Bind, kept.Enrolled.Outlast)", "storedAnyRun: kept.Bind"},
	}, "node/permission.TestRestartWaitsForASlowerNode"},
	{"an adopted lease outlasts the new timing", sim.OneHolder, []Edit{
		{"node/permission/keeper.go", "\t\tk.lease.Limit(now)\n", ""},
	}, "node/permission.TestAdoptedLeaseEndsByTheNewTiming"},
	{"the token of an ended holding is used again", sim.TokensGrow, []Edit{
		{"node/leaving.go", "\tc.permission.Spend(c.token)\n", ""},
	}, "node.TestTokenOfAnEndedHoldingIsSpent"},
	{"the gate keeps the old timing while addresses are added", sim.OneHolder, []Edit{
		{"node/taking.go", "until.Before(c.armed) || c.armed.IsZero() && !until.IsZero() {", "until.Before(c.armed) {"},
	}, "node.TestFasterTimingWhileAddressesAreAdded"},
	{"a program is replaced while its take is in doubt", sim.BoundPromise, []Edit{
		{"node/adopt.go", "c.is(Idle) && !c.permission.Doubtful():", "c.is(Idle):"},
	}, "node.TestNoUpgradeWhileATakeIsInDoubt"},
	{"an operator hands a claim over while its take is in doubt", sim.Live, []Edit{
		{"node/operator.go", "\tif c.permission.Doubtful() {", "\tif false {"},
	}, "node.TestNoHandoverWhileATakeIsInDoubt"},
	{"a holder yields while its take is in doubt", sim.Live, []Edit{
		{"node/held.go", "case c.permission.Doubtful():", "case false:"},
	}, "node.TestNoHandoverWhileATakeIsInDoubt"},
	{"a replaced witness still shows other names", sim.Live, []Edit{
		{"witness/store.go", "\tl.things.known = false\n", ""},
	}, "witness.TestNoOtherNamesAtANewStore"},
	{"an old release ends the wait for services", sim.OneGuard, []Edit{
		{"node/waiting.go", "recent := s.services.waiting.Sub(r.at) < offerFor", "recent := true"},
	}, "node.TestOldReleaseDoesNotEndTheWaitForServices"},
	{"an offer counts after a higher bid", sim.OneGuard, []Edit{
		{"node/waiting.go", " && s.c.offer.token >= s.c.permission.Highest()", ""},
	}, "node.TestOfferDoesNotCountAfterAHigherBid"},
	{"a start of services has no deadline", sim.OneGuard, []Edit{
		{"node/services.go", "Until: c.verdict.Until, Before: step", "Before: step"},
	}, "node.TestServicesKnowTheirTimes"},
	{"nobody waits for a stop that begins late", sim.OneGuard, []Edit{
		{"node/claim.go", "return c.GuardLimit + c.GuardLate", "return c.GuardLimit"},
	}, "node.TestServicesKnowTheirTimes"},
	{"fewer renewals show no restore", sim.OneHolder, []Edit{
		{"witness/store.go", "return less || older", "return less && false || older"},
	}, "witness.TestEachSignOfARestore"},
	{"a lower token shows no restore", sim.OneHolder, []Edit{
		{"witness/store.go", "v.Version > known.Version && v.Record.Token < known.Record.Token || ", ""},
	}, "witness.TestEachSignOfARestore"},
	{"older members show no restore", sim.OneHolder, []Edit{
		{"witness/store.go", "v.Version > l.members.Version && v.Record.Epoch < l.members.Record.Epoch || older(v.Version, l.members.Version) {", "v.Version < 0 {"},
	}, "witness.TestEachSignOfARestore"},
	{"a lower revision shows no restore", sim.OneHolder, []Edit{
		{"witness/store.go", "o.Term != l.term && o.Revision < l.revision {", "false {"},
	}, "witness.TestEachSignOfARestore"},
	{"a deleted record ends the wait for a slow node", sim.OneHolder, []Edit{
		{"witness/members.go", "max(longest, n.lasts, n.Record.Wait(0))", "max(longest, n.Record.Wait(0))"},
	}, "witness.TestDeletedRecordOfASlowNode"},
}
