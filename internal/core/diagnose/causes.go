package diagnose

import (
	"strconv"
	"strings"

	"github.com/solovip/solovip/health"
)

// aboutStrict is what the problem strictDrops is about.
const aboutStrict = "vrrp_strict"

// Causes are the known reasons why a VIP that is held may serve nobody.
type Causes struct {
	StrictClaims      []string // vrrp_strict drops the packets to their VIPs, and no_accept does not ask for that
	Obstacles         []Obstacle
	FailedScripts     []FailedScript
	DelayedScripts    []DelayedScript
	UnrunnableScripts []string // the programs of notify scripts that could not be started now
	IgnoredScripts    []string // the places of the notify scripts that the loader has dropped
	Disabled          Disabled
	Keepaliveds       []Keepalived
}

// FailedScript is a notify script that has failed in the present state.
type FailedScript struct {
	Claim, Program, State string
	ExitStatus            int // 0: it has none
	Unstarted             bool
}

// DelayedScript is a notify script for leaving MASTER that waits for the program Behind.
type DelayedScript struct{ Claim, State, Behind string }

// Need is what a forwarding method needs of the director.
type Need uint8

// The needs.
const (
	NeedsNothing    Need = iota
	NeedsRoute           // every method
	NeedsLink            // DR: no router on the way
	NeedsForwarding      // NAT: the replies pass the director
)

// Obstacle is a need that this host does not meet.
type Obstacle struct {
	Need    Need
	Servers []string // the addresses of one or more real servers that it affects
	Setting string   // for forwarding: the name of the sysctl that is off
}

//nolint:gochecknoglobals // a table
var (
	strictDrops = Row{
		health.Network, health.Degraded,
		"vrrp_strict drops every packet to the VIP while this node holds it",
		"remove vrrp_strict and strict_mode; if the VIP is only a gateway, give its instance no_accept; then: solovip reload",
	}
	serverUnrouted = Row{
		health.Balancing, health.Degraded,
		"this host has no route to real server {1}",
		"ip route get {about}; then add a route, or correct the address",
	}
	serverBehindRouter = Row{
		health.Balancing, health.Degraded,
		"direct routing cannot reach real server {1}, because a router is in between",
		"ip route get {about}; then put this host and the server on one network, or use lb_kind TUN or NAT",
	}
	repliesDropped = Row{
		health.Balancing, health.Degraded,
		"with NAT the replies of real server {1} are dropped here, because IP forwarding is off",
		"sysctl -w {word 2}=1, and write that into /etc/sysctl.d",
	}
	notifyFailed = Row{
		health.Unwatched, health.Degraded,
		"the notify script for {1} ({about}) {2}",
		"journalctl -u solovip --grep notify; repair the script and run it by hand, then: solovip reload",
	}
	notifyDelayed = Row{
		health.Unwatched, health.Degraded,
		"the notify script for {1} is waiting for an earlier script that is still running ({about}), so a service may run on two nodes",
		"start and stop the service with a guard block instead, because the next holder waits until a guarded service has stopped",
	}
	notifyUnrunnable = Row{
		health.Unwatched, health.Degraded,
		"notify script {about} cannot be run",
		"solovip config check, which says why; then repair the script",
	}
	notifyIgnored = Row{health.Unwatched, health.Degraded, "the notify script at {about} is ignored", checkFile}
)

// Problem returns the obstacle in words.
func (o Obstacle) Problem() health.Problem {
	const most = 3
	servers := strings.Join(o.Servers[:min(most, len(o.Servers))], ", ")
	if len(o.Servers) > most {
		servers += " and others" // of a large table not all are known
	}
	rows := map[Need]Row{
		NeedsRoute:      serverUnrouted,
		NeedsLink:       serverBehindRouter,
		NeedsForwarding: repliesDropped,
	}
	return rows[o.Need].of(subject{about: o.Servers[0]}, servers, o.Setting)
}

func (f FailedScript) outcome() string {
	switch {
	case f.Unstarted:
		return "could not be started"
	case f.ExitStatus == 0:
		return "did not finish"
	}
	return "has failed with exit status " + strconv.Itoa(f.ExitStatus)
}

func (c Causes) problems() (all problems) {
	for _, claim := range c.StrictClaims {
		all.add(strictDrops, subject{claim: claim, about: aboutStrict})
	}
	for _, o := range c.Obstacles {
		all = append(all, o.Problem())
	}
	for _, d := range c.DelayedScripts {
		all.add(notifyDelayed, subject{claim: d.Claim, about: d.Behind}, d.State)
	}
	for _, f := range c.FailedScripts {
		all.add(notifyFailed, subject{claim: f.Claim, about: f.Program}, f.State, f.outcome())
	}
	if len(c.UnrunnableScripts) > 0 {
		all.add(notifyUnrunnable, subject{about: firstFew(c.UnrunnableScripts)})
	}
	if len(c.IgnoredScripts) > 0 {
		all.add(notifyIgnored, subject{about: firstFew(c.IgnoredScripts)})
	}
	for _, k := range c.Keepaliveds {
		all = append(all, k.problem())
	}
	return append(all, c.Disabled.Problems("")...)
}
