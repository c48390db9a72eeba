package planted

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/solovip/solovip/lab/sim"
)

// Bug is a planted bug.
type Bug struct {
	Name  string
	Rule  sim.Rule // the rule that the bug has to break
	Edits []Edit
	// Story is the test of lab/sim that finds the bug, or PACKAGE.TEST; empty: one of the first 3,000 random stories does.
	Story string
}

// Edit replaces a text that occurs exactly once in its file. If a change to the source breaks that, adapt the edit.
type Edit struct{ File, Old, Planted string }

// Bugs has all planted bugs.
var Bugs = slices.Concat(past, service, []Bug{ //nolint:gochecknoglobals // a table
	{"the wait is below the inequality", sim.OneHolder, []Edit{
		{"witness/timing.go", "Hold: hold, Wait: wait, Late: lateDefault}", "Hold: hold, Wait: hold + time.Millisecond, Late: lateDefault}"},
		{"witness/timing.go", "case t.Wait < need:", "case t.Wait < need/2:"},
		{"witness/record.go", "return max(own, WaitFor(", "return min(own, WaitFor("},
	}, ""},
	{"the hold is counted from the reply", sim.OneHolder, []Edit{
		{"witness/lease.go", "l.until = later(l.until, f.sent.Add(l.permits(now, f.hold)))", "l.until = later(l.until, now.Add(f.hold))"},
	}, ""},
	{"a lost reply is taken for a failure", sim.BoundPromise, []Edit{
		{"witness/lease.go", "if !refused && f.renews {", "if false && !refused {"},
	}, "witness.TestDoubtOutlastsRestore"},
	{"a promise is given while a swap is in flight", sim.BoundPromise, []Edit{
		{"witness/lease.go", "if _, ok := l.flight.takes[claim]; ok {", "if _, ok := l.flight.takes[claim]; ok && false {"},
	}, "node.TestNoUpgradeWhileATakeIsInDoubt"},
	{"no wait after the start", sim.OneHolder, []Edit{
		{"node/permission/promise.go", "case now.Before(free):", "case false:"},
		{"witness/view.go", "s.At = later(l.freeAt(now, c), l.watched())", "s.At = l.freeAt(now, c)"},
		{"node/permission/promise.go", "Forgotten: now.Before(p.freeAt())", "Forgotten: false"},
	}, "TestSimStartedTwiceWithinAPromise"},
	{"a node record is renewed without noticing that a claim was taken", sim.OneHolder, []Edit{
		{"witness/lease.go", "if r.Holder == \"\" || r.Holder == l.cfg.Node || r.Released {", "if true {"},
		{"witness/view.go", "if r.Holder != l.cfg.Node || r.Incarnation != l.cfg.Incarnation || r.Token != token || r.Released {", "if r.Token > token+1_000_000 {"},
	}, "witness.TestEviction"},
	{"the address is added before the gate is armed", sim.GateFirst, []Edit{
		{"daemon/executor/order.go", "append(append(all, gates...), addresses...)", "append(append(all, addresses...), gates...)"},
	}, ""},
	{"the address is added although the gate could not be armed", sim.GateFirst, []Edit{
		{"daemon/executor/resource.go", "		return c.ungated\n", "		_ = c.ungated\n"},
	}, ""},
	{"an address that cannot be removed counts as gone", sim.GuardsFirst, []Edit{
		{"daemon/executor/addresses.go", "		return err\n", "		off = c.Settings.Addresses\n"},
	}, "daemon/executor.TestOrderOfEffects"},
	{"the claim is released before the guard has stopped", sim.GuardsFirst, []Edit{
		{"node/leaving.go", "if !l.off || s.Held.MayRun() ||", "if !l.off ||"},
	}, ""},
	{"a token is used again after the witness was wiped", sim.TokensGrow, []Edit{
		{"witness/lease.go", "token := max(rec.Record.Token, w.floor) + 1", "token := rec.Record.Token + 1"},
	}, ""},
	{"a promise is given to one who goes by another list", sim.ByTheList, []Edit{
		{"node/permission/vote.go", "case k.agreement.CheckSender(r.Epoch, r.Members) != membership.NotRefused:", "case false:"},
	}, ""},
	{"the witness is written to whatever the list of members is there", sim.ByTheList, []Edit{
		{"witness/lease.go", "		s.IfMembers = &version\n", "		_ = version\n"},
	}, ""},
	{"a node that was removed is not refused", sim.ByTheList, []Edit{
		{
			"node/permission/vote.go", "!= membership.NotRefused:",
			"!= membership.NotRefused && k.agreement.CheckSender(r.Epoch, r.Members) != membership.OlderList:",
		},
	}, ""},
	{"a promise binds for less than it says", sim.OneHolder, []Edit{
		{"node/permission/promise.go", "	until := now.Add(r.Bind)\n", "	until := now.Add(min(r.Bind, time.Second))\n"},
	}, "TestSimRollingTiming"},
	{"a promise is forgotten at the second start", sim.OneHolder, []Edit{
		{"node/permission/bound.go", "if run > b.Earlier {", "if run > 0 {"},
	}, "TestSimStartedTwiceWithinAPromise"},
	{"a new disk counts as one that has promised nothing", sim.OneHolder, []Edit{
		{"node/permission/binding.go", "longest = max(longest, LostBind)", "longest = max(longest, 0)"},
	}, "TestSimNewDiskBesideASlowHolder"},
	{"a member that is removed while it is off is not told", sim.OneHolder, []Edit{
		{"node/permission/membership/agreement.go", "a.draft.Dropped = a.droppedBy(list)", "a.draft.Dropped = nil"},
	}, "TestSimRemovedWhileOff"},
	{"a new member takes at once", sim.OneHolder, []Edit{
		{"node/permission/members.go", "case !slices.Contains(mine.Former, k.set.Name) && !k.counts(now):", "case false:"},
		{"arbiter/decide.go", `wary := in.Unmet != "" && !in.Vouched;`, "wary := false;"}, // asking the link takes time, which hides the bug
	}, "TestSimNewMemberWaitsForWhoDoesNotKnowIt"},
	{"what was recorded in the mesh counts", sim.KeepsHealthy, []Edit{
		{
			"daemon/mesh/fresh/fresh.go",
			"if p.Echo.Run != b.run || p.Echo.At > nowAt || nowAt-p.Echo.At > uint64(Limit.Milliseconds()) {", "if nowAt == 0 {",
		},
		{"daemon/mesh/fresh/fresh.go", "said := time.UnixMilli(int64(p.Echo.At)).UTC()", "said := now"},
	}, "daemon/mesh/fresh.TestNothingOldIsEverTaken"},
	{"the services of a former holder get the time that one's own need", sim.OneGuard, []Edit{
		{
			"node/permission/limits.go", "return witness.WaitFor(c.tokens.StopTime(), 0)",
			"return witness.WaitFor(c.tokens.StopTime(\"\", c.k.set.Name), 0)",
		},
		{
			"node/permission/tokens/stoptime.go", "\treturn longest\n",
			"\tif len(ignored) == 2 {\nreturn r.stopTimes[ignored[1]]\n}\nreturn longest\n",
		},
	}, "TestSimServicesOfTheFormerHolder"},
	{"nobody waits for the services of a node that was removed", sim.OneGuard, []Edit{
		{"node/permission/former.go", "return !c.k.agreement.RemovedMayHold(now, limit)", "return true"},
	}, "TestSimServicesOfTheFormerHolder"},
	{"the permission is not renewed during a slow stop", sim.KeepsHealthy, []Edit{
		{"node/grace.go", "if c.is(Leaving) && g.cut.IsZero() {", "if false {"},
	}, ""},
	{"a slow stop goes on when the permission has ended", sim.OneGuard, []Edit{
		{"node/grace.go", "g.until = end.at\n", "g.until = end.at.Add(time.Minute)\n"},
	}, ""},
	{"a service whose main process has ended counts as stopped", sim.TrueWord, []Edit{
		{
			"node/service/observe.go", "	m.state = Failed\n	m.why =",
			"	if outcome == Ended {\n		m.state = Stopped\n		return outcome\n	}\n	m.state = Failed\n	m.why =",
		},
	}, ""},
	{"the witness's word on an address is for one name of its claim alone", sim.OneHolder, []Edit{
		{"witness/things.go", "return c.Record, true", "return c.Record, false"},
	}, "TestSimNamesDiffer"},
	{"an address is promised twice, in claims of two names", sim.OneHolder, []Edit{
		{"node/permission/things.go", "return g.to, other", "return \"\", other"},
	}, "node/permission.TestOneAddressIsPromisedOnce"},
	{"the address is added while the promotion runs", sim.ReadyFirst, []Edit{
		{"node/preparing.go", "Held.State() != service.Prepared {", "Held.State() == service.Stopped {"},
	}, "TestSimDatabase"},
	{"the first promotion does not wait to hear the other nodes", sim.OneGuard, []Edit{
		{"node/roles.go", "case r.seen == arbiter.RolePrimary || s.services.succession.chosen:", "case r.seen != arbiter.RoleUnknown:"},
	}, "TestSimDatabase"},
	{"the address is added before the record counts", sim.FreshData, []Edit{
		{"node/succession.go", "l.counted = !l.c.cfg.Stateful.keepsOut() || l.counts(now)", "l.counted = true"},
	}, "TestSimFormerPrimaryIsRecordedFirst"},
	{"a holder goes by the record on its own disk", sim.FreshData, []Edit{
		{"node/succession.go", "mustRead && len(names) > 0 {", "mustRead && len(names) < 0 {"},
	}, "TestSimFormerPrimaryAtAnEmptiedWitness"},
	{"promises cover an address that they were not asked for", sim.OneHolder, []Edit{
		{"node/permission/things.go", "if by == arbiter.ByNothing || by == arbiter.ByWord {", "if by != arbiter.ByLease {"},
	}, "node.TestScripts"},
	{"a restart forgets who may use the former witness", sim.OneHolder, []Edit{
		{"node/permission/trust/switch.go", "return slices.Contains(unmoved, p.Name)", "return false"},
	}, "TestSimFormerWitnessOutlastsARestart"},
	{"a node that has heard nobody takes what another host answers for", sim.OneHolder, []Edit{
		{"arbiter/decide.go", "case wary && in.Unclaimed == No:", "case wary && false:"},
	}, "TestSimTheLinkShowsTheHolder"},
	{"a voter promises to a holder with an old token", sim.TokensGrow, []Edit{
		{"node/permission/vote.go", "case k.Voting() && c.tokens.Superseded(r.Token):", "case false:"},
	}, "TestSimPausedHostGetsNoPromises"},
	{"a shut gate is opened without a ticket", sim.OneHolder, []Edit{
		{"fencing/gate/gate_linux.go", "append(known, ticket...)", "known"},
	}, "fencing/gate.TestFrozenWhileArmingAShutGate"},
	{"the bucket gives a claim without the wait", sim.OneHolder, []Edit{
		{"witness/bucket/pacer.go", "Wait = 3 * time.Second", "Wait = time.Second"},
	}, "TestSimBucket"},
	{"a write to the bucket is counted from its answer", sim.OneHolder, []Edit{
		{"node/permission/bucketpermit.go", "c.bucket.until = out.Sent.Add(bucket.Hold)", "c.bucket.until = now.Add(bucket.Hold)"},
	}, "TestSimBucketIsSlowAndThenGone"},
	{"a restored object continues a chain of writes", sim.OneHolder, []Edit{
		{"witness/bucket/pacer.go", "linkLimit = 2 * Wait", "linkLimit = time.Hour"},
	}, "TestSimBucketObjectIsRestoredToABid"},
	{"a bucket votes that only one node has seen", sim.OneHolder, []Edit{
		{"node/permission/bucket.go", "case !b.paired():", "case false:"},
	}, "TestSimBucketVotesOnlyAfterBothHaveSeenIt"},
	{"a claim rests although its permission has changed", sim.Attends, []Edit{
		{"node/rest.go", "return c.permission.Grant(now).Until.Equal(c.verdict.Until)", "return !c.permission.Grant(now).Until.IsZero()"},
		{"node/rest.go", "; g.Lasting && g.Until.After(c.verdict.Until)", "; !g.Lasting && g.Until.After(c.verdict.Until)"},
	}, ""},
})

