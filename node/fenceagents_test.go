package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/node/diagnose"
)

// fencingBackup is a backup that would have to switch its holder n2 off.
const fencingBackup = "node mode=veto peers=n2 isolation=fence\n" + backupScene + "\n"

// fenceAgentsOf reads the arguments of the script command `agents`.
func fenceAgentsOf(words []string) FenceAgentsTested {
	ev := FenceAgentsTested{Agents: []diagnose.FenceAgent{}}
	for _, word := range words {
		peer, state, _ := strings.Cut(word, ":")
		ev.Agents = append(ev.Agents, diagnose.FenceAgent{Peer: peer, Program: "fence_" + state, Broken: state == "broken"})
	}
	return ev
}

func TestFenceAgentsInTheStatus(t *testing.T) {
	const leaseBackup = "node mode=lease peers=n2\n" + leasedScene + "\n"
	const fencingHolder = "node mode=veto peers=n2 isolation=fence\nstart\npeer n2 priority=100\nrun 10s\n"
	isAgent := func(p health.Problem) bool { return p.Kind == health.FenceAgent }
	for _, c := range []struct {
		name, scene      string
		problem, warning bool
	}{
		{"not listed yet", fencingBackup + "run 1s", false, false},
		{"working", fencingBackup + "agents n2:works", false, false},
		{"broken", fencingBackup + "agents n2:broken", true, false},
		{"none for the holder", fencingBackup + "agents", true, false},
		{"one of two broken", fencingBackup + "agents n2:broken n2:works", false, true},
		{"repaired", fencingBackup + "agents n2:broken\nrun 2s\nagents n2:works", false, false},
		{"broken on the holder", fencingHolder + "agents n2:broken", false, true},
		{"only shortens a wait", leaseBackup + "agents n2:broken", false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := scene(t, c.scene+"\nrun 2s")
			if slices.ContainsFunc(got.Problems, isAgent) != c.problem || slices.ContainsFunc(got.Warnings, isAgent) != c.warning {
				t.Errorf("problems: %v\nwarnings: %v", got.Problems, got.Warnings)
			}
			if got.Failover == nil || got.Failover.Ready == c.problem {
				t.Errorf("%v", got.Failover)
			}
		})
	}
}

// An account that may only read passes every test, and fails when the agent has to switch.
func TestFailedShotIsTheCauseOfTheOutage(t *testing.T) {
	got := scene(t, fencingBackup+"agents n2:works\nfail agent not allowed\npeer n2 silent\npeer n2 dead\nadvert n2 off\nrun 45s")
	i := slices.IndexFunc(got.Problems, func(p health.Problem) bool { return p.Kind == health.NoHolder })
	if i < 0 || got.Problems[i].Cause.Kind != health.FenceAgent || !strings.Contains(got.Problems[i].Text, "fence_works") {
		t.Errorf("%+v", got.Problems)
	}
}
