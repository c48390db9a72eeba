package enrol

import (
	"context"
	"crypto"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Client makes requests to the service. It tries each address of this host as the source, until the service recognises the host.
// The zero value is ready to use.
type Client struct {
	// VIPs are never a member's address. They are not tried, unless the kernel chooses one and all other addresses have failed.
	VIPs []netip.Addr
}

// Join asks the service for everything that this host needs. The service knows the host by its address. Only root can join:
// the request has to come from a privileged port.
func (c Client) Join(ctx context.Context, t Token) (Host, error) {
	key, text, err := newKey()
	if err != nil {
		return Host{}, err
	}
	q := joinRequest{Secret: t.Secret[:]}
	if q.Request, err = request(key); err != nil {
		return Host{}, err
	}
	// The host has no certificate of the authority yet, only its fingerprint.
	trust := &tls.Config{
		MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, //nolint:gosec // VerifyConnection does it
		VerifyConnection: func(state tls.ConnectionState) error { return t.verify(state.PeerCertificates) },
	}
	h, err := c.ask(ctx, call{server: t.Server, what: "join", trust: trust, asRoot: true}, q)
	if err != nil {
		return Host{}, err
	}
	h.Key = text
	if _, err := parsePair(h.Cert, h.Key); err != nil {
		return Host{}, fmt.Errorf("the certificate from %v cannot be used: %w", t.Server, err)
	}
	return h, nil
}

// verify reports an error unless the authority with the token's fingerprint has signed the service's certificate.
func (t Token) verify(chain []*x509.Certificate) error {
	i := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return sha256.Sum256(c.Raw) == t.Fingerprint })
	if i < 1 {
		return fmt.Errorf("the host at %v has a different certificate authority than the join token expects: either the token is from "+
			"a different cluster, or another host is impersonating the host that issued the token", t.Server)
	}
	roots := x509.NewCertPool()
	roots.AddCert(chain[i])
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, DNSName: t.Server.Addr().String(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	return err
}

// Due reports whether a certificate, given as PEM text, should be renewed now.
func Due(cert []byte, now time.Time) (bool, error) {
	c, err := parseCert(cert)
	if err != nil {
		return false, err
	}
	return now.Add(renewBefore).After(c.NotAfter), nil
}

// Identity is what a host that has joined shows to the service. All texts are PEM.
type Identity struct {
	CA, Cert, Key []byte
}

// Renew returns another certificate for the same key, as PEM text.
func (c Client) Renew(ctx context.Context, server netip.AddrPort, id Identity) ([]byte, error) {
	trust, pair, err := id.trust()
	if err != nil {
		return nil, err
	}
	var q renewRequest
	if q.Request, err = request(pair.PrivateKey.(crypto.Signer)); err != nil {
		return nil, err
	}
	h, err := c.ask(ctx, call{server: server, what: "renew", trust: trust}, q)
	if err != nil {
		return nil, err
	}
	if _, err := parsePair(h.Cert, id.Key); err != nil {
		return nil, fmt.Errorf("the certificate from %v cannot be used: %w", server, err)
	}
	return h.Cert, nil
}

// MeshKey returns the text of the cluster's mesh key file, as the witness's host has it now; empty: the cluster has none.
func (c Client) MeshKey(ctx context.Context, server netip.AddrPort, id Identity) ([]byte, error) {
	trust, _, err := id.trust()
	if err != nil {
		return nil, err
	}
	h, err := c.ask(ctx, call{server: server, what: "mesh-key", trust: trust}, struct{}{})
	return h.MeshKey, err
}

func (id Identity) trust() (*tls.Config, tls.Certificate, error) {
	pair, err := parsePair(id.Cert, id.Key)
	if err != nil {
		return nil, pair, fmt.Errorf("the certificate of this host cannot be used: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(id.CA) {
		return nil, pair, errors.New("this host's CA certificate file contains no certificate")
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: roots, Certificates: []tls.Certificate{pair}}, pair, nil
}
