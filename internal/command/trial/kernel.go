package trial

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"slices"

	"github.com/solovip/solovip/internal/own"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/lvs/ipvs"
)

// kernelTable returns the IPVS table of a network namespace; nil without an error: the kernel has none.
func kernelTable(ctx context.Context, where own.Network) (lvs.Table, error) {
	if _, err := os.Stat("/proc/self/net/ip_vs"); errors.Is(err, fs.ErrNotExist) { // Open would load the module
		return nil, nil
	}
	var cfg ipvs.Config
	if where != (own.Network{}) {
		namespace, err := where.Open()
		if err != nil {
			return nil, err
		}
		defer namespace.Close()
		cfg.Namespace = int(namespace.Fd())
	}
	conn, err := ipvs.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	state, err := conn.Read()
	if err != nil {
		return nil, err
	}
	return state.Table, nil
}

// place returns what tells the destination of a server from the others of a service. Only NAT can change the port, so with the other
// methods the kernel may have any. Port 0 stands for any.
func place(addr netip.AddrPort, m lvs.Method) netip.AddrPort {
	if m != lvs.NAT {
		return netip.AddrPortFrom(addr.Addr(), 0)
	}
	return addr
}

func isAt(d lvs.Destination, at netip.AddrPort) bool {
	return d.Addr == at || at.Port() == 0 && d.Addr.Addr() == at.Addr()
}

// weightIn returns whether a server is in one of the services, and its highest weight there.
func weightIn(table lvs.Table, keys []lvs.ServiceKey, addr netip.AddrPort, m lvs.Method) (there bool, weight int) {
	for _, key := range keys {
		for _, d := range table[key].Destinations {
			if isAt(d, place(addr, m)) {
				there, weight = true, max(weight, d.Weight)
			}
		}
	}
	return there, weight
}

// configured returns the places of the real and sorry servers of each service. Several virtual servers may share one.
func configured(servers []lvs.VirtualServer) map[lvs.ServiceKey][]netip.AddrPort {
	places := map[lvs.ServiceKey][]netip.AddrPort{}
	for _, v := range servers {
		for _, key := range v.Keys {
			for _, r := range v.Reals {
				places[key] = append(places[key], place(r.Addr, r.Forwarding.Method))
			}
			if v.Sorry != nil {
				places[key] = append(places[key], place(v.Sorry.Addr, v.Sorry.Forwarding.Method))
			}
		}
	}
	return places
}

// strangers returns the destinations of the services that the configuration lacks. The daemon removes them.
func strangers(table lvs.Table, keys []lvs.ServiceKey, known map[lvs.ServiceKey][]netip.AddrPort) (all []Server) {
	for _, key := range keys {
		for _, d := range table[key].Destinations {
			listed := slices.ContainsFunc(all, func(s Server) bool { return s.Addr == d.Addr })
			if !listed && !slices.ContainsFunc(known[key], func(at netip.AddrPort) bool { return isAt(d, at) }) {
				why := []string{"this real server is not in the configuration"}
				all = append(all, Server{Addr: d.Addr, Verdict: Down, Why: why, InTable: true, Weight: d.Weight})
			}
		}
	}
	return all
}
