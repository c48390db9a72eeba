package member

import (
	"net/netip"
	"net/url"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/node/diagnose"
)

// This file collects facts with which the status explains why members cannot reach each other.

// Contacts returns what the mesh knows about the other members. self is this member's name. m is nil for a node without a cluster.
func Contacts(self string, m *mesh.Mesh) diagnose.Contacts {
	c := diagnose.Contacts{Self: self}
	if m == nil {
		return c
	}
	for _, p := range m.Members() {
		c.Peers = append(c.Peers, diagnose.Contact{Name: p.Name, Address: p.Addr, Alive: p.Alive, WrongKey: p.WrongKey, StillAt: p.StillAt})
	}
	return c
}

// WrongCertificate reports whether the nodes are configured to reach this witness by HTTPS at its own address, although its certificate is
// not valid for that address.
func WrongCertificate(w *config.Witness, self netip.Addr) bool {
	atSelf := func(endpoint string) bool {
		u, err := url.Parse(endpoint)
		return err == nil && u.Scheme == "https" && u.Hostname() == self.String()
	}
	if w == nil || !slices.ContainsFunc(w.Endpoints, atSelf) {
		return false
	}
	own := certificates(w.CertFile)
	return len(own) > 0 && own[0].VerifyHostname(self.String()) != nil
}
