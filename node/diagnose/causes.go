package diagnose

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/solovip/solovip/health"
)

// A node can hold a VIP and still serve no clients, for example because a firewall rule drops their packets, a load-balanced server has no
// route, or a notify script has failed. The daemon collects such facts in Causes, and this file turns them into problems for the status. A
// Row (row.go) is the template of a problem and its remedy.

// aboutStrict is the About field of the problem strictDrops, by which other nodes recognise that problem in a report.
const aboutStrict = "vrrp_strict"

// Causes lists what the daemon has found on this host that may keep a held VIP from serving clients.
type Causes struct {
	StrictClaims   []string // claims whose VIPs vrrp_strict blocks, although no_accept is not set
	Obstacles      []Obstacle
	FailedScripts  []FailedScript
	DelayedScripts []DelayedScript
	// UnrunnableOnTakeover has the notify scripts that a takeover would run, and that could not be started now.
	UnrunnableOnTakeover []ClaimScript
	UnrunnableScripts    []ClaimScript // the other notify scripts that could not be started now, without their claims
	// IgnoredOnTakeover has the notify scripts that a takeover should run, and that were rejected on loading.
	IgnoredOnTakeover []IgnoredScript
	IgnoredScripts    []string // file and line of the other notify scripts that were rejected on loading
	GuardPrograms     []GuardProgram
	FailedTests       []FailedTest
	RefusingAgents    []RefusingAgent
	BootUnits         []BootUnit
	Disabled          Disabled
	Keepaliveds       []Keepalived
}

// ClaimScript is the program of a notify script, the claim for which it runs, and the reason why it cannot.
type ClaimScript struct{ Claim, Program, Why string }

// IgnoredScript is the file and line of a notify script, and the claim for which it was meant.
type IgnoredScript struct{ Claim, At string }

// FailedScript is a notify script that failed when the claim entered its current VRRP state.
type FailedScript struct {
	Claim, Program, State string
	ExitStatus            int // 0 if the script did not exit by itself
	Unstarted             bool
}

// DelayedScript is a notify script for leaving MASTER that cannot start because an earlier script, Behind, is still running.
type DelayedScript struct{ Claim, State, Behind string }

// Need is something that an IPVS forwarding method requires of the load balancer in order to reach a real server.
type Need uint8

// The needs.
const (
	NeedsNothing    Need = iota
	NeedsRoute           // every method needs a route to the server
	NeedsLink            // direct routing needs the server on the same link
	NeedsForwarding      // NAT needs IP forwarding, because the replies pass through this host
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
		"remove vrrp_strict and strict_mode; if the VIP is only a gateway, set no_accept in its instance; then: solovip reload",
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
		"sysctl -w {word 2}=1, and add that setting to a file in /etc/sysctl.d",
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
		"notify script {about} cannot be run, because {1}",
		"repair the script or its user, or correct the configuration and reload",
	}
	notifyIgnored = Row{health.Unwatched, health.Degraded, "the notify script configured at {about} is ignored, " +
		"because it was rejected when the configuration was loaded", checkFile}
)

// Problem returns the obstacle as a problem with its remedy. o.Servers must not be empty.
func (o Obstacle) Problem() health.Problem {
	const most = 3
	servers := strings.Join(o.Servers[:min(most, len(o.Servers))], ", ")
	if len(o.Servers) > most {
		servers += " and others" // no count, because only a part of a large table is examined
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

func (all *hostProblems) addCauses(c Causes) {
	for _, claim := range c.StrictClaims {
		all.add(spoilsUnlessShared, strictDrops, subject{claim: claim, about: aboutStrict})
	}
	for _, o := range c.Obstacles {
		all.include(spoilsUnlessShared, o.Problem())
	}
	for _, d := range c.DelayedScripts {
		all.add(spares, notifyDelayed, subject{claim: d.Claim, about: d.Behind}, d.State)
	}
	for _, f := range c.FailedScripts {
		all.add(spares, notifyFailed, subject{claim: f.Claim, about: f.Program}, f.State, f.outcome())
	}
	for _, script := range c.UnrunnableOnTakeover {
		all.add(spoils, notifyUnrunnable, subject{claim: script.Claim, about: script.Program}, script.Why)
	}
	all.addUnrunnable(c.UnrunnableScripts)
	for _, script := range c.IgnoredOnTakeover {
		all.add(spoils, notifyIgnored, subject{claim: script.Claim, about: script.At})
	}
	all.addGuards(c)
	if len(c.IgnoredScripts) > 0 {
		all.add(spares, notifyIgnored, subject{about: firstFew(c.IgnoredScripts)})
	}
	for _, k := range c.Keepaliveds {
		all.include(spares, k.problem())
	}
	all.include(spares, c.Disabled.Problems("")...)
}

// addUnrunnable adds one problem for each reason, because hundreds of scripts may have the same.
func (all *hostProblems) addUnrunnable(scripts []ClaimScript) {
	byReason := map[string][]string{}
	for _, script := range scripts {
		byReason[script.Why] = append(byReason[script.Why], script.Program)
	}
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		all.add(spares, notifyUnrunnable, subject{about: firstFew(byReason[why])}, why)
	}
}
