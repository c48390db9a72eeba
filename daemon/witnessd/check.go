package witnessd

import (
	"log/slog"
	"net/netip"
	"net/url"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/witness/etcd"
	"github.com/solovip/solovip/witness/server"
)

// This file validates a witness's configuration for `solovip config check`.

// Check returns the reasons why a witness on this host would not start, or would refuse to serve a cluster. host has this host's addresses.
// Check uses the same code as a real start, but starts nothing.
func Check(site *config.Site, host []netip.Addr) []error {
	refusals := planClusters(site, host, member.RecordsID).refusals
	if site.Witness == nil {
		return refusals
	}
	return append(refusals, checkServer(site.Witness, host)...)
}

// CheckElsewhere is like Check, but for a witness on a different host. Only some of that host's addresses are known, and none of its files,
// so the checks that need those are skipped.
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
	if err != nil { // the other host may have further addresses, so assume that it has those of the endpoints
		host = slices.Concat(host, endpointAddresses(w))
		_, err = server.Listeners(w.Endpoints, host)
	}
	needsItsFiles := err == nil && w.CertFile != "" && w.CAFile != ""
	if needsItsFiles {
		return refusals
	}
	return append(refusals, checkServer(w, host)...)
}

// idByKeyFile returns an ID that tells clusters of the same name apart. member.RecordsID derives the real ID from the mesh key, which
// cannot be read for a different host. So idByKeyFile uses the path of the key instead, because two clusters with the same path certainly
// have the same key.
func idByKeyFile(c *config.Cluster) (string, error) {
	return etcd.ID([]byte(c.KeyFile)), nil
}

// checkServer returns the reason, if any, why the witness's etcd server could not be set up.
func checkServer(w *config.Witness, host []netip.Addr) []error {
	_, err := newServerAt(w, host, member.Options{StateDir: "/", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return []error{err}
	}
	return nil
}

// endpointAddresses returns the IP addresses of the witness's endpoints. It skips endpoints that are given by host name.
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
