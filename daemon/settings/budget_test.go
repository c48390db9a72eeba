package settings

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness"
)

func TestNextHolderWaitsLongerOnlyWhereItHasTo(t *testing.T) {
	const ms = time.Millisecond
	usual := witness.Auto(time.Second, 3)
	quickening := witness.Fast()
	quickening.Follow = 300 * ms
	for name, row := range map[string]struct {
		timing      witness.Timing
		limit, wait time.Duration
	}{
		"the defaults":                {usual, 2500 * ms, 2500 * ms},
		"a distant witness":           {witness.WAN(), 2500 * ms, 2500 * ms},
		"a short kill_timeout":        {usual, 1000 * ms, 2440 * ms},
		"fast":                        {witness.Fast(), 2500 * ms, 2935 * ms},
		"fast, a short kill_timeout":  {witness.Fast(), 1000 * ms, 2935 * ms},
		"fast, a long kill_timeout":   {witness.Fast(), 5000 * ms, 5000 * ms},
		"faster, as renewals allow":   {quickening, 1000 * ms, 3275 * ms},
		"faster, a long kill_timeout": {quickening, 5000 * ms, 5100 * ms},
	} {
		if got := row.limit + guardLate(row.timing, row.limit, 0); got != row.wait {
			t.Errorf("%s: the next holder waits %v, want %v", name, got, row.wait)
		}
	}
}

func TestNextHolderWaitsForTheStopCommand(t *testing.T) {
	const ms = time.Millisecond
	type guards = []config.Guard
	usual := witness.Auto(time.Second, 3)
	guard := func(name string, kill time.Duration, change func(*config.Guard)) config.Guard {
		g := config.Guard{Name: name, Protects: "VI_1", KillTimeout: kill, StopTimeout: kill}
		change(&g)
		return g
	}
	process := func(g *config.Guard) { g.Start.Args = []string{"serve"} }
	mount := func(g *config.Guard) { g.StopCmd.Args = []string{"umount"} }
	agent := func(g *config.Guard) { g.OCF.Type = "Filesystem" }
	unit := func(g *config.Guard) { g.Systemd = "some.service" }
	overlapping := func(g *config.Guard) { g.StopCmd.Args, g.MayOverlap = []string{"stop"}, true }
	onlyStopTimeout := func(g *config.Guard) { g.StopCmd.Args, g.Given.Stop = []string{"stop"}, true }
	for name, row := range map[string]struct {
		timing       witness.Timing
		guards       guards
		endingByKill []string
		wait         time.Duration
	}{
		"a process":                {usual, guards{guard("a", 2000*ms, process)}, nil, 2500 * ms},
		"a stop command":           {usual, guards{guard("a", 2000*ms, mount)}, nil, 4440 * ms},
		"an OCF agent":             {usual, guards{guard("a", 2000*ms, agent)}, nil, 4440 * ms},
		"fast":                     {witness.Fast(), guards{guard("a", 5000*ms, mount)}, nil, 7935 * ms},
		"only stop_timeout":        {usual, guards{guard("a", 10000*ms, onlyStopTimeout)}, nil, 12440 * ms},
		"a unit":                   {usual, guards{guard("a", 2000*ms, unit)}, nil, 4440 * ms},
		"a unit that SIGKILL ends": {usual, guards{guard("a", 2000*ms, unit)}, []string{"a"}, 2500 * ms},
		"one of two units":         {usual, guards{guard("a", 3000*ms, unit), guard("b", 2000*ms, unit)}, []string{"a"}, 4440 * ms},
		"two stop commands":        {usual, guards{guard("a", 3000*ms, mount), guard("b", 2000*ms, mount)}, nil, 5440 * ms},
		"with may_overlap":         {usual, guards{guard("a", 2000*ms, overlapping), guard("b", 2000*ms, process)}, nil, 2500 * ms},
	} {
		s, c := Settings{Config: &config.Config{Guards: row.guards}}, node.ClaimConfig{Name: "VI_1"}
		s.guards(&c, &Claim{})
		limit := c.GuardLimit
		setGuardWaits(&c, row.timing, row.guards)
		if got := c.GuardWait(row.endingByKill); got != row.wait {
			t.Errorf("%s: the next holder waits %v, want %v", name, got, row.wait)
		}
		if c.GuardLimit != limit {
			t.Errorf("%s: the limit from which the watchdog's timeout follows has changed to %v", name, c.GuardLimit)
		}
	}
}

func TestWaitAssumesTheWatchdogOfTheShippedUnits(t *testing.T) {
	want := fmt.Sprintf("\nWatchdogSec=%v\n", (systemdKillsWithin - guardKill).Seconds())
	for _, file := range []string{"systemd/solovip.service", "package/keepalived/00-stand-in.conf"} {
		text, err := os.ReadFile("../../deploy/" + file)
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q (%v)", file, want, err)
		}
	}
}
