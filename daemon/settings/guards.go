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
	"github.com/solovip/solovip/internal/host/ocf"
	"github.com/solovip/solovip/node"
)

// This file translates the guard blocks of the configuration. A guard describes one service that solovip starts and stops for a claim.
//
// A service normally runs only on the claim's holder. With `run_on always` (Always) it runs on every node. A service with roles, such as a
// database, is both: its server runs on every node, and the holder promotes it to primary.

// guards translates the guard blocks of one claim. It fills set with what the daemon needs to run each service, and c with a summary of all
// the services, on which package node bases its decisions.
func (s *Settings) guards(c *node.ClaimConfig, set *Claim) {
	for _, g := range inOrder(s.Config.Guards, c.Name) {
		one := service(g)
		// The version is a digest of the settings that a reload cannot change while the service runs.
		c.Guards, c.GuardVersions = append(c.Guards, g.Name), append(c.GuardVersions, version(g.Always, g.Stateful.StayOut, guard.Fixed([]guard.Config{one})))
		// GuardTries is how many failures in a row make the node give the claim up: the first failure, and one for each restart. A guard
		// with unlimited restarts has Restarts -1 and is skipped. If all guards are like that, GuardTries stays 0, which means never.
		if tries := g.Restarts + 1; tries > 0 && (c.GuardTries == 0 || tries < c.GuardTries) {
			c.GuardTries = tries // all are restarted together, so the smallest number counts
		}
		// Given says which timeouts the block sets explicitly, so GuardTimed becomes true if any guard has a start_timeout.
		if c.GuardTimed = c.GuardTimed || g.Given.Start; g.Always || g.HasRoles() {
			c.GuardedAlways = true
			set.Always = append(set.Always, one)
		}
		if g.Always {
			continue
		}
		is := &c.Stateful
		is.Early, is.Roles = is.Early || g.Stateful.BeforeAddress, is.Roles || g.HasRoles()
		// Pacemaker is set if the guard's OCF resource agent relies on a part of Pacemaker. solovip then cannot tell whether a replica
		// follows the primary. With Alone, each new holder assumes that none does, and marks the other nodes' data as outdated.
		is.Alone = is.Alone || g.Stateful.Pacemaker != ""
		// For a service with data, the cluster records which node ran it last, so that a node with old data does not serve. With stay_out,
		// such a node may not take the claim until it has been cleared, for example by its rejoin command. A claim has only one record,
		// which is named after the guard with stay_out, or else after the first guard with roles.
		if g.Stateful.StayOut || g.HasRoles() && is.Guard == "" {
			is.Guard, is.StayOut, is.Rejoin = g.Name, g.Stateful.StayOut, len(g.Stateful.Rejoin.Args) > 0
		}
		// The services start together, so they may overlap with the previous holder's only if all allow it. c.Guarded is still false for
		// the first of them.
		c.Overlap = g.MayOverlap && (c.Overlap || !c.Guarded)
		c.Guarded, c.Services = true, append(c.Services, identity(g, s.Config.Cluster)...)
		// The parser always sets KillTimeout. A guard without one was built by a program, and keeps the timeouts that it was given.
		if fromFile := g.KillTimeout > 0; fromFile && g.HasRoles() && !g.Given.Start {
			one.StartTimeout = guard.NoLimit // package node cuts a slow promotion short, but only if another node could serve
		}
		set.Guards = append(set.Guards, one)
	}
	c.GuardLimit, c.GuardKill = stopTimes(set.Guards)
}

// inOrder returns the guards of a claim in the order in which they start: first those that start before the VIP is added, and then the
// others. Each group keeps the order of the configuration file.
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

// stopTimes returns how long the services take to stop once this node's permission to hold the claim has ended, and the longest
// kill_timeout. After a failover, the next holder waits for limit before it starts its own services.
//
// A service with a Grace may stop slowly while the permission lasts, but is killed when the permission ends, and its StopTimeout is its
// kill_timeout. Such services are killed all at once, so only the longest time counts. The others are stopped one after the other, so their
// times add up.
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

// identity returns the names by which nodes recognise that they guard the same service, even if their configurations differ. A systemd
// service is known by its unit. A service with a start command is known by its guard's name and also by a digest of that command, because
// another node may call the guard differently. If the command starts a unit, the unit's name is added, because another node may guard that
// unit directly.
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

// neutral replaces the names and addresses of the cluster's nodes in a command with "%". Each node may have its own name or address there,
// and the digest has to be the same on all of them.
func neutral(command string, c *config.Cluster) string {
	if c == nil {
		return command
	}
	var hosts []string
	for _, n := range c.Nodes {
		hosts = append(hosts, regexp.QuoteMeta(n.Name), regexp.QuoteMeta(n.Addr.String()))
	}
	slices.SortFunc(hosts, func(a, b string) int { return len(b) - len(a) }) // longest first, so that "lb" does not match in "lb-1"
	return regexp.MustCompile(`\b(`+strings.Join(hosts, "|")+`)\b`).ReplaceAllString(command, "%")
}

// starters are the programs that start units.
var starters = []string{"systemctl", "service", "invoke-rc.d"} //nolint:gochecknoglobals // a table

// startedUnit returns the systemd unit that a command starts, or "" if it starts none. It recognises forms such as `systemctl start nginx`
// and `service nginx start`, even behind env or a shell.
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
		return c // the parser always sets KillTimeout, so a program has built this guard, and its timeouts are used as given
	}
	// Without a start_timeout, a unit is limited only by its own timeout, and a command gets systemd's default (Patience).
	if !g.Given.Start {
		if c.StartTimeout = guard.Patience; g.Systemd != "" {
			c.StartTimeout = guard.NoLimit
		}
	}
	// A stop has two limits. Grace applies while this node still has permission to hold the claim, and comes from stop_timeout. StopTimeout
	// applies once the permission has ended, and comes from kill_timeout. If the block sets only stop_timeout, Grace stays 0, and that one
	// timeout applies in both cases.
	switch {
	case !g.Given.Stop:
		c.Grace, c.StopTimeout = guard.NoLimit, g.KillTimeout
	case g.Given.Kill:
		c.Grace, c.StopTimeout = g.StopTimeout, g.KillTimeout
	}
	return c
}
