package lvs

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"time"
)

// MaxWeight is the maximum weight of a destination.
const MaxWeight = math.MaxInt32

// Config is the complete configuration of the balancer.
type Config struct {
	Servers  []VirtualServer
	Timeouts Timeouts
	Sync     *Sync // nil: no sync daemon
	Flush    bool  // delete all existing services at startup, including those of others
	OnStop   OnStop
	// InitNotifies also runs notify_up for servers that are up from the start.
	InitNotifies bool
	// ExpireNoDest turns on the kernel's setting of that name: see State. Otherwise the setting is left as it was found.
	ExpireNoDest bool
	// Overrides are the overrides that were stored by a previous run.
	Overrides []StoredOverride
	// Verdicts are those of a previous run that has left its table in the kernel. Only New uses them.
	Verdicts []Verdict
}

// Sync is a sync daemon that follows a VRRP instance.
type Sync struct {
	Daemon   Daemon
	Instance string // in state MASTER the role is Master, else Backup; empty: always both roles
}

// OnStop says what to remove from the table on shutdown.
type OnStop uint8

// The choices of OnStop.
const (
	DeleteEach     OnStop = iota // each configured destination, then each configured service
	DeleteServices               // each configured service, with its destinations
	FlushAll                     // everything, including services of others
)

// VirtualServer is a set of real servers with the services that use them.
type VirtualServer struct {
	Name       string       // unique in the configuration
	Keys       []ServiceKey // if several virtual servers have the same key, the first one sets the options and all contribute their destinations
	Group      bool         // Keys are a group; with NAT, port 0 of a real server then means any port
	Service    Service      // the options, which are the same for all Keys
	Reals      []RealServer
	Sorry      *Sorry // nil: none
	Quorum     int    // minimum total weight of live servers
	Omega      bool   // on shutdown, notify scripts that everything is down
	Follows    bool   // ha_suspend: suspend the checks while none of the addresses is on this host
	Hysteresis int    // the quorum is lost below Quorum - Hysteresis and gained at Quorum + Hysteresis
}

// Sorry is the server that gets the connections while the quorum is lost.
type Sorry struct {
	Addr       netip.AddrPort // port 0: the port of the service
	Forwarding Forwarding
	Inhibit    bool // stays in the table with weight 0 while it is not needed
}

// RealServer is a real server and the settings that decide whether it gets connections.
type RealServer struct {
	Addr         netip.AddrPort // port 0: the port of the service
	Forwarding   Forwarding
	Weight       int // 0 to MaxWeight
	Upper, Lower uint32
	Inhibit      bool          // when it is down, it stays in the table with weight 0
	SlowStart    time.Duration // how long the weight grows after the server has come up; 0: not at all
	Checks       []Check       // the server is up if all checks are up; without checks always
}

// CheckID identifies a check. Real servers with the same ID share the check and its results.
type CheckID string

// Check is a check of a real server.
type Check struct {
	ID    CheckID
	Alpha bool // counts as down until the first result
	// Prompt says that the first result comes at once, as that of a file does. The table waits for it, PromptWithin at most.
	Prompt bool
	// Weighs says how the check changes the weight: Set for misc_dynamic, Add for a file with a weight, Keep for not at all.
	Weighs AdjustKind
}

// reals returns the number of real servers. Most of them have one check.
func (c Config) reals() (n int) {
	for _, v := range c.Servers {
		n += len(v.Reals)
	}
	return n
}

// Validate returns an error if the configuration cannot be applied to a kernel. New returns the same one.
func (c Config) Validate() error {
	names := make(map[string]bool)
	for _, v := range c.Servers {
		if names[v.Name] {
			return fmt.Errorf("virtual server %q: the name is used twice", v.Name)
		}
		names[v.Name] = true
		if len(v.Keys) == 0 {
			return fmt.Errorf("virtual server %q has no address or fwmark", v.Name)
		}
		keys := make(map[ServiceKey]bool)
		for _, k := range v.Keys {
			if keys[k] {
				return fmt.Errorf("virtual server %q: service %s is given twice", v.Name, k)
			}
			keys[k] = true
		}
		if err := v.validate(); err != nil {
			return fmt.Errorf("virtual server %q: %w", v.Name, err)
		}
	}
	return nil
}

func (v VirtualServer) validate() error {
	if v.Quorum < 0 || v.Hysteresis < 0 || v.Hysteresis > 0 && v.Hysteresis >= v.Quorum {
		return errors.New("hysteresis must be less than the quorum")
	}
	seen := make(map[netip.AddrPort]bool, len(v.Reals))
	for _, r := range v.Reals {
		switch {
		case !r.Addr.Addr().IsValid():
			return errors.New("a real server has no address")
		case seen[r.Addr]:
			return fmt.Errorf("real server %s is given twice", r.Addr)
		case r.Weight < 0 || r.Weight > MaxWeight:
			return fmt.Errorf("real server %s: weight %d is not between 0 and %d", r.Addr, r.Weight, MaxWeight)
		case r.SlowStart < 0:
			return fmt.Errorf("real server %s: the slow start time (%s) must not be negative", r.Addr, r.SlowStart)
		}
		seen[r.Addr] = true
	}
	return nil
}
