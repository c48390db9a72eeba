package daemon

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/report/monitor"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/node"
)

// daemonWith returns a daemon with these settings that has opened nothing.
func daemonWith(t *testing.T, s *settings.Settings) (*daemon, *await.Log) {
	t.Helper()
	log := &await.Log{}
	d := newDaemon(t.Context(), Options{Logger: log.Logger(), Notify: func(string) {}, StateDir: t.TempDir()})
	t.Cleanup(d.notifier.Close)
	d.claims.Use(s)
	return d, log
}

// TestStartDelay: vrrp_delay_after_boot counts from the boot, and the longer of the two delays applies.
func TestStartDelay(t *testing.T) {
	up := restart.SinceBoot(boottime.Now())
	for _, tt := range []struct {
		global config.Global
		want   time.Duration
	}{
		{config.Global{}, 0},
		{config.Global{StartupDelay: 3 * time.Second}, 3 * time.Second},
		{config.Global{DelayAfterBoot: up / 2}, 0},
		{config.Global{DelayAfterBoot: up + time.Hour}, time.Hour},
		{config.Global{StartupDelay: 2 * time.Hour, DelayAfterBoot: up + time.Hour}, 2 * time.Hour},
	} {
		d, _ := daemonWith(t, &settings.Settings{Config: &config.Config{Global: tt.global}})
		if got := d.startDelay(); got > tt.want || got < tt.want-time.Minute {
			t.Errorf("%v, %v after the boot: %v, want %v", tt.global.StartupDelay, tt.global.DelayAfterBoot, got, tt.want)
		}
	}
}

// TestNoStartDelayAfterATakeOver: the service has started long ago, also if the node is a standby and holds nothing.
func TestNoStartDelayAfterATakeOver(t *testing.T) {
	d, _ := daemonWith(t, &settings.Settings{Config: &config.Config{Global: config.Global{StartupDelay: time.Hour}}})
	d.recovery.Left = &restart.Left{}
	if got := d.startDelay(); got != 0 {
		t.Errorf("it waits %v", got)
	}
}

// TestLateStateOfALink: a program that takes over waits for the state of its interfaces, also on a busy host. Without it they would
// count as down, and what was left in place would be let go.
func TestLateStateOfALink(t *testing.T) {
	s := conftest.Settings(t, "", "VI_1")
	in := &s.Node.Claims[0].Instances[0]
	in.VRRP.Source = netip.MustParseAddr("10.0.0.1")
	in.Tracks = []node.Track{{Tracker: node.Tracker{Kind: node.Interface, Name: "lo"}}}
	synctest.Test(t, func(t *testing.T) {
		d, _ := daemonWith(t, s)
		d.recovery.Adopted = map[string]node.Kept{"VI_1": {}}
		d.host.Run, d.records.Store, d.monitor = &runstate.State{}, &member.Store{}, &monitor.Monitor{}
		var err error
		if d.node, err = node.New(s.Node, node.Restored{Kept: d.recovery.Adopted}); err != nil {
			t.Fatal(err)
		}
		d.connect(nil)
		const late = 3 * releaseWithin
		time.AfterFunc(late, func() { d.bg.Events <- node.Link{Interface: "lo", Up: true} })
		began := time.Now()
		if d.firstState(t.Context(), false); time.Since(began) != late {
			t.Errorf("the node starts after %v, and the state came after %v", time.Since(began), late)
		}
	})
}

// TestFailingStartIsToldOnce: a service that cannot be started is tried each second.
func TestFailingStartIsToldOnce(t *testing.T) {
	d, l := daemonWith(t, &settings.Settings{})
	for range 5 {
		d.tell(node.Tell{Level: node.Warning, Claim: "VI_1", Text: "the guarded services cannot be started", Why: "exit status 1", Often: true})
	}
	if n := strings.Count(l.String(), "cannot be started"); n != 1 {
		t.Errorf("%d lines, want 1:\n%s", n, l.String())
	}
}
