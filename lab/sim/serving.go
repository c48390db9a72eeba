package sim

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/loss"
)

// To hold a claim is not to serve it. This file has what keeps a host from serving the first claim, and the tests by which its daemon
// finds that out.

// site describes the clients' network, and the parts of the file that decide on preemption.
type site struct {
	Router       bool // there is a router to ask
	MeshOnLink   bool // the nodes have a path of the mesh on that network
	Advisory     bool // the tracked script is in advisory_checks, and says nothing about the service
	NoPreempt    bool
	PreemptDelay time.Duration
	Fall         int    // of the tracked script
	HealthURL    bool   // a guard without a service checks a URL on each node, and at the VIP
	SecondURL    bool   // so does a second guard
	GuardLines   string // more lines for the guard of the service

	ByCommand    bool          // the guard of HealthURL runs a command that asks the URL
	StopCommand  bool          // the guarded service is run by commands instead of a systemd unit
	WhenFull     response      // what a request gets if the workers and the queue are taken; 0: all requests wait
	Queue        int           // how many requests may wait for a worker
	ProxyTimeout time.Duration // after how long a waiting request gets status 504; 0: never
	StartTimeout time.Duration // how long the guarded unit may take to become healthy; 0: the default
	StopTakes    time.Duration // the longest time that a stop of that unit takes; 0: as long as it may
}

// impairments are what keeps a host from serving, besides its tracked script.
type impairments struct {
	DeadPort   bool // its port to the clients forwards nothing
	Policed    bool // the router drops its ARP requests, and nothing else
	LacksRoute bool
	URLFails   bool                    // its service answers with an error
	Firewalled bool                    // its service answers only on the host itself
	StartFails bool                    // its guarded service cannot be started, which no test shows beforehand
	Found      map[readiness.Code]bool // whether a part of the daemon finds this

	SecondFails   bool          // nothing listens at the second URL
	Deaf          bool          // its service does not listen on the VIP
	RefusesItself bool          // the VIP answers everybody but this host
	Refuses       bool          // nothing listens at its URL
	Overloaded    bool          // its URL times out while it has the clients, who are still served
	Swamped       bool          // its URL times out while it has the clients, and they get nothing either
	Crowded       bool          // there are more clients than one service has room for
	ColdFor       time.Duration // its service answers with status 503 under traffic, until it has had traffic for this long
	Hangs         bool          // its service answers nobody
	ErrorStatus   int           // its service answers everybody with this status
	Silent        bool          // a firewall drops all requests to the VIP, also those of this host
	PortLoses     int           // so many percent of the adverts and mesh packets from and to it are lost
	LosesRequests int           // so many percent of its requests to other hosts time out
	Sick          bool          // its guarded service starts, but fails its health check
	Activation    time.Duration // how long that service's unit needs to become active
	WarmUp        time.Duration // for how long its health check fails after that
	WarmsUpOnce   bool          // only the next start needs WarmUp, whether or not it is cut short
	Wedged        bool          // the guarded service fails its health check until it is started again
}

var errNotStarted = errors.New("exit status 1")

// hostTests is what a daemon has last told its node about the host.
type hostTests struct {
	told      []node.Event
	linkWorks time.Time    // when the router last answered
	portLoss  loss.Verdict // as the node last got it
	evidence  map[healthcheck.Check]*healthcheck.Evidence
}

// silentAfter is how long the link test needs to call a target silent.
const silentAfter = 1200 * time.Millisecond

// instanceLines returns the site's lines for each vrrp_instance.
func (s *site) instanceLines() string {
	switch {
	case s == nil:
		return ""
	case s.NoPreempt:
		return " nopreempt\n"
	}
	return fmt.Sprintf(" preempt_delay %v\n", s.PreemptDelay.Seconds())
}

// scriptText returns the block of the tracked script.
func (s *site) scriptText() string {
	fall := 1
	if s != nil {
		fall = max(fall, s.Fall)
	}
	return fmt.Sprintf("vrrp_script %s {\n script /bin/check\n fall %d\n}\n", scriptName, fall)
}

// driverLines returns the lines of a guard that say how its service is started and stopped.
func (s *site) driverLines(guard string) string {
	if s != nil && s.StopCommand {
		return " start /bin/start\n stop /bin/stop\n status /bin/status\n"
	}
	return " systemd " + guard + "\n"
}

