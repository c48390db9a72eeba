package enrol

import (
	"bytes"
	"context"
	"crypto"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// maxAnswer limits an answer. A cluster block of hundreds of nodes is shorter.
const maxAnswer = 1 << 20

// Join asks the service for everything that this host needs. The service knows the host by its address. Only root can join:
// the request has to come from a privileged port.
func Join(ctx context.Context, t Token) (Host, error) {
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
		VerifyConnection: func(c tls.ConnectionState) error { return t.verify(c.PeerCertificates) },
	}
	h, err := ask(ctx, t.Server, "join", trust, dialAsRoot, q)
	if err != nil {
		return Host{}, err
	}
	h.Key = text
	if _, err := parsePair(h.Cert, h.Key); err != nil {
		return Host{}, fmt.Errorf("the certificate from %v cannot be used: %w", t.Server, err)
	}
	return h, nil
}

// firstUnprivileged is the lowest port that an ordinary user may bind.
const firstUnprivileged = 1024

var errNotRoot = errors.New("only root may join a cluster: run `solovip join` as root")

// dialAsRoot connects from a free privileged port.
func dialAsRoot(ctx context.Context, network, address string) (conn net.Conn, err error) {
	for port := firstUnprivileged - 1; port >= firstUnprivileged/2; port-- {
		dial := net.Dialer{LocalAddr: &net.TCPAddr{Port: port}}
		conn, err = dial.DialContext(ctx, network, address)
		if call, ok := errors.AsType[*os.SyscallError](err); ok && call.Syscall == "bind" && errors.Is(err, os.ErrPermission) {
			return nil, errNotRoot
		}
		if !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, syscall.EADDRNOTAVAIL) {
			break
		}
	}
	return conn, err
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
func Renew(ctx context.Context, server netip.AddrPort, id Identity) ([]byte, error) {
	trust, pair, err := id.trust()
	if err != nil {
		return nil, err
	}
	var q renewRequest
	if q.Request, err = request(pair.PrivateKey.(crypto.Signer)); err != nil {
		return nil, err
	}
	h, err := ask(ctx, server, "renew", trust, nil, q)
	if err != nil {
		return nil, err
	}
	if _, err := parsePair(h.Cert, id.Key); err != nil {
		return nil, fmt.Errorf("the certificate from %v cannot be used: %w", server, err)
	}
	return h.Cert, nil
}

// MeshKey returns the text of the cluster's mesh key file, as the witness's host has it now; empty: the cluster has none.
func MeshKey(ctx context.Context, server netip.AddrPort, id Identity) ([]byte, error) {
	trust, _, err := id.trust()
	if err != nil {
		return nil, err
	}
	h, err := ask(ctx, server, "mesh-key", trust, nil, struct{}{})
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

// ask sends a request to the service. An error that the service gives is for the operator. Without dial it comes from any port.
func ask(ctx context.Context, server netip.AddrPort, what string, trust *tls.Config, dial func(context.Context, string, string) (net.Conn, error), q any) (Host, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return Host{}, fmt.Errorf("internal error: cannot encode the request to the enrolment service: %w", err)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+server.String()+"/v1/"+what, bytes.NewReader(body))
	if err != nil {
		return Host{}, fmt.Errorf("cannot create a request to the enrolment service at %v: %w", server, err)
	}
	client := &http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: trust, DialContext: dial, DisableKeepAlives: true}}
	answer, err := client.Do(r)
	if err != nil {
		return Host{}, unanswered(server, err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return Host{}, fmt.Errorf("cannot read the response from the enrolment service at %v: %w", server, err)
	}
	if answer.StatusCode != http.StatusOK {
		return Host{}, fmt.Errorf("%v refused the request: %s", server, strings.TrimSpace(string(text)))
	}
	var h Host
	if err := json.Unmarshal(text, &h); err != nil {
		return Host{}, fmt.Errorf("the response from the enrolment service at %v cannot be parsed: %w", server, err)
	}
	return h, nil
}

// unanswered says why the service could not be asked, and what to do about it.
func unanswered(server netip.AddrPort, err error) error {
	if errors.Is(err, errNotRoot) {
		return errNotRoot
	}
	op, ok := errors.AsType[*net.OpError](err)
	rejected := ok && op.Op == "dial"
	dropped := errors.Is(err, context.DeadlineExceeded)
	if rejected || dropped {
		return fmt.Errorf("the host that issued the token cannot be reached. Open TCP port %d on that host. "+
			"If the port is already open, run `solovip invite` on that host to start the join service, "+
			"and see `journalctl -u solovip-enrolment`. The error was: %w",
			server.Port(), err)
	}
	if cert, ok := errors.AsType[x509.CertificateInvalidError](err); ok && cert.Reason == x509.Expired {
		return fmt.Errorf("the clocks of this host and %v differ by more than a day (this host's clock says %s). "+
			"Correct the wrong clock, and run this again: %w",
			server.Addr(), time.Now().UTC().Format("2006-01-02 15:04 MST"), cert)
	}
	return fmt.Errorf("the request to the enrolment service at %v failed: %w", server, err)
}
