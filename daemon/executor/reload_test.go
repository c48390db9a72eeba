package executor_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
)

// reconfigured returns the claims of the last Reconfigure among the events, with a + for each guard; empty: there is none.
func reconfigured(events []node.Event) (names string) {
	for _, ev := range events {
		if r, is := ev.(node.Reconfigure); is {
			var all []string
			for _, c := range r.Claims {
				all = append(all, c.Name+strings.Repeat("+", len(c.Guards)))
			}
			slices.Sort(all)
			names = strings.Join(all, " ")
		}
	}
	return names
}

// TestClaimWaitsForItsParts moves instances and a guarded service to other claims by reloads. A claim begins only when those have
// ended that use the same parts. Otherwise the end of one closes the sockets, or stops the service, of the other. A claim that only
// gains a guard goes on without it meanwhile.
func TestClaimWaitsForItsParts(t *testing.T) {
	const group = "vrrp_sync_group G {\n group {\n VI_1\n VI_2\n }\n}\n"
	ready := node.Tracked{Tracker: node.Tracker{Kind: node.Script, Name: "ready"}, Value: 1}
	with := func(text, guarded string) *settings.Settings {
		s := conftest.Settings(t, text+"guard web {\n protects "+guarded+"\n systemd nginx.service\n}\n", "VI_1", "VI_2", "VI_3", "VI_4")
		s.Trackers = append(s.Trackers, settings.Tracker{Tracker: ready.Tracker})
		return s
	}
	h := newHost(with("", "VI_3"))
	h.Post(ready)
	for _, step := range []struct {
		what, ended string
		next        *settings.Settings
		want        string
	}{
		{what: "a new group", next: with(group, "VI_3"), want: "VI_3+ VI_4"},
		{what: "one member has ended", ended: "VI_1", want: "VI_3+ VI_4"},
		{what: "so has the other", ended: "VI_2", want: "G VI_3+ VI_4"},
		{what: "the service moves", next: with(group, "VI_4"), want: "G VI_3 VI_4"},
		{what: "and moves back", next: with(group, "VI_3"), want: "G VI_3+ VI_4"},
	} {
		var got []node.Event
		if step.next != nil {
			h.Reload(step.next, nil)
			got = h.do()
		} else if got = h.do(node.End{Claim: step.ended}); !slices.Contains(got[:len(got)-1], node.Event(ready)) {
			t.Errorf("%s: the node does not hear again what the tracker has said, but %v", step.what, got)
		}
		if names := reconfigured(got); names != step.want {
			t.Errorf("%s: the node has %s, want %s", step.what, names, step.want)
		}
	}
	if h.Claims.Reloading() {
		t.Error("a claim still has old settings")
	}
}

// TestGroupWaitsForItsNewMember moves an instance into a running group. The group goes on with its old addresses until the node gets
// the new ones: only the node knows which of them another host has.
func TestGroupWaitsForItsNewMember(t *testing.T) {
	of := func(members string) *settings.Settings {
		return conftest.Settings(t, "vrrp_sync_group G {\n group {\n"+members+"\n }\n}\n", "VI_1", "VI_2")
	}
	h := newHost(of("VI_1"))
	has := func(when string, got []node.Event, want int) {
		t.Helper()
		i := slices.IndexFunc(got, func(ev node.Event) bool { _, is := ev.(node.Reconfigure); return is })
		if r, _ := got[max(i, 0)].(node.Reconfigure); len(r.Claims) != 1 || len(r.Claims[0].Instances) != want {
			t.Errorf("%s the node gets %+v, want the group with %d instances", when, got, want)
		}
		if n := len(h.Claims.Claim("G").Settings.Addresses); n != want {
			t.Errorf("%s the group has %d addresses, want %d", when, n, want)
		}
	}
	h.Reload(of("VI_1\nVI_2"), nil)
	has("while VI_2 is released", h.do(), 1)
	h.node.Then(node.End{Claim: "VI_2"})
	h.Post(node.Tick{})
	h.Advance()
	if h.Advance(); len(h.Claims.Claim("G").Settings.Addresses) != 1 {
		t.Error("the group has its new address before the node knows of it")
	}
	has("afterwards", h.do(), 2)
}

