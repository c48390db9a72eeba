package lvs

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// server is the state of a virtual server.
type server struct {
	cfg     VirtualServer
	reals   []*real
	quorum  bool
	told    bool      // the quorum was evaluated at least once
	since   time.Time // of the last change of quorum
	notices []Action  // pending notifications of its real servers

	destinations []Destination // the wanted destinations, for services shared with other virtual servers
}

// real is the state of a real server.
type real struct {
	cfg    RealServer
	server *server
	judged bool // alive is valid
	alive  bool
	told   bool      // it was reported as down
	since  time.Time // of the last change of alive
	why    string    // why it is down, or cannot be checked
	weight int       // from the configuration and the checks
	// ramp is when its slow start began; zero: it has its full weight.
	ramp    time.Time
	serving bool // it accepted connections when the table was last computed
	placed  bool // the table was computed before, so the server gets a slow start when it begins to accept connections
	reached int  // how many steps of the slow start are in the table
	over    Override
	// unproven says that it was down when its checks changed. It stays down until each of them has a result.
	unproven  bool
	inherited map[CheckID]Adjust // the weights from before that change, by the checks that take them over
}

// newServer creates a server from its configuration. It takes over the state of before, which may be nil.
func newServer(v VirtualServer, before *server) *server {
	s := &server{cfg: v, reals: make([]*real, len(v.Reals))}
	var known map[netip.AddrPort]*real
	if before != nil {
		s.quorum, s.told, s.since = before.quorum, before.told, before.since
		known = make(map[netip.AddrPort]*real, len(before.reals))
		for _, r := range before.reals {
			known[r.cfg.Addr] = r
		}
	}
	reals := make([]real, len(v.Reals))
	for i, cfg := range v.Reals {
		r := &reals[i]
		r.placed = before != nil
		if old := known[cfg.Addr]; old != nil {
			*r = *old
		}
		r.cfg, r.server, s.reals[i] = cfg, s, r
	}
	return s
}

// renew replaces the configuration of a server if it has the same real servers in the same order as before, and reports whether it has.
func (s *server) renew(v VirtualServer) bool {
	if !slices.EqualFunc(s.reals, v.Reals, func(r *real, cfg RealServer) bool { return r.cfg.Addr == cfg.Addr }) {
		return false
	}
	s.cfg, s.notices, s.destinations = v, nil, nil
	for i, r := range s.reals {
		r.cfg = v.Reals[i]
	}
	return true
}

// judge updates the state of a real server from its checks and its override.
func (b *Balancer) judge(now time.Time, r *real) {
	alive, pending, why := true, false, ""
	weight := r.cfg.Weight
	for _, use := range r.cfg.Checks {
		c := b.checks[use.ID]
		switch {
		case c.known && !c.up:
			alive, pending, why = false, false, c.reason()
		case !c.known && r.unproven && alive:
			alive, pending, why = false, true, cmp.Or(c.unmade, "not checked again since the server was last down")
		case !c.known && use.Alpha && alive && (!r.judged || !r.alive):
			// A live server stays up when a reload adds a check.
			alive, pending, why = false, true, cmp.Or(c.unmade, "not checked yet")
		case alive && c.unmade != "":
			why = c.unmade
		}
		switch adjust := r.adjustment(use.ID, c); adjust.Kind {
		case Keep:
		case Set:
			weight += adjust.Value - r.cfg.Weight
		case Add:
			weight += adjust.Value
		}
	}
	weight = min(max(weight, 0), MaxWeight)
	over := b.override(r)
	r.unproven = r.unproven && !alive
	if r.judged && r.alive == alive && r.weight == weight && r.over == over && (alive || pending || r.told) {
		r.why = why
		return
	}
	b.dirty[r.server] = true
	if !r.judged || r.alive != alive {
		r.since = now
	}
	b.turned(r, alive, pending, why)
	r.judged, r.alive, r.why, r.weight, r.over = true, alive, why, weight, over
}

// turned reports that a real server went up or down. A server that is up from the start is only reported with
// InitNotifies. A server that is only down because there is no result yet is not reported until a check fails.
func (b *Balancer) turned(r *real, alive, pending bool, why string) {
	name := r.server.cfg.Name
	notify := func(what Notification, why string) {
		r.server.notices = append(r.server.notices, Notify{What: what, Server: name, Real: r.cfg.Addr, Why: why})
	}
	switch {
	case alive && !r.judged:
		if b.cfg.InitNotifies {
			notify(RealUp, "")
		}
	case alive && !r.alive:
		why := "all its checks succeed"
		if len(r.cfg.Checks) == 0 {
			why = "it has no checks any more"
		}
		b.tell(false, name, "real server "+r.cfg.Addr.String()+" is up", why)
		notify(RealUp, why)
		r.told = false
	case !alive && !pending && !r.told:
		b.tell(true, name, "real server "+r.cfg.Addr.String()+" is down", why)
		notify(RealDown, why)
		r.told = true
	}
}

// target returns the weight of a real server when it is up and not in a slow start.
func (r *real) target() int {
	switch r.over.Kind {
	case NoOverride:
	case Drain, Disable:
		return 0
	case OverrideWeight:
		return r.over.Weight
	}
	return r.weight
}

// weigh returns the weight that counts for the quorum: the total of all live servers that may get
// connections. A server in a slow start counts with its full weight.
func (s *server) weigh() int {
	sum := 0
	for _, r := range s.reals {
		if r.alive {
			sum += r.target()
		}
	}
	return sum
}

// grow returns the current weight of a real server, which is less than its target during a slow start.
// brought means that the sorry server is in use instead.
func (r *real) grow(now time.Time, brought bool) int {
	target := r.target()
	serves := r.alive && target > 0 && !brought
	switch {
	case !serves:
		r.ramp = time.Time{}
	case !r.serving && r.placed && r.cfg.SlowStart > 0:
		r.ramp = now
	}
	r.serving, r.placed = serves, true
	if r.ramp.IsZero() {
		return target
	}
	r.reached = rampSteps
	if r.cfg.SlowStart > 0 {
		r.reached = int(min(now.Sub(r.ramp)*rampSteps/r.cfg.SlowStart, rampSteps))
	}
	if r.reached == rampSteps {
		r.ramp = time.Time{}
	}
	return max(target*r.reached/rampSteps, 1)
}

// rampDue returns when the next step of the slow start is due; zero: there is none.
func (r *real) rampDue() time.Time {
	if r.ramp.IsZero() {
		return time.Time{}
	}
	after := time.Duration(r.reached+1) * r.cfg.SlowStart
	return r.ramp.Add((after + rampSteps - 1) / rampSteps) // rounded up, so that the step has been reached by then
}
