package settings

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/ocf"
	"github.com/solovip/solovip/node"
)

// guards adds a claim's guarded services.
func (s *Settings) guards(c *node.ClaimConfig, set *Claim) {
	for _, g := range inOrder(s.Config.Guards, c.Name) {
		one := service(g)
		c.Guards, c.GuardVersions = append(c.Guards, g.Name), append(c.GuardVersions, version(g.Always, g.Stateful.StayOut, guard.Fixed([]guard.Config{one})))
		if tries := g.Restarts + 1; tries > 0 && (c.GuardTries == 0 || tries < c.GuardTries) {
			c.GuardTries = tries // all are restarted together, so the smallest number counts
		}
		if c.GuardTimed = c.GuardTimed || g.Given.Start; g.Always || g.HasRoles() {
			c.GuardedAlways = true
			set.Always = append(set.Always, one)
		}
		if g.Always {
			continue
		}
		is := &c.Stateful
		is.Early, is.Roles = is.Early || g.Stateful.BeforeAddress, is.Roles || g.HasRoles()
		is.Alone = is.Alone || g.Stateful.Pacemaker != ""
		if g.Stateful.StayOut || g.HasRoles() && is.Guard == "" {
			is.Guard, is.StayOut, is.Rejoin = g.Name, g.Stateful.StayOut, len(g.Stateful.Rejoin.Args) > 0
		}
		c.Overlap = g.MayOverlap && (c.Overlap || !c.Guarded) // they start together, so all have to allow it
		c.Guarded, c.Services = true, append(c.Services, identity(g, s.Config.Cluster)...)
		if fromFile := g.KillTimeout > 0; fromFile && g.HasRoles() && !g.Given.Start {
			one.StartTimeout = guard.NoLimit // the node limits the promotion, while another one could serve
		}
		set.Guards = append(set.Guards, one)
	}
	c.GuardLimit, c.GuardKill = stopTimes(set.Guards)
}

// inOrder returns the guards of a claim in the order of their start: that of the file, but those before the address first.
func inOrder(all []config.Guard, claim string) []config.Guard {
	var early, late []config.Guard
	for _, g := range all {
		switch {
		case g.Protects != claim:
		case g.Stateful.BeforeAddress:
			early = append(early, g)
		default:
			late = append(late, g)
		}
	}
	return append(early, late...)
}

// stopTimes returns how long the services take to stop when the permission has ended, and the longest kill_timeout. Those that have
// one are killed all at once. The others are stopped one after the other.
func stopTimes(all []guard.Config) (limit, kill time.Duration) {
	for _, g := range all {
		if g.Grace > 0 {
			kill = max(kill, g.StopTimeout)
		} else {
			limit += g.StopTimeout + guardKill
		}
	}
	if kill > 0 {
		limit += kill + guardKill
	}
	return limit, kill
}

// guardKill is how long the kernel may take to end a killed service.
const guardKill = 500 * time.Millisecond

// identity returns the names by which nodes recognise that they guard the same service: the unit, or the name of the guard
// and a digest of its commands, because another file may have given the guard another name. If the commands start a unit,
// its name is among them, because another file may guard the unit itself.
func identity(g config.Guard, c *config.Cluster) []string {
	switch {
	case g.Systemd != "":
		return []string{g.Systemd}
	case len(g.Start.Args) == 0:
		return []string{g.Name}
	}
	sum := sha256.Sum256([]byte(neutral(fmt.Sprintf("%q %q", g.Start.Args, g.PIDFile), c)))
	names := []string{g.Name, filepath.Base(g.Start.Args[0]) + "-" + hex.EncodeToString(sum[:4])}
	if unit := startedUnit(g.Start.Args); unit != "" {
		names = append(names, unit)
	}
	return names
}

// neutral takes the names and addresses of the cluster's nodes out of a command: each node may have its own there.
func neutral(command string, c *config.Cluster) string {
	if c == nil {
		return command
	}
	var hosts []string
	for _, n := range c.Nodes {
		hosts = append(hosts, regexp.QuoteMeta(n.Name), regexp.QuoteMeta(n.Addr.String()))
	}
	slices.SortFunc(hosts, func(a, b string) int { return len(b) - len(a) }) // lb-10 before lb-1
	return regexp.MustCompile(`\b(`+strings.Join(hosts, "|")+`)\b`).ReplaceAllString(command, "%")
}

// starters are the programs that start units.
var starters = []string{"systemctl", "service", "invoke-rc.d"} //nolint:gochecknoglobals // a table

// startedUnit returns the systemd unit that a command starts, as `systemctl start nginx` or `service nginx start`, also
// through env or a shell; empty: none.
func startedUnit(args []string) string {
	words := slices.DeleteFunc(strings.Fields(strings.Join(args, " ")), func(a string) bool { return strings.HasPrefix(a, "-") })
	at := slices.IndexFunc(words, func(a string) bool { return slices.Contains(starters, filepath.Base(a)) })
	if at < 0 {
		return ""
	}
	unit, program := "", filepath.Base(words[at])
	switch words = words[at+1:]; {
	case len(words) < 2:
	case program == "systemctl" && strings.Contains(words[0], "start"): // restart and reload-or-restart, too
		unit = words[1]
	case program != "systemctl":
		unit = words[0]
	}
	if unit != "" && !strings.Contains(unit, ".") {
		unit += ".service"
	}
	return unit
}

// service returns how a guarded service is started, checked and stopped.
func service(g config.Guard) guard.Config {
	c := guard.Config{
		Name: g.Name, Systemd: g.Systemd, StopTimeout: g.StopTimeout, StartTimeout: g.StartTimeout, PIDFile: g.PIDFile,
		Start: guard.Command{Args: g.Start.Args}, Stop: guard.Command{Args: g.StopCmd.Args}, Status: guard.Command{Args: g.Status.Args},
		Health: guard.Command{Args: g.Health.Args}, HealthInterval: g.HealthInterval, HealthTimeout: g.HealthTimeout, HealthFall: g.HealthFall,
	}
	if g.HealthURL.Protocol != "" {
		c.HealthProbe = healthURL{g.HealthURL}
	}
	is := g.Stateful
	c.Stateful = guard.Stateful{
		Early: is.BeforeAddress, Promote: guard.Command{Args: is.Promote.Args}, Demote: guard.Command{Args: is.Demote.Args},
		Role: guard.Command{Args: is.Role.Args}, Rejoin: guard.Command{Args: is.Rejoin.Args},
	}
	if g.OCF.Type != "" {
		action := func(name string) guard.Command { return guard.Command{Args: []string{g.OCF.Path(), name}} }
		c.Start, c.Stop, c.Status, c.Env = action(ocf.Start), action(ocf.Stop), action(ocf.Monitor), g.OCF.Env(g.Name)
		if g.OCF.Promotable {
			c.Stateful.Promote, c.Stateful.Demote = action(ocf.Promote), action(ocf.Demote)
		}
	}
	if g.KillTimeout == 0 {
		return c // not read from a file: its maker knows one time only
	}
	if !g.Given.Start {
		if c.StartTimeout = guard.Patience; g.Systemd != "" {
			c.StartTimeout = guard.NoLimit
		}
	}
	switch { // a stop_timeout without a kill_timeout is both
	case !g.Given.Stop:
		c.Grace, c.StopTimeout = guard.NoLimit, g.KillTimeout
	case g.Given.Kill:
		c.Grace, c.StopTimeout = g.StopTimeout, g.KillTimeout
	}
	return c
}
