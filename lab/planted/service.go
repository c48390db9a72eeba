package planted

import "github.com/solovip/solovip/lab/sim"

// service has bugs in the rules that keep clients served.
var service = []Bug{ //nolint:gochecknoglobals // a table
	{"a handover to a node that the target does not answer either", sim.Live, []Edit{
		{"node/targets.go", "case !n.answersBeyond(t, name):", "case false:"},
	}, "TestSimAnythingLessMovesNothing"},
	{"a node with a dead port preempts", sim.Live, []Edit{
		{"node/damping/damping.go", "case !b.LinkShown && !holderFails:", "case false && holderFails:"},
	}, "TestSimHolderWithADeadPortHandsOver"},
	{"an old result counts as a proof", sim.Live, []Edit{
		{"node/rehearsal.go", "return now.Sub(r.at) > limit", "return now.Sub(r.at) > 100*limit"},
	}, "TestSimOKMeansRehearsed"},
	{"nobody asks after a lapse", sim.Live, []Edit{
		{"node/vacancy.go", "if s.vacancy.dropped != 0 {\n\t\treturn true", "if true {\n\t\treturn false"},
	}, "TestSimLoneHolderReturnsWithTheBucket"},
	{"a backup waits for its timer while nobody holds", sim.Live, []Edit{
		{"node/vacancy.go", "v.from = now.Add(vacantAfter)", "v.from = now.Add(time.Hour)"},
	}, "node.TestBackupAsksWhenNobodyHolds"},
	{"a back-off counts against a holder whose service fails", sim.Live, []Edit{
		{"node/damping/failures.go", "if others >= readiness.Serving {", "if others >= readiness.Failing {"},
	}, "TestSimRepairedNodeDoesNotStayOut"},
	{"a node's own late write ends its series", sim.Live, []Edit{
		{"witness/bucket/pacer.go", "own >= 0 && o.Record.Node == p.Node", "own >= 0 && false"},
	}, "witness/bucket.TestOwnLateWriteContinuesTheChain"},
	{"a further path carries votes for a node without its clients", sim.Live, []Edit{
		{"daemon/mesh/detour.go", "return len(ifaces) > 0 && !slices", "return len(ifaces) > 0 || !slices"},
	}, "daemon/mesh.TestNoVoteForANodeWithoutItsClients"},
	{"only the first address of a name is tried", sim.Live, []Edit{
		{"internal/async/recent/dial.go", "d.inOrder(all), port)", "all[:1], port)"},
	}, "internal/async/recent.TestEachAddressIsTried"},
	{"a dead name server takes the addresses away", sim.Live, []Edit{
		{"internal/async/recent/dial.go", "} else if known == nil {", "} else {"},
	}, "internal/async/recent.TestLastAddressesCount"},
	{"a take needs free blocks", sim.Live, []Edit{
		{"internal/disk/durable/twin.go", "int64(size+growth))", "int64(min(size, 1)))"},
	}, "daemon/state/records.TestTakeNeedsNoFreeBlock"},
	{"the watchdog bears a long stall beside a guarded service", sim.OneGuard, []Edit{
		{"daemon/loop_stall.go", "if len(c.Guards)+len(c.Always) > 0 {", "if false {"},
	}, "daemon.TestWatchdogsFollowTheFile"},
	{"a node that has left its vote does not wait", sim.OneHolder, []Edit{
		{"node/permission/keeper.go", "why := k.ownVoteBar(now); why.Code != \"\" && !held", "why := k.ownVoteBar(now); false"},
	}, "TestSimReturnApartFromTheHolder"},
	{"a new disk has left no vote", sim.OneHolder, []Edit{
		{"node/permission/leave.go", "case k.diskLostVotes && k.Voting():", "case false:"},
	}, "TestSimPartingVoteOutlivesStartsAndTheDisk"},
	{"a notice counts for any run", sim.OneHolder, []Edit{
		{"node/permission/stopvote/received.go", "p.notice == v.run", "p.notice != 0"},
	}, "TestSimWitnessEndsAVoteOrNamesIt"},
	{"a witness that nobody has accepted ends a vote", sim.OneHolder, []Edit{
		{"node/permission/stopvote/pair.go", "mayName = p.reports[p.nodes[1-place]].acceptsSelf", "mayName = true"},
	}, "TestSimReturnApartFromTheHolder"},
	{"a parting vote has no end", sim.OneHolder, []Edit{
		{"node/permission/stopvote/pair.go", "now.Add(r.Parting.Vote.For)", "now.Add(2 * r.Parting.Vote.For)"},
	}, "TestSimReturnApartFromTheHolder"},
	{"a vote is left although no node is there to get it", sim.Live, []Edit{
		{"node/permission/leave.go", "return k.others[name].mayListen(now)", "return true"},
	}, "TestSimSiteReturnsWithoutItsBackup"},
	{"only the nodes that are heard are owed", sim.OneHolder, []Edit{
		{
			"node/permission/leave.go", "k.storeLastingVote(k.allDebts(k.debts.Owed()))",
			"k.storeLastingVote(slices.DeleteFunc(k.otherNodes(), func(d stopvote.Debt) bool { return !k.others[d.Name].mayListen(now) }))",
		},
	}, "node/permission.TestALastingVoteOwesEveryNode"},
	{"a stop without a vote forgets the debts of earlier runs", sim.OneHolder, []Edit{
		{
			"node/permission/leave.go", "k.leavePartingVote(now)\n",
			"k.leavePartingVote(now)\nif !k.shutdown.Storing() {\nk.storeVote(StoreLeft{})\nk.shutdown.Begin(stopvote.StoringParting)\n}\n",
		},
		// Otherwise the daemon would exit before that write has reached the disk.
		{"node/permission/leave.go", "k.ownVote.ExitBy(), k.awaitsSuccessor()", "now.Add(time.Second), false"},
	}, "TestSimAStopWithoutAVoteKeepsTheDebts"},
	{"a node that was merely late sits out", sim.Live, []Edit{
		{"node/claim.go", "if errors.Is(err, arbiter.ErrLate) {", "if errors.Is(nil, arbiter.ErrLate) {"},
		{"node/damping/failures.go", "min(backoff.Pause(f.retries), AfterTake)", "AfterTake"},
	}, "TestSimLastNodeIsMerelyLate"},
	{"priorities count only by adverts", sim.Live, []Edit{
		{"node/evidence.go", " || s.outranksByReports()", ""},
	}, "TestSimWhoServesInSomeRows"},
	{"the successor is chosen by its priority alone", sim.Live, []Edit{
		{"arbiter/readiness/rank.go", "cmp.Compare(r.class(b), r.class(a)), cmp.Compare(a.damage(), b.damage())", "0"},
	}, "TestSimABrokenBackupIsPassedOver"},
	{"a single failed run skips the wait of three adverts", sim.Live, []Edit{
		{"node/preemption.go", "!s.early(since.Add(in.preemptAfter()))", "true"},
	}, "TestSimWhenAPriorityMovesTheVIP"},
	{"a node takes its own lease for a rival's", sim.Live, []Edit{
		{"node/taking.go", "c.permission.Doubtful() && now.Before(", "false && now.Before("},
	}, "TestSimAHandoverOutlastsTheNewsOfItsOwnToken"},
	{"a holder hands over to a node whose health URL has just failed too", sim.Live, []Edit{
		{"arbiter/readiness/rank.go", "unsure := n.Has(HealthDoubted)", "unsure := false"},
	}, "TestSimAURLThatFailsEverywhereMovesNothing"},
	{"a holder whose health URL answers again hands over", sim.Live, []Edit{
		{"health/healthcheck/monitor.go", "m.State = Recovering", "m.State = Down"},
	}, "TestSimAURLThatFailsEverywhereMovesNothing"},
	{"a backup goes on trying a VIP that is moving", sim.Live, []Edit{
		{"node/tryvip.go", "|| !couldReach {\n\t\treturn healthcheck.Holding{}", "|| !couldReach {\nreturn healthcheck.Holding{Since: 1}"},
		{"node/tryvip.go", "case holder == nil:\n\t\treturn time.Time{}", "case holder == nil:\nreturn s.now"},
	}, "TestSimAMoveIsNoFailureOfTheVIP"},
	{"a restored object is believed", sim.FreshData, []Edit{
		{"node/permission/bucket.go", "return r.Serial != 0 && r.Serial < b.k.Runs.known.Serial", "return false"},
	}, "TestSimFormerPrimaryAtARestoredBucket"},
}