// TestGroupGetsItsSettingsTogetherWithTheNode renames a held group. Before the move is over, a second reload restores the old name and
// removes an instance. If the node learned of that removal earlier than the executor, it would tell the others that the instance's address
// is free, while the executor kept the address on the host. The order of the two names must not matter.
func TestGroupGetsItsSettingsTogetherWithTheNode(t *testing.T) {
	for old, renamed := range map[string]string{"A": "B", "B": "A"} {
		of := func(name string, members ...string) *settings.Settings {
			return conftest.Settings(t, "vrrp_sync_group "+name+" {\n group {\n"+strings.Join(members, "\n")+"\n }\n}\n", members...)
		}
		h := newHost(of(old, "VI_1", "VI_2"))
		bothHave := func(when string, got []node.Event, want int) {
			t.Helper()
			told := 0
			for _, ev := range got {
				if r, is := ev.(node.Reconfigure); is && len(r.Claims) == 1 {
					told = len(r.Claims[0].Instances)
				}
			}
			if kept := len(h.Claims.Claim(old).Settings.Addresses); told != want || kept != want {
				t.Errorf("%s, %s: the node has %d instances and the executor %d addresses, want %d", old, when, told, kept, want)
			}
		}
		moves := []node.Move{{Instance: "VI_1", From: old, To: renamed}, {Instance: "VI_2", From: old, To: renamed}}
		h.Reload(of(renamed, "VI_1", "VI_2"), moves)
		h.do()
		h.do(node.Begin{Claim: renamed})

		h.Reload(of(old, "VI_1"), nil)
		bothHave("while the renamed group is released", h.do(), 2)
		bothHave("afterwards", h.do(node.End{Claim: renamed}), 1)
	}
}

// TestResultsEndWithTheirClaim replaces a claim by one of the same name while work for the old one is still running.
func TestResultsEndWithTheirClaim(t *testing.T) {
	h := newHost(conftest.Settings(t, "", "VI_1", "VI_2"))
	arrives := func(of executor.Generation, ev node.Event) bool {
		h.Post(of.Result(ev))
		return slices.Contains(h.do(), ev)
	}
	stopped, rejoined := node.GuardsDone{Claim: "VI_1"}, node.RejoinDone{Claim: "VI_1"}
	old, other := h.Claims.Claim("VI_1").Generation, h.Claims.Claim("VI_2").Generation
	if !arrives(old, stopped) {
		t.Error("a running claim does not get its result")
	}

	h.do(node.End{Claim: "VI_1"}, node.Begin{Claim: "VI_1"})
	for _, ev := range []node.Event{stopped, rejoined} {
		if arrives(old, ev) {
			t.Errorf("the new claim gets the old claim's %T", ev)
		}
		if !arrives(h.Claims.Claim("VI_1").Generation, ev) {
			t.Errorf("the new claim does not get its own %T", ev)
		}
	}
	if !arrives(other, node.GuardsDone{Claim: "VI_2"}) {
		t.Error("a claim that the reload has left alone does not get its result")
	}
	if arrives(executor.Generation{}, stopped) {
		t.Error("the node gets the result of work that began before the claim")
	}
}

// TestReportsEndWithTheirMonitor ends a monitor while its report waits in the queue, as a new start of the services does.
func TestReportsEndWithTheirMonitor(t *testing.T) {
	h := newHost(conftest.Settings(t, "", "VI_1"))
	of, failed := h.Claims.Claim("VI_1").Generation, node.Event(node.GuardsDone{Claim: "VI_1", On: true, Err: errors.New("it has stopped")})
	ended := make(chan struct{})
	h.Post(of.Report(ended, failed))
	if !slices.Contains(h.do(), failed) {
		t.Error("the node does not get the report of a running monitor")
	}
	h.Post(of.Report(ended, failed))
	close(ended)
	if slices.Contains(h.do(), failed) {
		t.Error("the node gets the report of a monitor that has ended")
	}
}
