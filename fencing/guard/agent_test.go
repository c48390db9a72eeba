package guard_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/host/ocf"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// agentConfig returns the configuration for an agent at a path. parameters are names and values in turn.
func agentConfig(t *testing.T, a ocf.Agent, path string, parameters ...string) guard.Config {
	t.Helper()
	for i := 0; i < len(parameters); i += 2 {
		a.Parameters = append(a.Parameters, ocf.Parameter{Name: parameters[i], Value: parameters[i+1]})
	}
	action := func(name string) guard.Command { return guard.Command{Args: []string{path, name}} }
	cfg := guard.Config{
		Name: "resource", RunDir: t.TempDir(), Start: action(ocf.Start), Stop: action(ocf.Stop), Status: action(ocf.Monitor),
		StopTimeout: limit, StartTimeout: limit, HealthInterval: 50 * time.Millisecond, HealthTimeout: limit,
	}
	if cfg.Env = append(a.Env(cfg.Name), "HA_RSCTMP="+cfg.RunDir, "HA_LOGFACILITY=none"); a.Promotable {
		cfg.Always, cfg.Stateful.Promote, cfg.Stateful.Demote = true, action(ocf.Promote), action(ocf.Demote)
	}
	return cfg
}

// debians returns the configuration for an agent of the package resource-agents.
func debians(t *testing.T, name string, parameters ...string) guard.Config {
	t.Helper()
	a, _ := ocf.Named(name)
	if _, err := os.Stat(a.Path()); err != nil {
		t.Skipf("needs the package resource-agents (make deps): %v", err)
	}
	return agentConfig(t, a, a.Path(), parameters...)
}

// scripted returns the configuration for an agent whose actions are in a shell's case statement.
func scripted(t *testing.T, promotable bool, cases string) (cfg guard.Config, dir string) {
	t.Helper()
	dir = t.TempDir()
	path := script(t, dir, "agent", "echo $1 >>@DIR@/calls\ncase $1 in\n"+cases+"\nesac").Args[0]
	return agentConfig(t, ocf.Agent{Provider: "test", Type: "agent", Promotable: promotable}, path), dir
}

func TestAgentExitCodes(t *testing.T) {
	for code, state := range map[int]guard.State{
		0: guard.Running, 1: guard.Running, 2: guard.Unknown, 3: guard.Unknown, 4: guard.Unknown, 5: guard.Unknown, 6: guard.Unknown, 7: guard.Stopped,
		8: guard.Running, 9: guard.Running, 127: guard.Unknown, 190: guard.Running, 191: guard.Running,
	} {
		cfg, _ := scripted(t, false, fmt.Sprintf("monitor) exit %d;;", code))
		g, err := guard.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := g.Running(t.Context()); got != state {
			t.Errorf("monitor exits with %d: %v (%v), want %v", code, got, err, state)
		}
		if err := g.Start(t.Context(), nil); code != 7 && (err == nil) != ocf.Code(code).Runs() {
			t.Errorf("monitor exits with %d: start: %v", code, err)
		}
		g.Close()
	}
}

func TestAgentStopsOnlyIfBothSaySo(t *testing.T) {
	for stop, why := range map[string]string{"rm -f @DIR@/on; exit 1": "exit status 1 (failed)", "exit 0": "the service is still running"} {
		cfg, _ := scripted(t, false, "start) touch @DIR@/on;; stop) "+stop+";; monitor) test -e @DIR@/on || exit 7;;")
		if stop == "exit 0" {
			cfg.StopTimeout = time.Second // it runs out
		}
		g := newGuard(t, cfg)
		start(t, g)
		if err := g.Stop(t.Context()); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("stop is %q: %v, want %q", stop, err, why)
		}
	}
}

func TestAgentCleansUpAfterAFailedStart(t *testing.T) {
	cfg, dir := scripted(t, false, `start) echo "ocf-exit-reason:no device in $OCF_RESKEY_CRM_meta_timeout ms" >&2; exit 5;; monitor) exit 7;;`)
	err := newGuard(t, cfg).Start(t.Context(), nil)
	const want = "exit status 5 (a required component is not installed)), after printing \u201cocf-exit-reason:no device in 1"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("start: %v", err)
	}
	if calls, _ := os.ReadFile(filepath.Join(dir, "calls")); !strings.HasPrefix(string(calls), "monitor\nstart\nstop\n") {
		t.Errorf("the agent was called with %q", calls)
	}
}