// Build builds the tests of the package in the present directory, which is two levels below the root, with the bug. It
// puts the binary and what else it needs into dir, and returns the path of the binary.
func (b Bug) Build(ctx context.Context, dir string) (string, error) {
	return b.build(ctx, dir, []string{"test", "-c", "-vet=off"}, b.Package())
}

// Package returns the directory of the package with the bug's Story, from the present one.
func (b Bug) Package() string {
	if other, _, elsewhere := strings.Cut(b.Story, "."); elsewhere {
		return "../../" + other
	}
	return "."
}

// Program builds solovip with the bug, in the same way.
func (b Bug) Program(ctx context.Context, dir string) (string, error) {
	return b.build(ctx, dir, []string{"build"}, "../../cmd/solovip")
}

func (b Bug) build(ctx context.Context, dir string, command []string, pkg string) (string, error) {
	files, err := b.edited()
	if err != nil {
		return "", err
	}
	return build(ctx, dir, files, command, pkg)
}

// root is the root of the source, from the present directory.
const root = "../.."

func read(file string) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, file))
	return string(text), err
}

// edited returns the texts of the files that the bug changes, with the bug.
func (b Bug) edited() (map[string]string, error) {
	files := map[string]string{}
	for _, e := range b.Edits {
		text, err := read(e.File)
		if err != nil {
			return nil, err
		}
		text = cmp.Or(files[e.File], text)
		if n := strings.Count(text, e.Old); n != 1 {
			return nil, fmt.Errorf("%s has this %d times, not once; let the planted bug follow the source:\n%s", e.File, n, e.Old)
		}
		files[e.File] = strings.Replace(text, e.Old, e.Planted, 1)
	}
	return files, nil
}

// build runs a command of go on the source with these texts in the place of its files, and returns the path of the binary.
func build(ctx context.Context, dir string, files map[string]string, command []string, pkg string) (string, error) {
	top, err := filepath.Abs(root)
	if err != nil {
		return "", err
	}
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for name, text := range files {
		to := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		if err := os.WriteFile(to, []byte(text), 0o600); err != nil {
			return "", err
		}
		overlay.Replace[filepath.Join(top, name)] = to
	}
	list, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	file, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "planted.test")
	if err := os.WriteFile(file, list, 0o600); err != nil {
		return "", err
	}
	if out, err := exec.CommandContext(ctx, "go", append(command, "-ldflags=-s -w", "-overlay", file, "-o", binary, pkg)...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build with the planted bug: %w\n%s", err, out)
	}
	return binary, nil
}
