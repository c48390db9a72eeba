package executor_test

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/placer"
)

// host notes the calls of an executor. lab/sim shows what they do to a cluster.
type host struct {
	*executor.Executor
	node   conftest.Node
	now    time.Time
	calls  []string
	known  map[string]bool
	fails  map[string]error // by call
	stalls string           // this call takes a minute
}

// newHost returns a host on which the claims of the settings have begun.
func newHost(s *settings.Settings) *host {
	h := &host{now: time.Unix(100, 0), known: map[string]bool{}}
	h.Executor = executor.New(executor.Config{
		Node: &h.node, Claims: conftest.Claims(s), Clock: parts{h}, Gate: parts{h}, Placer: parts{h}, Journal: parts{h}, Services: parts{h}, Effects: parts{h},
		Before: []executor.Resource{resource{h: h, name: "first"}}, After: []executor.Resource{resource{h: h, name: "last"}},
	})
	for name := range s.Claims {
		h.do(node.Begin{Claim: name})
	}
	return h
}

func (h *host) do(actions ...node.Action) []node.Event { return h.node.Do(h.Executor, actions...) }

func (h *host) call(name string) error {
	if h.calls = append(h.calls, name); name == h.stalls {
		h.now = h.now.Add(time.Minute)
	}
	return h.fails[name]
}

// parts is the host as the executor sees it.
type parts struct{ h *host }

func (p parts) Now() time.Time                        { return p.h.now }
func (p parts) Wake() time.Time                       { return p.h.now }
func (parts) Beat()                                   {}
func (parts) Guard([]netip.Addr) error                { return nil }
func (p parts) Arm(_ time.Time, a []netip.Addr) error { return p.h.call(fmt.Sprint("arm ", len(a))) }
func (p parts) Prolong(time.Time, []netip.Addr) error { return p.h.call("prolong") }
func (p parts) Shut([]netip.Addr) error               { return p.h.call("shut") }
func (p parts) Unguard([]netip.Addr) error            { return p.h.call("unguard") }
func (parts) Moved(string, holding.Address) bool      { return false }
func (p parts) Knows(claim string) bool               { return p.h.known[claim] }
func (parts) RecordAddresses(*executor.Claim) error   { return nil }
func (parts) Settle(string)                           {}
func (p parts) Forget(string)                         { _ = p.h.call("forget") }
func (parts) Probe([]node.ProbeAddresses)             {}

func (parts) Extend([]placer.Extension) map[string]bool                 { return nil }
func (parts) Answers(_ string, all []holding.Address) []holding.Address { return all }

func (p parts) Hold(string, []holding.Address, func() time.Duration) error { return p.h.call("add") }

func (p parts) Drop(_ string, all []holding.Address) ([]holding.Address, error) {
	return all, p.h.call("remove")
}

func (p parts) Record(claims ...*executor.Claim) error {
	if p.h.known[claims[0].Name] {
		return nil
	}
	err := p.h.call("record")
	for _, c := range claims {
		p.h.known[c.Name] = err == nil
	}
	return err
}

func (p parts) Do(a node.Action) node.Event {
	_ = p.h.call(fmt.Sprintf("%T", a))
	return nil
}

func (p parts) Start(node.StartGuards) { _ = p.h.call("start") }
func (p parts) Stop(node.StopGuards)   { _ = p.h.call("stop") }
func (parts) Hurry(node.HurryGuards)   {}
func (parts) Rejoin(node.Rejoin)       {}

type resource struct {
	executor.Untimed
	h    *host
	name string
}

func (r resource) Acquire(*executor.Claim) error { return r.h.call("+" + r.name) }
func (r resource) Release(*executor.Claim) error { return r.h.call("-" + r.name) }
func (r resource) Verify(*executor.Claim) error  { return r.h.fails["?"+r.name] }

func (r resource) Part(*executor.Claim, []holding.Address) { _ = r.h.call("part " + r.name) }

// TestLastWord: resources get it before the gate is shut, and not after the permission has ended.
func TestLastWord(t *testing.T) {
	for stalls, want := range map[string]string{
		"":              "part last, part first, shut",
		"part last":     "part last, shut",
		"node.Announce": "shut",
	} {
		h, until := newHost(conftest.Settings(t, "", "A")), time.Unix(103, 0)
		h.stalls = stalls
		h.do(node.ArmGate{Claim: "A", Until: until}, node.AddAddresses{Claim: "A", Until: until}, node.Announce{Instance: "A"})
		h.calls = nil
		h.do(node.ShutGate{Claim: "A"})
		if got := strings.Join(h.calls, ", "); got != want {
			t.Errorf("frozen in %q: got %s, want %s", stalls, got, want)
		}
	}
}

