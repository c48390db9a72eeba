package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
)

// played returns a node with these settings after the commands of a script.
func played(t *testing.T, set string, commands ...string) *scriptRun {
	t.Helper()
	cfg := defaultConfig()
	if err := settings(&cfg, strings.Fields(set)); err != nil {
		t.Fatal(err)
	}
	w, err := newWorld(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s := &scriptRun{w: w}
	for _, command := range commands {
		if err := s.command(command); err != nil {
			t.Fatalf("%s: %v", command, err)
		}
	}
	return s
}

// TestSlowReleaseReportsItsAddresses: while its services stop, a claim's permission still covers its addresses, and a peer with another
// layout has to know that. An address that a reload adds meanwhile was never on this node, and the peer may keep it.
func TestSlowReleaseReportsItsAddresses(t *testing.T) {
	s := played(t, "mode=lease peers=n2 guarded", "start", "run 7s", "peer n2 claim=other holds has=10.0.0.200", "slow stop 5s", "standby on", "run 1s",
		"reload addresses=10.0.0.100,10.0.0.200", "run 1s")
	c := s.w.node.claims["VI_1"]
	if has := c.said.Addresses; !c.is(Leaving) || c.holds() || !strings.Contains(has, "10.0.0.100") || strings.Contains(has, "10.0.0.200") {
		t.Errorf("in phase %v the report has %q", c.phase.is(), has)
	}
}

// TestRemovedClaimLeavesNoGap: the time for which a claim was not in the configuration is no outage.
func TestRemovedClaimLeavesNoGap(t *testing.T) {
	s := played(t, "mode=lease peers=n2 second", "start", "run 7s", "reload without VI_2", "run 20s", "reload second", "run 7s")
	holdings := 0
	for _, e := range s.w.node.Events(s.w.now) {
		if e.Claim == "VI_2" && e.What == status.Holds {
			if holdings++; e.GapMS > 10_000 {
				t.Errorf("%+v", e)
			}
		}
	}
	if holdings != 2 {
		t.Errorf("VI_2 was held %d times", holdings)
	}
}

// TestRemovedClaimIsReleased: a promise ends with the holder's release, even if a reload has renamed the claim on this node meanwhile.
func TestRemovedClaimIsReleased(t *testing.T) {
	s := played(t, "mode=quorum peers=n2,n3", "start", "peer n2 state=MASTER holds token=1", "advert n2 200", "run 7s")
	members, digest := s.w.node.keeper.Members()
	r := arbiter.Request{
		ID: 1, Kind: arbiter.RequestPromise, From: "n2", To: "n1", Claim: "VI_1", Token: 1, Bind: time.Minute, Has: "10.0.0.100", Epoch: members.Epoch, Members: digest,
	}
	s.w.step(PeerAsked{Request: r})
	if err := s.command("reload group=G"); err != nil {
		t.Fatal(err)
	}
	before := s.w.node.claims["G"].permission.Bound(s.w.now)
	r.ID, r.Kind = 2, arbiter.RequestReleased
	s.w.step(PeerAsked{Request: r})
	if after := s.w.node.claims["G"].permission.Bound(s.w.now); before.Node != "n2" || after.Node != "" {
		t.Errorf("before the release G is bound to %q, after it to %q", before.Node, after.Node)
	}
}

// TestHeldUnderAnotherName: between the reloads of two nodes the holder has the addresses in other claims than this node. They are
// served, so neither the events nor the status say otherwise.
func TestHeldUnderAnotherName(t *testing.T) {
	for what, c := range map[string]struct{ set, peer string }{
		"the group is renamed":     {"", "peer n2 claim=other state=MASTER holds token=1 has=10.0.0.100"},
		"an instance is taken out": {"group=G", "peer n2 claim=G state=MASTER holds token=1 has=10.0.0.100 claim=VI_2 state=MASTER holds token=1 has=10.0.0.101"},
	} {
		s := played(t, "mode=lease peers=n2 "+c.set, "start", c.peer, "advert n2 200", "run 20s")
		for _, e := range s.w.node.Events(s.w.now) {
			if e.What == status.Nobody {
				t.Errorf("%s: %+v", what, e)
			}
		}
		problems := slices.DeleteFunc(diagnose.Observed(view{s.w.node, s.w.now}.clusterFacts()), func(p health.Problem) bool { return p.Kind != health.FilesDiffer })
		if len(problems) != 1 || !strings.Contains(problems[0].Text, "n2 holds 10.0.0.10") {
			t.Errorf("%s: %+v", what, problems)
		}
	}
}

// TestRemovedAddressIsReportedUntilItIsOff: a reload takes an address out of a held claim, and the kernel refuses all changes. The address
// is then still on this host, so the peers must not be told that it is free.
func TestRemovedAddressIsReportedUntilItIsOff(t *testing.T) {
	s := played(t, "mode=lease peers=n2", "start", "run 7s", "reload addresses=10.0.0.100,10.0.0.200", "run 2s",
		"peer n2 claim=other holds has=10.0.0.77", "fail add no buffer space", "fail remove no buffer space",
		"reload addresses=10.0.0.100", "run 500ms")
	c := s.w.node.claims["VI_1"]
	if !c.is(Leaving) || !strings.Contains(c.said.Addresses, "10.0.0.200") {
		t.Errorf("after the failed removal, in phase %v, the report has %q", c.phase.is(), c.said.Addresses)
	}

	for _, command := range []string{"works remove", "run 1s"} {
		if err := s.command(command); err != nil {
			t.Fatalf("%s: %v", command, err)
		}
	}
	if len(c.sharing.removed) > 0 || strings.Contains(c.said.Addresses, "10.0.0.200") {
		t.Errorf("after the removal, %q count as not yet off, and the report has %q", c.sharing.removed, c.said.Addresses)
	}
}

// TestSecondReloadKeepsARemovedAddressAtTheWitness: the kernel has refused to take off an address that a reload removed, and the operator
// reloads again. A peer that cannot hear this node goes by the witness's record alone, so that record has to keep the address.
func TestSecondReloadKeepsARemovedAddressAtTheWitness(t *testing.T) {
	s := played(t, "mode=lease peers=n2", "start", "run 7s", "reload addresses=10.0.0.100,10.0.0.200", "run 2s",
		"fail add no buffer space", "fail remove no buffer space", "reload addresses=10.0.0.100", "run 200ms",
		"reload addresses=10.0.0.100", "run 1s")
	c := s.w.node.claims["VI_1"]
	if has := s.w.store.claims["VI_1"].Record.Has; !c.is(Leaving) || !strings.Contains(has, "10.0.0.200") {
		t.Errorf("in phase %v, the record at the witness has %q", c.phase.is(), has)
	}
}

// TestRemovedClaimGivesUpItsTake: a reload removes a claim while this node is waiting for the witness's reply to its take. Nothing would
// release that lease afterwards, and each renewal would keep the other nodes from the claim and its addresses.
func TestRemovedClaimGivesUpItsTake(t *testing.T) {
	s := played(t, "mode=lease peers=n2 second", "start", "run 2s", "slow witness 300ms")
	play := func(command string) {
		if err := s.command(command); err != nil {
			t.Fatalf("%s: %v", command, err)
		}
	}
	record := func() witness.ClaimRecord { return s.w.store.claims["VI_2"].Record }
	for end := s.w.now.Add(10 * time.Second); record().Holder == "" && s.w.now.Before(end); {
		play("run 50ms")
	}
	if record().Holder != "n1" || !s.w.node.claims["VI_2"].is(Idle) {
		t.Fatalf("no take is awaiting its reply: %+v", record())
	}

	play("reload without VI_2")
	play("run 2s")
	if !record().Released {
		t.Errorf("the witness still has %+v", record())
	}
}
