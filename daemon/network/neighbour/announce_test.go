package neighbour

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// holder returns the Announcer of a node that holds VI_1 for the time that is left, on a host without its interface.
func holder(t *testing.T, global string, left time.Duration) (*Announcer, *executor.Claim, *await.Log) {
	t.Helper()
	kernel, err := vip.Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kernel.Close() })
	log, claims := &await.Log{}, conftest.Claims(conftest.Settings(t, global, "VI_1"))
	c := claims.Claim("VI_1")
	c.Held, c.Until = true, boottime.Now().Add(left)
	return NewAnnouncer(background.New(t.Context(), log.Logger(), nil), claims, kernel), c, log
}

// TestNoAnnouncementAfterThePermission: a process that was slow must not draw the clients away from the next holder.
func TestNoAnnouncementAfterThePermission(t *testing.T) {
	cable.Pair(t)
	for left, want := range map[time.Duration]bool{time.Minute: true, -time.Millisecond: false} {
		d, _, log := holder(t, "", left)
		d.Announce(node.Announce{Instance: "VI_1", Count: 1})
		if tried := strings.Contains(log.String(), "interface eth0 does not exist"); tried != want {
			t.Errorf("with %v of the permission left: tried is %t, want %t", left, tried, want)
		}
	}
}

// TestSlowAnnouncementsEndWithTheHolding: with garp_interval they go on beside the loop, but not after the claim has moved.
func TestSlowAnnouncementsEndWithTheHolding(t *testing.T) {
	cable.Pair(t)
	for what, meanwhile := range map[string]func(*Announcer, *executor.Claim){
		"nothing":             func(*Announcer, *executor.Claim) {},
		"the release":         func(d *Announcer, c *executor.Claim) { _ = d.Release(c) },
		"the permission ends": func(d *Announcer, c *executor.Claim) { c.Until = boottime.Now(); d.Extend([]*executor.Claim{c}) },
	} {
		d, c, log := holder(t, "global_defs {\n vrrp_garp_interval 0.001\n}\n", time.Minute)
		busy := make(chan struct{})
		here := cable.Current(t)
		d.bg.Lanes.Run("garp eth0", func(context.Context) { here.Enter(t); <-busy })
		d.Announce(node.Announce{Instance: "VI_1", Count: 1})
		meanwhile(d, c)
		close(busy)
		if err := d.bg.Work.Wait(); err != nil {
			t.Fatal(err)
		}
		if tried := strings.Contains(log.String(), "interface eth0 does not exist"); tried != (what == "nothing") {
			t.Errorf("after %s: tried is %t", what, tried)
		}
	}
}
