package lvs

import (
	"fmt"
	"net/netip"
	"slices"
)

// Step is one change of the kernel's state. Each type is one request to the kernel, except
// SetDaemon, which may need two.
//
//sumtype:decl
type Step interface {
	fmt.Stringer
	step()
}

type (
	// AddService adds a service without destinations.
	AddService struct {
		Key     ServiceKey
		Service Service
	}
	// EditService changes a service. Its destinations and connections remain.
	EditService struct {
		Key     ServiceKey
		Service Service
	}
	// DeleteService deletes a service with its destinations.
	DeleteService struct{ Key ServiceKey }
	// AddDestination adds a destination to a service.
	AddDestination struct {
		Key         ServiceKey
		Destination Destination
	}
	// EditDestination changes a destination. Its connections remain.
	EditDestination struct {
		Key         ServiceKey
		Destination Destination
	}
	// DeleteDestination deletes a destination. Its connections are handled according to the kernel's settings.
	DeleteDestination struct {
		Key  ServiceKey
		Addr netip.AddrPort
	}
	// Flush deletes all services.
	Flush struct{}
	// SetTimeouts sets the timeouts of connections. A timeout of 0 is not changed.
	SetTimeouts struct{ Timeouts Timeouts }
	// SetExpireNoDest sets State.ExpireNoDest.
	SetExpireNoDest struct{ On bool }
	// SetDaemon restarts the sync daemon of a role with new settings. If Daemon is nil, it is only stopped.
	SetDaemon struct {
		Role   Role
		Daemon *Daemon
	}
)

func (AddService) step()        {}
func (EditService) step()       {}
func (DeleteService) step()     {}
func (AddDestination) step()    {}
func (EditDestination) step()   {}
func (DeleteDestination) step() {}
func (Flush) step()             {}
func (SetTimeouts) step()       {}
func (SetExpireNoDest) step()   {}
func (SetDaemon) step()         {}

// String describes the step.
func (s AddService) String() string { return fmt.Sprintf("add service %s %s", s.Key, s.Service) }

// String describes the step.
func (s EditService) String() string { return fmt.Sprintf("edit service %s %s", s.Key, s.Service) }

// String describes the step.
func (s DeleteService) String() string { return fmt.Sprintf("delete service %s", s.Key) }

// String describes the step.
func (s AddDestination) String() string {
	return fmt.Sprintf("add real server to %s: %s", s.Key, s.Destination)
}

// String describes the step.
func (s EditDestination) String() string {
	return fmt.Sprintf("edit real server of %s: %s", s.Key, s.Destination)
}

// String describes the step.
func (s DeleteDestination) String() string {
	return fmt.Sprintf("delete real server from %s: %s", s.Key, s.Addr)
}

// String describes the step.
func (Flush) String() string { return "delete all services" }

// String describes the step.
func (s SetTimeouts) String() string { return "set timeouts " + s.Timeouts.String() }

// String describes the step.
func (s SetExpireNoDest) String() string { return fmt.Sprintf("set expire_nodest_conn to %t", s.On) }

// String describes the step.
func (s SetDaemon) String() string {
	if s.Daemon == nil {
		return fmt.Sprintf("stop sync daemon %s", s.Role)
	}
	return fmt.Sprintf("start sync daemon %s: %s", s.Role, s.Daemon)
}

// ServiceOf returns the service that a step changes, or false if it does not concern a single service.
func ServiceOf(s Step) (ServiceKey, bool) {
	switch s := s.(type) {
	case AddService:
		return s.Key, true
	case EditService:
		return s.Key, true
	case DeleteService:
		return s.Key, true
	case AddDestination:
		return s.Key, true
	case EditDestination:
		return s.Key, true
	case DeleteDestination:
		return s.Key, true
	case Flush, SetTimeouts, SetExpireNoDest, SetDaemon:
	}
	return ServiceKey{}, false
}

// Diff returns the steps that turn the kernel's table into the wanted one. Services and
// destinations that are in both tables are edited in place and never deleted in between. New
// destinations and higher weights come before lower weights and deletions. So a service that
// accepts connections before and after the change also accepts them in between.
func Diff(kernel, wanted Table) []Step {
	var steps []Step
	for _, key := range wanted.Keys() {
		have, there := kernel[key]
		if want := wanted[key].Service; !there {
			steps = append(steps, AddService{key, want})
		} else if have.Service != want {
			steps = append(steps, EditService{key, want})
		}
		steps = append(steps, diffDestinations(key, have, wanted[key])...)
	}
	for _, key := range kernel.Keys() {
		if _, stays := wanted[key]; !stays {
			steps = append(steps, DeleteService{key})
		}
	}
	return steps
}

func diffDestinations(key ServiceKey, have, want Entry) []Step {
	// Usually only one of many destinations has changed.
	for len(have.Destinations) > 0 && len(want.Destinations) > 0 && equal(have.Destinations[0], want.Destinations[0]) {
		have.Destinations, want.Destinations = have.Destinations[1:], want.Destinations[1:]
	}
	if len(have.Destinations) == 0 && len(want.Destinations) == 0 {
		return nil
	}
	for h, w := len(have.Destinations)-1, len(want.Destinations)-1; h >= 0 && w >= 0 && equal(have.Destinations[h], want.Destinations[w]); h, w = h-1, w-1 {
		have.Destinations, want.Destinations = have.Destinations[:h], want.Destinations[:w]
	}
	before := make(map[netip.AddrPort]Destination, len(have.Destinations))
	for _, d := range have.Destinations {
		before[d.Addr] = d
	}
	var adds, raises, edits, deletes []Step
	for _, d := range want.Destinations {
		was, there := before[d.Addr]
		delete(before, d.Addr)
		switch {
		case !there:
			adds = append(adds, AddDestination{key, d})
		case was.same(d):
		case d.Weight > was.Weight:
			raises = append(raises, EditDestination{key, d})
		default:
			edits = append(edits, EditDestination{key, d})
		}
	}
	for _, d := range have.Destinations {
		if _, gone := before[d.Addr]; gone {
			deletes = append(deletes, DeleteDestination{key, d.Addr})
		}
	}
	return slices.Concat(adds, raises, edits, deletes)
}

// equal reports whether a destination needs no change.
func equal(have, want Destination) bool { return have.Addr == want.Addr && have.same(want) }
