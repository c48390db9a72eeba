package metrics

import (
	"github.com/solovip/solovip/lvs"
)

// balancer writes the metrics of the virtual servers.
func (s scrape) balancer(b lvs.Snapshot) {
	s.gauge("solovip_ipvs_table_correct", "Whether the kernel's table of virtual servers could be read and updated to match the "+
		"configuration: 1 or 0.")(one(b.Known && b.Trouble == ""))
	s.counter("solovip_ipvs_repairs_total", "Number of times that solovip restored the virtual servers after another program had "+
		"changed them.")(float64(b.Repairs))
	quorum := s.gauge("solovip_virtual_server_quorum", "Whether enough real servers of the virtual server are up: 1 or 0.", "virtual_server")
	weight := s.gauge("solovip_virtual_server_weight", "Total weight of the real servers that are up.", "virtual_server")
	for _, v := range b.Servers {
		quorum(one(v.Quorum), v.Name)
		weight(float64(v.Weight), v.Name)
	}
	s.reals(b.Servers)
}

// reals writes the metrics of the real servers.
func (s scrape) reals(servers []lvs.ServerStatus) {
	labels := []string{"virtual_server", "real_server"}
	up := s.gauge("solovip_real_server_up", "Whether the real server is up: 1 or 0.", labels...)
	weight := s.gauge("solovip_real_server_weight", "Weight of the real server in the kernel's table. At 0, "+
		"the server gets no new connections.", labels...)
	failed := s.gauge("solovip_real_server_checks_failed", "Number of checks of the real server whose last result is a failure.", labels...)
	active := s.gauge("solovip_real_server_active_connections", "Established connections to the real server.", labels...)
	inactive := s.gauge("solovip_real_server_inactive_connections", "Connections to the real server in all other states.", labels...)
	connections := s.counter("solovip_real_server_connections_total", "Connections to the real server since it was added to the kernel's table.", labels...)
	packetsIn := s.counter("solovip_real_server_received_packets_total", "Packets from clients to the real server.", labels...)
	packetsOut := s.counter("solovip_real_server_sent_packets_total", "Packets from the real server to clients, "+
		"if they pass through this node.", labels...)
	bytesIn := s.counter("solovip_real_server_received_bytes_total", "Bytes from clients to the real server.", labels...)
	bytesOut := s.counter("solovip_real_server_sent_bytes_total", "Bytes from the real server to clients, "+
		"if they pass through this node.", labels...)
	for _, v := range servers {
		for _, r := range v.Reals {
			addr := r.Addr.String()
			up(one(r.Up), v.Name, addr)
			weight(float64(r.Weight), v.Name, addr)
			n := 0
			for _, c := range r.Checks {
				if c.Known && !c.Up {
					n++
				}
			}
			failed(float64(n), v.Name, addr)
			if c := r.Connections; c != nil {
				active(float64(c.Active), v.Name, addr)
				inactive(float64(c.Inactive), v.Name, addr)
				connections(float64(c.Total), v.Name, addr)
				packetsIn(float64(c.PacketsIn), v.Name, addr)
				packetsOut(float64(c.PacketsOut), v.Name, addr)
				bytesIn(float64(c.BytesIn), v.Name, addr)
				bytesOut(float64(c.BytesOut), v.Name, addr)
			}
		}
	}
}
