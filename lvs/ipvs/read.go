package ipvs

import (
	"fmt"
	"net/netip"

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
		return state, fmt.Errorf("cannot list the IPVS sync daemons: %w", err)
	}
	if state.Timeouts, err = c.timeouts(); err != nil {
		return state, fmt.Errorf("cannot read the IPVS timeouts: %w", err)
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
		return nil, fmt.Errorf("cannot list the IPVS services: %w", err)
	}
	table := make(lvs.Table, len(services))
	for _, s := range services {
		key, service, err := fromService(s)
		if err != nil {
			return nil, fmt.Errorf("cannot list the IPVS services: %w", err)
		}
		if service.Persistence != 0 { // an engine is only valid with persistence
			if service.Engine, err = c.engine(key); err != nil {
				return nil, fmt.Errorf("cannot read IPVS service %s: %w", key, err)
			}
		}
		e := lvs.Entry{Service: service}
		if e.Destinations, err = c.destinations(key, count); err != nil {
			return nil, fmt.Errorf("cannot list the real servers of IPVS service %s: %w", key, err)
		}
		table[key] = e
	}
	return table, nil
}

// destinations lists the destinations of a service.
func (c *Conn) destinations(key lvs.ServiceKey, count func(Key, Connections)) ([]lvs.Destination, error) {
	*c.listed = (*c.listed)[:0]
	err := c.ask(unix.NLM_F_DUMP, request(cmdGetDest).key(key), attrDest, func(a attributes) error {
		d, connections, err := getDestination(a)
		if err == nil {
			count(Key{key, d.Addr}, connections)
			*c.listed = append(*c.listed, d)
		}
		return err
	})
	return append([]lvs.Destination(nil), *c.listed...), err
}

// engine returns the persistence engine of a service, which moby/ipvs does not read. It is empty if the
// service was deleted since.
func (c *Conn) engine(key lvs.ServiceKey) (name string, err error) {
	err = c.ask(unix.NLM_F_ACK, request(cmdGetService).key(key), attrService, func(a attributes) error {
		name = unix.ByteSliceToString(a[svcEngine])
		return nil
	})
	return name, gone(err)
}

// daemons lists the sync daemons.
func (c *Conn) daemons() (out [2]*lvs.Daemon, err error) {
	err = c.ask(unix.NLM_F_DUMP, request(cmdGetDaemon), attrDaemon, func(a attributes) error {
		role, daemon, err := getDaemon(a)
		if err == nil {
			out[role] = &daemon
		}
		return err
	})
	return out, err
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
