package planted

import "github.com/solovip/solovip/lab/sim"

// past returns the faults that the product once had. Each is the removal of its fix, and names the written story that guards it.
func past() []Bug {
	return []Bug{
		{"a released record counts at a restored witness", sim.OneGuard, []Edit{
			{"witness/lease.go", "return l.stores+l.starts > 0 &&", "return false &&"},
		}, "TestSimRestoredWitnessForgetsAStoppingService"},
		{"a reload ends the promise of the previous run", sim.OneHolder, []Edit{
			{"permission/pace.go", "	k.keepQuiet()\n", ""},
		}, "TestSimReloadShortensTheTimingAfterARestart"},
		{"the tokens of a lost node are not skipped", sim.TokensGrow, []Edit{
			{"permission/leave.go", "c := k.claims[name]; name != taken {", "c := k.claims[name]; false {"},
		}, "TestSimLostNodeHasUsedTokensThatNobodyKnows"},
		{"an old fencing ends an adopted holding", sim.KeepsHealthy, []Edit{
			{"node/fencings.go", "l.n.kept.Kept[r.Claim]; held {", "l.n.kept.Kept[r.Claim]; held && false {"},
		}, "TestSimReplacedWithAFencingInTheLedger"},
		{"a node at another witness is named only once", sim.Live, []Edit{
			{"permission/trust.go", "c.told = \"\" // that", "_ = c // that"},
		}, "TestSimWitnessIsReplacedTwice"},
		{"a round overlooks what its own event has changed", sim.Attends, []Edit{
			{"node/rest.go", "	if !a.round {\n		return\n	}\n	before :=", "	if true {\n		return\n	}\n	before :="},
		}, "node.TestWhatEndsRest"},
		{"claims rest although the wait at the witness has moved", sim.Attends, []Edit{
			{"witness/view.go", "		return time.Time{}\n	}\n	return l.watched()", "		return time.Time{}\n	}\n	return l.since"},
		}, "node.TestWhatEndsRest"},
		{"a restore ends the doubt about a take", sim.BoundPromise, []Edit{
			{"witness/store.go", "	clear(l.wishes)\n", "	clear(l.wishes)\n	l.doubts = nil\n"},
		}, "witness.TestDoubtOutlastsRestore"},
		{"a take that was sent before a restore is not in doubt", sim.BoundPromise, []Edit{
			{"witness/lease.go", "if !refused && f.renews {", "if !refused && f.renews && l.stores == f.stores {"},
		}, "witness.TestDoubtOutlastsRestore"},
		{"another node record with the same version shows no restore", sim.OneHolder, []Edit{
			{"witness/store.go", "known.Version) || v.Version == known.Version && v.Record != known.Record", "known.Version)"},
		}, "witness.TestRestoreIsSeenByOtherContents"},
		{"another claim record with the same version shows no restore", sim.OneHolder, []Edit{
			{"witness/store.go", "			v.Version == known.Version && v.Record != known.Record", "			false"},
		}, "witness.TestRestoreIsSeenByOtherContents"},
		{"other members with the same version show no restore", sim.OneHolder, []Edit{
			{"witness/store.go", "v.Record.Epoch != l.members.Record.Epoch {", "false {"},
		}, "witness.TestRestoreIsSeenByOtherContents"},
	}
}
