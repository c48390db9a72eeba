package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/await"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/daemon"
)

// These tests are programs written against the first release. apidiff does not follow an alias into another package,
// so it takes the compiler to show that they work.

//nolint:staticcheck // it uses the former names
func TestAClientOfTheFirstRelease(t *testing.T) {
	for verdict, want := range map[health.Verdict]node.Safety{health.OK: node.Safe, health.Degraded: node.Degraded, health.Unsafe: node.Unsafe} {
		dir := t.TempDir()
		serveAs(t, dir, control.Server{Snapshot: func() node.Snapshot {
			s := node.Snapshot{
				Node: "lb01", Peers: []node.PeerSnapshot{{Name: "lb02"}}, Witness: &node.WitnessSnapshot{}, Watchdog: &node.WatchdogSnapshot{},
				Claims: []node.ClaimSnapshot{{
					Name: "VI_1", Holder: "lb01", Instances: []node.InstanceSnapshot{{VRID: 51}},
					Conflicts: []node.ConflictSnapshot{}, Fenced: &node.FencedSnapshot{},
				}},
			}
			s.Judge([]health.Problem{{Level: verdict}}, "")
			return s
		}})
		client, err := control.Dial(dir)
		if err != nil {
			t.Fatal(err)
		}
		seen := errors.New("seen")
		look := func(s node.Snapshot) error {
			if s.Safety != want || s.Claims[0].Holder != "lb01" || s.Claims[0].Guards != "" {
				t.Errorf("got %+v, want it %s", s, want)
			}
			for _, page := range []string{text.Status(s, time.Now(), 80), text.Fence(s, 80), text.Why(s, s.Claims[0], 80)} {
				if !strings.Contains(page, "VI_1") {
					t.Errorf("the claim is missing in:\n%s", page)
				}
			}
			return seen
		}
		s, err := client.Snapshot(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_ = look(s) // its error only ends a watch
		if err := client.Watch(t.Context(), look); !errors.Is(err, seen) {
			t.Errorf("watch: %v", err)
		}
	}
}

//nolint:staticcheck // it uses the former names
func TestAReaderOfConfigurationsOfTheFirstRelease(t *testing.T) {
	file := filepath.Join(t.TempDir(), "solovip.conf")
	if err := os.WriteFile(file, []byte(`
cluster edge {
	node n1 192.0.2.11
	node n2 192.0.2.12
	insecure on
}
witness {
	endpoints http://192.0.2.13:2379
	timing 2 8 12
}
fencing {
	watchdog preferred
}
vrrp_instance VI_1 {
	interface eth0
	virtual_router_id 1
	virtual_ipaddress {
		192.0.2.100
	}
	notify_master /bin/true
}`), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, report := config.Load(file, config.Options{})
	if report.HasErrors() {
		t.Fatal(report.Errors())
	}
	var master config.Command = cfg.Instances[0].Notify.Master
	if master.Text != "/bin/true" {
		t.Errorf("notify_master is %+v", master)
	}
	timing, err := daemon.Timing(cfg)
	if err != nil || timing.Hold != 8*time.Second {
		t.Fatalf("the timing is %v: %v", timing, err)
	}
	var all []daemon.Takeover = daemon.Takeovers(cfg, timing)
	if len(all) != 1 || all[0].Instance != "VI_1" || all[0].Expected == all[0].VRRPAlone {
		t.Errorf("the take-overs are %+v", all)
	}
	if timeout, _, err := daemon.Watchdog(cfg); err != nil || timeout <= 0 || timeout > timing.Wait {
		t.Errorf("the watchdog counts %v: %v", timeout, err)
	}
}

//nolint:staticcheck // it uses the former names
func TestACheckOfTheFirstRelease(t *testing.T) {
	file := filepath.Join(t.TempDir(), "weight")
	if err := os.WriteFile(file, []byte("0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	checker := config.Checker{Check: config.FileCheck{File: config.TrackFile{Path: file}, Weight: 1}}
	w, err := probe.NewWatcher(checker, probe.Options{Log: new(await.Log).Logger(), Files: new(probe.Files)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	var got probe.Outcome
	w.Watch(ctx, func(o probe.Outcome) {
		got = o
		cancel()
	})
	if !got.OK {
		t.Errorf("got %+v", got)
	}
}