// An agent that refuses its parameters has started nothing, and must not keep the claim from being released.
func TestAgentThatRefusesBlocksNothing(t *testing.T) {
	for _, cases := range []string{"*) exit 6;;", "monitor) exit 7;; *) exit 5;;"} {
		cfg, _ := scripted(t, false, cases)
		g := newGuard(t, cfg)
		if err := g.Start(t.Context(), nil); err == nil {
			t.Errorf("%s: it has started", cases)
		}
		if err := g.Stop(t.Context()); err != nil {
			t.Errorf("%s: %v", cases, err)
		}
	}
	cfg, _ := scripted(t, false, "start) touch @DIR@/on;; stop) touch @DIR@/broken; exit 5;; monitor) test -e @DIR@/broken && exit 5; test -e @DIR@/on || exit 7;;")
	g := newGuard(t, cfg)
	if start(t, g); g.Stop(t.Context()) == nil {
		t.Error("a resource that was started counts as stopped, because its agent has broken")
	}
}

func TestAgentHasRoles(t *testing.T) {
	cfg, dir := scripted(t, true, `start|demote) echo 0 >@DIR@/code;; stop) rm -f @DIR@/code;; monitor) exit $(cat @DIR@/code || echo 7);;
promote) test "$OCF_RESKEY_CRM_meta_promotable" = true && echo 8 >@DIR@/code;;`)
	service := newGuard(t, cfg)
	role, err := guard.NewRole(cfg, service)
	if err != nil {
		t.Fatal(err)
	}
	start(t, service)
	want(t, role, guard.Stopped)
	start(t, role)
	if err := role.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	want(t, role, guard.Stopped)
	want(t, service, guard.Running)
	if calls, _ := os.ReadFile(filepath.Join(dir, "calls")); strings.ReplaceAll(string(calls), "monitor\n", "") != "start\npromote\ndemote\n" {
		t.Errorf("the agent was called with %q", calls)
	}
}

func TestAgentDummyIsWatched(t *testing.T) {
	state := filepath.Join(t.TempDir(), "state")
	g := newGuard(t, debians(t, "ocf:heartbeat:Dummy", "state", state))
	want(t, g, guard.Stopped)
	start(t, g)
	if err := os.Remove(state); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	if err := g.Watch(ctx); !strings.Contains(err.Error(), "exit status 7 (not running)") {
		t.Errorf("watch: %v", err)
	}
}

// The successor of a dead daemon has only the run file, which has to be enough to stop the resource by its agent.
func TestAgentAnythingIsKilledByASuccessor(t *testing.T) {
	needs.Cgroups(t)
	pidFile := filepath.Join(t.TempDir(), "pid")
	cfg := debians(t, "heartbeat:anything", "binfile", "/usr/bin/sleep", "cmdline_options", "600", "pidfile", pidFile)
	start(t, newGuard(t, cfg))
	pid := pidIn(t, pidFile)
	left, err := guard.Adopt(cfg.RunDir, nil, nil, nil)
	if err != nil || len(left) != 1 {
		t.Fatalf("%d guards are adopted: %v", len(left), err)
	}
	defer left[0].Close()
	if err := left[0].Kill(t.Context()); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the process has ended", func() bool { return !alive(pid) })
}

func TestAgentIsInspected(t *testing.T) {
	dummy := debians(t, "heartbeat:Dummy")
	dummy.Stateful.Promote = dummy.Start
	for why, cfg := range map[string]guard.Config{
		`has no parameter direktory; did you mean "directory"?`: debians(t, "heartbeat:Filesystem", "device", "/dev/null", "direktory", "/mnt", "fstype", "ext4"),
		"needs the parameter fstype":                            debians(t, "heartbeat:Filesystem", "device", "/dev/null", "directory", "/mnt"),
		"rejects the parameters on this host: exit status 2":    debians(t, "heartbeat:Dummy", "state", "/no/such/directory/state"),
		"does not support the promote action":                   dummy,
	} {
		doubts, err := guard.Inspect(t.Context(), cfg)
		if err != nil || len(doubts) == 0 || !strings.Contains(doubts[0].Text+"; "+doubts[0].Remedy, why) {
			t.Errorf("%+v, %v; want %q", doubts, err, why)
		}
	}
	if doubts, err := guard.Inspect(t.Context(), debians(t, "heartbeat:Dummy")); len(doubts) > 0 || err != nil {
		t.Errorf("doubts about a sound resource: %+v, %v", doubts, err)
	}
}
