package enrol

import (
	"bytes"
	"context"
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
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/solovip/solovip/internal/host/urgent"
)

// maxAnswer limits an answer. A cluster block of hundreds of nodes is shorter.
const maxAnswer = 1 << 20

// call is a request to the service.
type call struct {
	server netip.AddrPort
	what   string // the last element of the path
	trust  *tls.Config
	asRoot bool // it has to come from a privileged port
}

// ask sends a request to the service. An error that the service gives is for the operator.
func (c Client) ask(ctx context.Context, to call, q any) (Host, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return Host{}, fmt.Errorf("internal error: cannot encode the request to the enrolment service: %w", err)
	}
	rounds := c.rounds(preferredSource(to.server.Addr()), to.server.Addr(), localNetworks())
	return firstAccepted(rounds, func(from netip.Addr) (Host, error) { return to.send(ctx, from, body) })
}

// send makes the request once, from an address of this host. If that is invalid, the kernel chooses one.
func (c call) send(ctx context.Context, from netip.Addr, body []byte) (Host, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+c.server.String()+"/v1/"+c.what, bytes.NewReader(body))
	if err != nil {
		return Host{}, fmt.Errorf("cannot create a request to the enrolment service at %v: %w", c.server, err)
	}
	var connected atomic.Bool
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := c.dial(ctx, from)
		connected.Store(err == nil)
		return conn, err
	}
	client := &http.Client{
		Timeout:   patience,
		Transport: &http.Transport{TLSClientConfig: c.trust, DialContext: dial, DisableKeepAlives: true},
	}
	answer, err := client.Do(r)
	if err != nil {
		return Host{}, unanswered(c.server, err, connected.Load())
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return Host{}, fmt.Errorf("cannot read the response from the enrolment service at %v: %w", c.server, err)
	}
	if answer.StatusCode != http.StatusOK {
		err := fmt.Errorf("%v refused the request: %s", c.server, strings.TrimSpace(string(text)))
		if answer.Header.Get(refusalHeader) == refusedRequest {
			return Host{}, finalError{err}
		}
		return Host{}, err
	}
	var h Host
	if err := json.Unmarshal(text, &h); err != nil {
		return Host{}, fmt.Errorf("the response from the enrolment service at %v cannot be parsed: %w", c.server, err)
	}
	return h, nil
}

// firstUnprivileged is the lowest port that an ordinary user may bind.
const firstUnprivileged = 1024

var errNotRoot = errors.New("only root may join a cluster: run `solovip join` as root")

// dial connects to the service, if necessary from a free privileged port.
func (c call) dial(ctx context.Context, from netip.Addr) (conn net.Conn, err error) {
	fromPort := func(port int) (net.Conn, error) {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: from.AsSlice(), Port: port}, Control: limitSegments}
		return dialer.DialContext(ctx, "tcp", c.server.String())
	}
	if !c.asRoot {
		return fromPort(0)
	}
	for port := firstUnprivileged - 1; port >= firstUnprivileged/2; port-- {
		conn, err = fromPort(port)
		if failed, ok := errors.AsType[*os.SyscallError](err); ok && failed.Syscall == "bind" && errors.Is(err, os.ErrPermission) {
			return nil, errNotRoot
		}
		if !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, syscall.EADDRNOTAVAIL) {
			break
		}
	}
	return conn, err
}

// limitSegments is the Control of a dialer or a listener. It lets the connection work on a path with a wrong MTU.
func limitSegments(_, _ string, socket syscall.RawConn) error {
	urgent.LimitSegments(socket)
	return nil
}

// unanswered says why the service could not be asked, and what to do about it. connected says that its port has accepted the connection.
func unanswered(server netip.AddrPort, err error, connected bool) error {
	if errors.Is(err, errNotRoot) {
		return finalError{errNotRoot}
	}
	op, ok := errors.AsType[*net.OpError](err)
	rejected := ok && op.Op == "dial"
	timedOut := errors.Is(err, context.DeadlineExceeded)
	if timedOut && connected {
		return fmt.Errorf("%v accepted the connection, but did not answer in time. See `journalctl -u solovip-enrolment` on that host, "+
			"and check that the network between the two hosts carries packets of 1400 bytes. The error was: %w", server, err)
	}
	if rejected || timedOut {
		return fmt.Errorf("the host that issued the token cannot be reached. Open TCP port %d on that host. "+
			"If the port is already open, run `solovip invite` on that host to start the join service, "+
			"and see `journalctl -u solovip-enrolment`. The error was: %w",
			server.Port(), err)
	}
	if cert, ok := errors.AsType[x509.CertificateInvalidError](err); ok && cert.Reason == x509.Expired {
		return finalError{fmt.Errorf("the clocks of this host and %v differ by more than a day (this host's clock says %s). "+
			"Correct the wrong clock, and run this again: %w",
			server.Addr(), time.Now().UTC().Format("2006-01-02 15:04 MST"), cert)}
	}
	return fmt.Errorf("the request to the enrolment service at %v failed: %w", server, err)
}
