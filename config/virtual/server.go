package virtual

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// Global contains the settings that apply to all virtual servers, from global_defs and the old
// lvs_sync_daemon_interface.
type Global struct {
	Flush          bool // lvs_flush: clear the kernel's table at startup
	FlushOnStop    FlushOnStop
	Timeouts       Timeouts
	Sync           *SyncDaemon // lvs_sync_daemon; nil: none
	LogAllFailures bool        // checker_log_all_failures: the default of log_all_failures
	InitNotifies   bool        // rs_init_notifies: run notify_up at startup as well
	ExpireNoDest   bool        `json:",omitempty"` // lvs_expire_nodest_conn: end the connections of a server that leaves the table
}

// FlushOnStop says what to remove from the kernel's table on shutdown.
type FlushOnStop uint8

// The choices of lvs_flush_on_stop.
const (
	FlushOwn      FlushOnStop = iota // remove each configured destination and service (default)
	FlushServices                    // lvs_flush_on_stop VS: remove the configured services with all their destinations
	FlushAll                         // lvs_flush_on_stop: clear the whole table
)

// Timeouts is lvs_timeouts: how long IPVS keeps an idle connection, in whole seconds. 0 keeps the kernel's value.
type Timeouts struct {
	TCP, TCPFin, UDP time.Duration
}

// SyncDaemon is lvs_sync_daemon: IPVS sends its connections to another node.
type SyncDaemon struct {
	Interface string
	Instance  string // the instance that it follows: the master sends, a backup receives; empty: always does both
	ID        uint8  // default: the instance's virtual_router_id, or 0
	MaxLen    uint16 // maximum length of a message in bytes; 0: the kernel's default
	Port      uint16 // UDP; default 8848
	TTL       uint8  // default 1
	Group     netip.Addr
	Pos       syntax.Pos
}

// SSL is the SSL block: the certificates that SSL_GET presents and trusts. Empty fields are not used.
type SSL struct {
	Password    string     // of the key
	CA          string     // file
	Certificate string     // file
	Key         string     // file
	Pos         syntax.Pos `json:"-"`
}

// Server is a virtual_server with its real servers. It is one IPVS service, or one for each member of a group.
type Server struct {
	Name       string        // as written: "10.0.0.1 80", "fwmark 3", "group web"
	Services   []ServiceAddr // one, or all members of the group in order; never empty
	Group      string        // the name of the virtual_server_group; empty: none
	Protocol   Protocol      // of services with an address
	Scheduler  string        // default wlc
	SchedFlags SchedFlags
	OnePacket  bool // ops: schedule each UDP packet individually
	// Persistence is how long a client keeps its real server; 0: no persistence.
	Persistence time.Duration
	// Granularity makes persistence treat clients with similar addresses as one. For IPv4 it is a mask of the
	// address bits to ignore. For IPv6 it is the number of bits to ignore at the end. 0 ignores none.
	Granularity uint32
	Engine      string // persistence_engine; empty: none
	Quorum      int    // minimum total weight of live servers; default 1; 0 if all servers have weight 0
	Hysteresis  int    // less than Quorum; default 0
	QuorumUp    reading.Command
	QuorumDown  reading.Command
	Omega       bool // run notify_down and quorum_down on shutdown
	HASuspend   bool // suspend the checks while the service's address is not on this host
	Sorry       *SorryServer
	Alert       bool         // smtp_alert: send a mail when the quorum is gained or lost
	RealServers []RealServer // at least one
	Pos         syntax.Pos
}

// ServiceAddr identifies an IPVS service: by an address and a port, or by a firewall mark.
type ServiceAddr struct {
	Addr   netip.AddrPort // zero with FWMark; port 0: all ports, which requires persistence
	FWMark uint32         // 0: none
	IPv6   bool           // the family of the service
}

// Protocol is the transport protocol of a service.
type Protocol uint8

// The protocols, with their numbers in IP headers.
const (
	TCP  Protocol = 6
	UDP  Protocol = 17
	SCTP Protocol = 132
)

// String returns "TCP", "UDP" or "SCTP".
func (p Protocol) String() string {
	switch p {
	case TCP:
		return "TCP"
	case UDP:
		return "UDP"
	case SCTP:
		return "SCTP"
	}
	return "none"
}

// SchedFlags are the flags of a scheduler: flag-1, flag-2 and flag-3, which have other names for sh and mh.
type SchedFlags uint8

// The flags of schedulers.
const (
	SchedFlag1 SchedFlags = 1 << iota // sh-fallback, mh-fallback
	SchedFlag2                        // sh-port, mh-port
	SchedFlag3
)

// Method is the way in which packets are forwarded to a real server.
type Method uint8

// The forwarding methods.
const (
	NAT Method = iota // masquerading (default)
	DR                // direct routing
	TUN               // tunneling
)

// String returns the method as written in the configuration.
func (m Method) String() string { return [...]string{"NAT", "DR", "TUN"}[m] }

// Tunnel is the encapsulation used by TUN.
type Tunnel uint8

// The tunnel types.
const (
	IPIP Tunnel = iota // default
	GUE
	GRE
)

// String returns the type as written in the configuration.
func (t Tunnel) String() string { return [...]string{"ipip", "gue", "gre"}[t] }

// Checksum is the handling of checksums in a GUE or GRE tunnel.
type Checksum uint8

// The choices of checksums.
const (
	NoChecksum     Checksum = iota // nocsum (default)
	WithChecksum                   // csum
	RemoteChecksum                 // remcsum; GUE only
)

// String returns the choice as written in the configuration.
func (c Checksum) String() string { return [...]string{"nocsum", "csum", "remcsum"}[c] }

// Forwarding is lvs_method, also called lb_kind.
type Forwarding struct {
	Method   Method
	Tunnel   Tunnel   // only with TUN
	Port     uint16   // UDP port, only with GUE
	Checksum Checksum // only with GUE and GRE
}

// SorryServer is a sorry_server: it gets the connections while there is no quorum.
type SorryServer struct {
	Addr       netip.AddrPort // port 0: the port of the service
	Forwarding Forwarding
	Inhibit    bool // sorry_server_inhibit: while it is not needed, it stays in the table with weight 0
	Pos        syntax.Pos
}

// RealServer is a real_server. It is up if all its checkers succeed. Without checkers it is always up.
type RealServer struct {
	Addr           netip.AddrPort // port 0: the port of the service
	Forwarding     Forwarding
	Weight         int    // 0 to 2147483647; default 1; 0: no new connections
	UpperThreshold uint32 // uthreshold: maximum number of connections; 0: unlimited
	LowerThreshold uint32 // lthreshold: after the maximum was reached, new connections are accepted again below this number
	Inhibit        bool   // inhibit_on_failure: a server that is down stays in the table with weight 0
	// SlowStart is how long the weight takes to grow to its full value after the server has
	// come up. 0 sets it at once.
	SlowStart  time.Duration
	NotifyUp   reading.Command
	NotifyDown reading.Command
	Alert      bool // smtp_alert: send a mail when the server goes up or down; default yes
	Checkers   []Checker
	Pos        syntax.Pos
}
