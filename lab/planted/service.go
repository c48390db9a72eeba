package planted

import "github.com/solovip/solovip/lab/sim"

// service has bugs in the rules that keep clients served.
var service = []Bug{ //nolint:gochecknoglobals // a table
	{"a handover to a node that the target does not answer either", sim.Live, []Edit{
		{"node/targets.go", "r.Priority > best && reaches(theirs, t) && ", "r.Priority > best && "},
	}, "TestSimAnythingLessMovesNothing"},
	{"a node with a dead port preempts", sim.Live, []Edit{
		{"node/targets.go", "if t.State == TargetAnswers || !t.Claims[s.cfg.Name] {", "if true {"},
	}, "TestSimHolderWithADeadPortHandsOver"},
	{"an old result counts as a proof", sim.Live, []Edit{
		{"node/rehearsal.go", "case now.Sub(last.at) > limit:", "case now.Sub(last.at) > 100*limit:"},
	}, "TestSimOKMeansRehearsed"},
	{"nobody asks after a lapse", sim.Live, []Edit{
		{"node/vacancy.go", "return s.vacancy.dropped != 0 || !s.vacancy.from.IsZero() && !s.early(s.vacancy.from)", "return false"},
	}, "TestSimLoneHolderReturnsWithTheBucket"},
	{"a backup waits for its timer while nobody holds", sim.Live, []Edit{
		{"node/vacancy.go", "v.from = now.Add(desertedAfter)", "v.from = now.Add(time.Hour)"},
	}, "node.TestBackupAsksWhenNobodyHolds"},
	{"a back-off counts against a holder whose service fails", sim.Live, []Edit{
		{"node/guards.go", "!s.early(s.services.retry) {", "false {"},
	}, "TestSimRepairedNodeDoesNotStayOut"},
	{"a node's own late write ends its series", sim.Live, []Edit{
		{"internal/bucket/pacer.go", "own >= 0 && o.Record.Node == p.Node", "own >= 0 && false"},
	}, "internal/bucket.TestOwnLateWriteContinuesTheChain"},
	{"a further path carries votes for a node without its clients", sim.Live, []Edit{
		{"mesh/detour.go", "return len(ifaces) > 0 && !slices", "return len(ifaces) > 0 || !slices"},
	}, "mesh.TestNoVoteForANodeWithoutItsClients"},
	{"a restored object is believed", sim.FreshData, []Edit{
		{"permission/bucket.go", "return r.Serial != 0 && r.Serial < b.k.Runs.known.Serial", "return false"},
	}, "TestSimFormerPrimaryAtARestoredBucket"},
}
