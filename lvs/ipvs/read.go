package ipvs

import (
	"fmt"
	"net/netip"
	"slices"

	moby "github.com/moby/ipvs"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lvs"
)

// Connections contains the numbers of connections of a destination.
type Connections struct {
	Active     uint32 // established
	Inactive   uint32 // in all other states
	Persistent uint32 // templates for persistence
	lvs.Traffic
}

// Key identifies a destination among those of all services.
type Key struct {
	Service lvs.ServiceKey
	Addr    netip.AddrPort
}

// Read returns the kernel's state. It is not atomic: a concurrent change by others may be included only in part.
func (c *Conn) Read() (lvs.State, error) {
	table, err := c.table(func(Key, Connections) {})
	if err != nil {
		return lvs.State{Table: make(lvs.Table)}, err
	}
	state := lvs.State{Table: table, ExpireNoDest: c.expiresNoDest()}
	if state.Daemons, err = c.daemons(); err != nil {
		return state, fmt.Errorf("list the sync daemons of IPVS: %w", err)
	}
	if state.Timeouts, err = c.timeouts(); err != nil {
		return state, fmt.Errorf("read the timeouts of IPVS: %w", err)
	}
	return state, nil
}

// Traffic returns the numbers of connections of all destinations.
func (c *Conn) Traffic() (map[Key]Connections, error) {
	traffic := make(map[Key]Connections)
	if _, err := c.table(func(k Key, n Connections) { traffic[k] = n }); err != nil {
		return nil, err
	}
	return traffic, nil
}

// table lists the services with their destinations, and passes the connections of each destination to count.
func (c *Conn) table(count func(Key, Connections)) (lvs.Table, error) {
	var services []*moby.Service
	err := c.by(answerLimit, func(h *moby.Handle) (err error) {
		services, err = h.GetServices()
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the services of IPVS: %w", err)
	}
	table := make(lvs.Table, len(services))
	for _, s := range services {
		key, service, err := fromService(s)
		if err != nil {
			return nil, fmt.Errorf("list the services of IPVS: %w", err)
		}
		if service.Persistence != 0 { // an engine is only valid with persistence
			if service.Engine, err = c.engine(key); err != nil {
				return nil, fmt.Errorf("read service %s of IPVS: %w", key, err)
			}
		}
		e := lvs.Entry{Service: service}
		if e.Destinations, err = c.destinations(key, s, count); err != nil {
			return nil, fmt.Errorf("list the destinations of %s: %w", key, err)
		}
		table[key] = e
	}
	return table, nil
}

// destinations lists the destinations of a service.
func (c *Conn) destinations(key lvs.ServiceKey, of *moby.Service, count func(Key, Connections)) ([]lvs.Destination, error) {
	var found []*moby.Destination
	err := c.by(answerLimit, func(h *moby.Handle) (err error) {
		found, err = h.GetDestinations(of)
		return err
	})
	if err != nil {
		return nil, err
	}
	var rests map[netip.AddrPort]rest // what moby/ipvs does not read; only some services need it
	out := slices.Grow([]lvs.Destination(nil), len(found))
	for _, f := range found {
		d, connections, err := fromDestination(f)
		if err != nil {
			return nil, err
		}
		tunnel := d.Forwarding.Method == lvs.TUN
		if rests == nil && (tunnel || of.Flags&flagPersistent != 0) {
			if rests, err = c.rests(key); err != nil {
				return nil, err
			}
		}
		r, there := rests[d.Addr] // it may have been deleted since
		if tunnel && there {
			d.Forwarding = r.tunnel
		}
		connections.Persistent = r.persistent
		count(Key{key, d.Addr}, connections)
		out = append(out, d)
	}
	return out, nil
}

// engine returns the persistence engine of a service, which moby/ipvs does not read. It is empty if the
// service was deleted since.
func (c *Conn) engine(key lvs.ServiceKey) (string, error) {
	answers, err := c.ask(0, request(cmdGetService).key(key))
	if err != nil {
		return "", gone(err)
	}
	if len(answers) == 0 {
		return "", errNothing
	}
	s, err := nested(answers[0], attrService)
	if err != nil {
		return "", err
	}
	return unix.ByteSliceToString(s[svcEngine]), nil
}

// rests returns those values of a service's destinations that moby/ipvs does not read.
func (c *Conn) rests(key lvs.ServiceKey) (map[netip.AddrPort]rest, error) {
	answers, err := c.ask(unix.NLM_F_DUMP, request(cmdGetDest).key(key))
	if err != nil {
		return nil, err
	}
	out := make(map[netip.AddrPort]rest)
	for _, a := range answers {
		d, err := nested(a, attrDest)
		if err != nil {
			return nil, err
		}
		addr, r, err := getRest(d)
		if err != nil {
			return nil, err
		}
		out[addr] = r
	}
	return out, nil
}

// daemons lists the sync daemons.
func (c *Conn) daemons() (out [2]*lvs.Daemon, err error) {
	answers, err := c.ask(unix.NLM_F_DUMP, request(cmdGetDaemon))
	if err != nil {
		return out, err
	}
	for _, a := range answers {
		attrs, err := nested(a, attrDaemon)
		if err != nil {
			return out, err
		}
		role, daemon, err := getDaemon(attrs)
		if err != nil {
			return out, err
		}
		out[role] = &daemon
	}
	return out, nil
}

// timeouts reads the timeouts.
func (c *Conn) timeouts() (out lvs.Timeouts, err error) {
	err = c.by(answerLimit, func(h *moby.Handle) error {
		cfg, err := h.GetConfig()
		if err == nil {
			out = lvs.Timeouts{TCP: cfg.TimeoutTCP, TCPFin: cfg.TimeoutTCPFin, UDP: cfg.TimeoutUDP}
		}
		return err
	})
	return out, err
}