// TestOrderOfEffects: nothing is on the host before its record and its gate, nothing is added after a failure or after the permission,
// and the node learns of a release only when all is gone.
func TestOrderOfEffects(t *testing.T) {
	until, refused := time.Unix(103, 0), errors.New("refused")
	take := func(claim string) []node.Action {
		return []node.Action{node.ArmGate{Claim: claim, Until: until}, node.AddAddresses{Claim: claim, Until: until}, node.Announce{Instance: claim}}
	}
	serve := node.StartGuards{Claim: "A", Until: until}
	release := []node.Action{node.ShutGate{Claim: "A"}, node.RemoveAddresses{Claim: "A"}}
	for _, c := range []struct {
		name           string
		actions        []node.Action
		fails          map[string]error
		stalls         string
		calls, results string
	}{
		{"a take", take("A"), nil, "", "record, arm 1, +first, add, +last, node.Announce", "ok"},
		{
			"two takes share record and gate", append(take("A"), take("B")...), nil, "",
			"record, arm 2, +first, add, +last, +first, add, +last, node.Announce, node.Announce", "ok ok",
		},
		{"no record", take("A")[:2], map[string]error{"record": refused}, "", "record", "failed failed"},
		{"no gate", take("A")[:2], map[string]error{"arm 1": refused}, "", "record, arm 1", "failed failed"},
		{"a resource fails", take("A")[:2], map[string]error{"+first": refused}, "", "record, arm 1, +first", "failed"},
		{"frozen before the addresses", take("A")[:2], nil, "+first", "record, arm 1, +first", "failed"},
		{"frozen during the last resource", take("A")[:2], nil, "+last", "record, arm 1, +first, add, +last", "failed"},
		{"services", append(take("A")[:2], serve), nil, "", "record, arm 1, +first, add, +last, start", "ok"},
		{"no services without addresses", append(take("A")[:2], serve), map[string]error{"record": refused}, "", "record", "failed failed"},
		{"services before the address", []node.Action{node.StartGuards{Claim: "A", Until: until, Before: true}}, nil, "", "start", ""},
		{"frozen before the services", append(take("A"), serve), nil, "node.Announce", "record, arm 1, +first, add, +last, node.Announce", "ok"},
		{"a release", release, nil, "", "shut, -last, remove, unguard, -first, forget", "ok"},
		{"an address stays", release, map[string]error{"remove": refused}, "", "shut, -last, remove", "failed"},
		{"a release takes longer", release, map[string]error{"?last": executor.ErrPending}, "", "shut, -last, remove, unguard, -first, forget", ""},
	} {
		h := newHost(conftest.Settings(t, "", "A", "B"))
		h.fails, h.stalls = c.fails, c.stalls
		var results []string
		for _, ev := range h.do(c.actions...) {
			if done, is := ev.(node.AddressesDone); is {
				results = append(results, map[bool]string{true: "ok", false: "failed"}[done.Err == nil])
			}
		}
		if calls, results := strings.Join(h.calls, ", "), strings.Join(results, " "); calls != c.calls || results != c.results {
			t.Errorf("%s:\n got %s; %s\nwant %s; %s", c.name, calls, results, c.calls, c.results)
		}
	}
}

// TestNoRepairDuringARelease lets a release fail halfway. The resources that are already gone look as if another program had removed
// them, but must not come back, because the node is giving the claim up.
func TestNoRepairDuringARelease(t *testing.T) {
	for _, failing := range []string{"-last", "remove", "-first"} {
		h, until := newHost(conftest.Settings(t, "", "A")), time.Unix(103, 0)
		take := []node.Action{node.ArmGate{Claim: "A", Until: until}, node.AddAddresses{Claim: "A", Until: until}}
		repairs := func() string {
			h.calls = nil
			h.Repair([]string{"A"})
			return strings.Join(h.calls, ", ")
		}
		h.do(take...)
		h.fails = map[string]error{failing: errors.New("refused")}
		h.do(node.ShutGate{Claim: "A"}, node.RemoveAddresses{Claim: "A"})
		if got := repairs(); got != "" {
			t.Errorf("after %s has failed, a repair calls %s", failing, got)
		}

		h.fails = nil
		h.do(node.RemoveAddresses{Claim: "A"})
		h.do(take...)
		if got, want := repairs(), "+first, add, +last"; got != want {
			t.Errorf("when the claim is held again, a repair calls %q, want %q", got, want)
		}
	}
}
