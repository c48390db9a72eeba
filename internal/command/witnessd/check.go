package witnessd

import (
	"log/slog"
	"net/netip"
	"net/url"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/daemon/member"
	"github.com/solovip/solovip/witness/etcd"
	"github.com/solovip/solovip/witness/server"
)

// Check returns why a witness on this host, which has these addresses, would not start or would leave a cluster out.
// It uses the code of the start, and starts nothing.
func Check(site *config.Site, host []netip.Addr) []error {
	refusals := planClusters(site, host, member.RecordsID).refusals
	if site.Witness == nil {
		return refusals
	}
	return append(refusals, checkServer(site.Witness, host)...)
}

// CheckElsewhere is Check for another host, of which only some addresses are known, and no files.
func CheckElsewhere(site *config.Site, host []netip.Addr) []error {
	own := *site
	own.Clusters = slices.DeleteFunc(slices.Clone(site.Clusters), func(c *config.Cluster) bool {
		_, _, isMember := c.Host(host)
		return !isMember
	})
	refusals := planClusters(&own, host, idByKeyFile).refusals
	w := site.Witness
	if w == nil {
		return refusals
	}
	_, err := server.Listeners(w.Endpoints, host)
	if err != nil { // the host may have the address of any endpoint
		host = slices.Concat(host, endpointAddresses(w))
		_, err = server.Listeners(w.Endpoints, host)
	}
	needsItsFiles := err == nil && w.CertFile != "" && w.CAFile != ""
	if needsItsFiles {
		return refusals
	}
	return append(refusals, checkServer(w, host)...)
}

// idByKeyFile stands in for member.RecordsID without reading the key: the same file has the same key.
func idByKeyFile(c *config.Cluster) (string, error) {
	return etcd.ID([]byte(c.KeyFile)), nil
}

// checkServer returns why the witness's etcd cannot be made.
func checkServer(w *config.Witness, host []netip.Addr) []error {
	_, err := newServerAt(w, host, member.Options{StateDir: "/", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return []error{err}
	}
	return nil
}

// endpointAddresses returns the addresses of the endpoints that are not given by name.
func endpointAddresses(w *config.Witness) []netip.Addr {
	var all []netip.Addr
	for _, endpoint := range w.Endpoints {
		u, err := url.Parse(endpoint)
		if err != nil {
			continue
		}
		address, err := netip.ParseAddr(u.Hostname())
		if err == nil {
			all = append(all, address)
		}
	}
	return all
}