func (s *site) guardLines() string {
	if s == nil {
		return ""
	}
	return s.GuardLines
}

// healthText returns the guard with the health URL.
func (s *site) healthText() string {
	if s == nil || !s.HealthURL {
		return ""
	}
	if s.ByCommand {
		return "guard web {\n health /bin/ask\n}\n"
	}
	const web = "guard web {\n health http://127.0.0.1/ try_vip\n}\n"
	if s.SecondURL {
		return "guard api {\n health http://127.0.0.1:8080/\n}\n" + web
	}
	return web
}

// portsWork reports whether traffic of this kind can pass the ports of two members.
func (w *World) portsWork(from, to int, k Kind) bool {
	dead := func(i int) bool { return i < len(w.Hosts) && w.Hosts[i].impaired.DeadPort }
	return k != VRRP || (!dead(from) && !dead(to))
}

// portsLose reports whether a lossy port of one of two members drops this packet.
func (w *World) portsLose(from, to int) bool {
	loses := func(i int) bool {
		return i < len(w.Hosts) && w.Hosts[i].impaired.PortLoses > 0 && w.Rand.IntN(100) < w.Hosts[i].impaired.PortLoses
	}
	return loses(from) || loses(to)
}

// finds reports whether the daemon finds something that has this meaning on a holder.
func (i impairments) finds(meaning readiness.OnHolder) bool {
	for code, found := range i.Found {
		if found && readiness.Table[code].OnHolder == meaning {
			return true
		}
	}
	return false
}

// startFails reports whether the guarded service would not start. A running one goes on.
func (i impairments) startFails() bool { return i.StartFails || i.finds(readiness.Harmless) }

// mayFailUnderLoad reports whether a check that passes on an idle host may fail once that host has the clients.
func (i impairments) mayFailUnderLoad() bool { return i.Overloaded || i.Crowded || i.ColdFor > 0 }

// losesClients reports whether clients get nothing even from a service that runs.
func (i impairments) losesClients() bool {
	serviceFails := i.URLFails || i.Refuses || i.Sick || i.SecondFails || i.Deaf || i.Swamped || i.Hangs || i.ErrorStatus != 0
	unreachable := i.DeadPort || i.LacksRoute || i.Firewalled || i.Silent
	return serviceFails || unreachable || i.finds(readiness.HandsOver)
}

// testHost tells the node what the daemon's tests of its host find.
func (d *daemon) testHost() {
	h := d.host
	if h.world.site == nil {
		return
	}
	h.warmCache(pollEvery)
	lacking := node.Lacking{Claim: h.claimName(0)}
	if h.impaired.LacksRoute {
		lacking.What = "the route to 10.8.0.0/24"
	}
	results := []node.Event{d.askRouter(), d.neighbours(), lacking}
	for _, code := range slices.Sorted(maps.Keys(h.impaired.Found)) {
		found := node.Findings{Code: string(code)}
		if h.impaired.Found[code] {
			found.Subjects = map[string]string{h.claimName(0): "something"}
		}
		results = append(results, found)
	}
	if !reflect.DeepEqual(results, d.tests.told) {
		d.tests.told = results
		for _, result := range results {
			d.step(result)
		}
	}
}

func (d *daemon) askRouter() node.Targets {
	h := d.host
	if !h.world.site.Router {
		return nil
	}
	router := node.Target{Address: netip.MustParseAddr("10.0.0.1"), Interface: linkName, Claims: map[string]bool{h.claimName(0): true}}
	answers := !h.impaired.DeadPort && !h.impaired.Policed
	if answers || d.tests.linkWorks.IsZero() {
		d.tests.linkWorks = h.boot()
	}
	if answers {
		router.State = node.TargetAnswers
	} else if h.boot().Sub(d.tests.linkWorks) >= silentAfter {
		router.State = node.TargetSilent
		router.Answered = d.tests.linkWorks
	}
	return node.Targets{router}
}

func (d *daemon) neighbours() node.Neighbours {
	h, w := d.host, d.host.world
	var names []string
	for _, o := range w.Hosts {
		if w.site.MeshOnLink && o != h && o.daemon != nil && w.portsWork(h.number, o.number, VRRP) {
			names = append(names, o.Name)
		}
	}
	return node.Neighbours{linkName: names}
}
