package trial

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"slices"

	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/lvs/ipvs"
)

// This file reads the kernel's IPVS table, and matches its entries with the configured real servers.

// kernelTable returns the IPVS table of a network namespace. If the kernel has not loaded IPVS, it returns nil and no error.
func kernelTable(ctx context.Context, where own.Network) (lvs.Table, error) {
	if _, err := os.Stat("/proc/self/net/ip_vs"); errors.Is(err, fs.ErrNotExist) { // check first, because ipvs.Open would load the module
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

// place returns the address under which a real server is looked up in the kernel's table. Only NAT can change a packet's port, so with the
// other forwarding methods the table may have any port. place then returns port 0, which isAt treats as a wildcard.
func place(addr netip.AddrPort, m lvs.Method) netip.AddrPort {
	if m != lvs.NAT {
		return netip.AddrPortFrom(addr.Addr(), 0)
	}
	return addr
}

func isAt(d lvs.Destination, at netip.AddrPort) bool {
	return d.Addr == at || at.Port() == 0 && d.Addr.Addr() == at.Addr()
}

// weightIn returns whether the kernel's table has a real server in one of the given IPVS services, and its highest weight there.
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

// configured returns the places of the real servers and sorry servers that the configuration gives each IPVS service. Several virtual
// servers may share one service.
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

// strangers returns the real servers that the kernel has in the given services, but that are not in the configuration. They count as down,
// because the daemon would remove them.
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
