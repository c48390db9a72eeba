package lvs

import (
	"net/netip"
	"time"
)

// Snapshot is the state of a balancer at one instant, for people and scripts. Its JSON form is stable: fields
// may be added, but are not changed.
type Snapshot struct {
	Servers []ServerStatus `json:"servers"`
	// Foreign contains the kernel's services that are not in the configuration.
	Foreign []string `json:"foreign,omitempty"`
	// Known is false while the kernel's state is unknown. The snapshot then shows the wanted state.
	Known   bool   `json:"known"`
	Repairs int    `json:"repairs"`           // how many times others had changed our services
	Trouble string `json:"trouble,omitempty"` // why the kernel's table could not be read or changed
	Master  bool   `json:"sync_master,omitempty"`
	Backup  bool   `json:"sync_backup,omitempty"` // the wanted sync daemons
}

// ServerStatus is the status of a virtual server.
type ServerStatus struct {
	Name      string       `json:"name"`
	Services  []string     `json:"services"`
	Scheduler string       `json:"scheduler"`
	Quorum    bool         `json:"quorum"`
	SinceMS   int64        `json:"since_ms"` // since the last change of Quorum
	Weight    int          `json:"weight"`   // total weight of live servers
	Needed    int          `json:"needed"`   // weight needed for the quorum, without hysteresis
	Sorry     string       `json:"sorry,omitempty"`
	SorryUsed bool         `json:"sorry_used,omitempty"`
	Suspended bool         `json:"suspended,omitempty"` // the checks are suspended, because no address is on this host
	Reals     []RealStatus `json:"reals"`
}

// RealStatus is the status of a real server.
type RealStatus struct {
	Addr     netip.AddrPort `json:"addr"`
	Up       bool           `json:"up"`
	SinceMS  int64          `json:"since_ms"` // since the last change of Up
	Why      string         `json:"why,omitempty"`
	Weight   int            `json:"weight"`             // the weight in the table; 0 if it is not in the table
	Target   int            `json:"target"`             // the weight when it is up and not in a slow start
	Override string         `json:"override,omitempty"` // set by an operator
	Growing  bool           `json:"growing,omitempty"`  // in a slow start
	InTable  bool           `json:"in_table"`
	// Connections is the total for all services of the virtual server; nil: not known.
	Connections *Connections  `json:"connections,omitempty"`
	Checks      []CheckStatus `json:"checks,omitempty"`
}

// CheckStatus is the status of one check.
type CheckStatus struct {
	ID      CheckID `json:"id"`
	Known   bool    `json:"known"` // there was at least one result
	Up      bool    `json:"up"`
	Why     string  `json:"why,omitempty"`
	SinceMS int64   `json:"since_ms"` // since the last change of Up; -1: not Known
	AgeMS   int64   `json:"age_ms"`   // since the last result; -1: not Known
}

// Connections contains the numbers of connections of a destination in the kernel.
type Connections struct {
	Active   uint32 `json:"active"`   // established
	Inactive uint32 `json:"inactive"` // in all other states
	// Flows are those of Inactive that may go on sending: all of a service for UDP or for a firewall mark.
	Flows uint32 `json:"flows,omitempty"`
	// Persistent is the number of clients that persistence still ties to the destination.
	Persistent uint32 `json:"persistent,omitempty"`
	Traffic
}

// Traffic is what the kernel has counted for a destination since it was added to the table. Answers that do not pass
// this host are not counted.
type Traffic struct {
	Total      uint64 `json:"total"` // connections
	PacketsIn  uint64 `json:"packets_in"`
	PacketsOut uint64 `json:"packets_out"`
	BytesIn    uint64 `json:"bytes_in"`
	BytesOut   uint64 `json:"bytes_out"`
}

// add adds the numbers of another service with the same destination.
func (c *Connections) add(o Connections) {
	c.Active += o.Active
	c.Inactive += o.Inactive
	c.Flows += o.Flows
	c.Persistent += o.Persistent
	c.Total += o.Total
	c.PacketsIn += o.PacketsIn
	c.PacketsOut += o.PacketsOut
	c.BytesIn += o.BytesIn
	c.BytesOut += o.BytesOut
}

// Count returns the connections of a destination of a service, or false if they are not known.
type Count func(key ServiceKey, addr netip.AddrPort) (Connections, bool)

// Snapshot returns the current state. count provides the numbers of connections; it may be nil. The result
// shares no data with the balancer.
func (b *Balancer) Snapshot(now time.Time, count Count) Snapshot {
	out := Snapshot{
		Servers: []ServerStatus{}, // null in JSON would break scripts

		Known: b.kernel.known, Repairs: b.kernel.repairs, Trouble: b.kernel.trouble(),
		Master: b.wanted.Daemons[Master] != nil, Backup: b.wanted.Daemons[Backup] != nil,
	}
	for _, k := range b.kernel.foreign {
		out.Foreign = append(out.Foreign, k.String())
	}
	for _, s := range b.servers {
		out.Servers = append(out.Servers, b.serverStatus(now, s, count))
	}
	return out
}

func (b *Balancer) serverStatus(now time.Time, s *server, count Count) ServerStatus {
	st := ServerStatus{
		Name: s.cfg.Name, Scheduler: s.cfg.Service.Scheduler, Quorum: s.quorum, SinceMS: age(now, s.since),
		Weight: s.weigh(), Needed: s.cfg.Quorum, Suspended: b.suspended(s),
		Reals: []RealStatus{},
	}
	for _, k := range s.cfg.Keys {
		st.Services = append(st.Services, k.String())
	}
	if s.cfg.Sorry != nil {
		st.Sorry, st.SorryUsed = s.cfg.Sorry.Addr.String(), !s.quorum
	}
	for _, r := range s.reals {
		st.Reals = append(st.Reals, b.realStatus(now, r, count))
	}
	return st
}

func (b *Balancer) realStatus(now time.Time, r *real, count Count) RealStatus {
	st := RealStatus{
		Addr: r.cfg.Addr, Up: r.alive, SinceMS: age(now, r.since), Why: r.why, Target: r.target(), Growing: !r.ramp.IsZero(),
	}
	if r.over.Kind != NoOverride {
		st.Override = r.over.Kind.String()
	}
	for _, key := range r.server.cfg.Keys {
		addr := r.server.at(r.cfg.Addr, r.cfg.Forwarding.Method, key)
		entry := b.wanted.Table[key]
		if i := entry.find(addr); i >= 0 {
			st.InTable, st.Weight = true, entry.Destinations[i].Weight // the same in all services
		}
		if count == nil {
			continue
		}
		if c, known := count(key, addr); known {
			if st.Connections == nil {
				st.Connections = &Connections{}
			}
			if key.Protocol == UDP || key.FWMark != 0 {
				c.Flows = c.Inactive
			}
			st.Connections.add(c)
		}
	}
	for _, use := range r.cfg.Checks {
		c := b.checks[use.ID]
		st.Checks = append(st.Checks, CheckStatus{use.ID, c.known, c.up, c.reason(), age(now, c.since), age(now, c.at)})
	}
	return st
}

// age returns the time since at in milliseconds, or -1 if at is zero.
func age(now, at time.Time) int64 {
	if at.IsZero() {
		return -1
	}
	return now.Sub(at).Milliseconds()
}
