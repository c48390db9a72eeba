package probe

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/internal/host/script"
)

// Ask makes one request of a guard's health URL. It returns no later than ctx ends, which counts as a failure.
func Ask(ctx context.Context, e healthcheck.Endpoint) healthcheck.Failure {
	return ask(ctx, virtual.Checker{Target: e.Address}, e).Failure
}

// Health runs a guard's health check once, within its timeout.
func Health(ctx context.Context, run healthcheck.Run) healthcheck.Result {
	ctx, cancel := context.WithTimeout(ctx, run.Check.Timeout)
	defer cancel()
	e := run.Check.Endpoint
	c := virtual.Checker{Target: e.Address}
	if run.OnHolder {
		// The source would be the VIP. Servers that count connections without a login exempt loopback.
		fromLoopback := c
		fromLoopback.Bind = netip.AddrPortFrom(loopbackFor(e.Address.Addr()), 0)
		result := ask(ctx, fromLoopback, e)
		if result.Failure.Cause != healthcheck.WrongAnswer { // otherwise the site may allow only the clients' network
			return result
		}
	}
	return ask(ctx, c, e)
}

func loopbackFor(addr netip.Addr) netip.Addr {
	if addr.Is6() {
		return netip.IPv6Loopback()
	}
	return netip.AddrFrom4([4]byte{127, 0, 0, 1})
}

func ask(ctx context.Context, c virtual.Checker, e healthcheck.Endpoint) healthcheck.Result {
	switch e.Protocol {
	case healthcheck.TCP:
		return healthcheck.Result{Failure: failureOf(dialAndTalk(ctx, c, "tcp", "TCP", func(net.Conn) error { return nil }), e)}
	case healthcheck.DNS:
		question := dns.Question{Name: dns.Fqdn(e.Name), Qtype: dns.StringToType[e.RecordType], Qclass: dns.ClassINET}
		err := dialAndTalk(ctx, c, "udp", "DNS", func(conn net.Conn) error { return dnsTalk(conn, question) })
		return healthcheck.Result{Failure: failureOf(err, e)}
	case healthcheck.Exec:
		return healthcheck.Result{Failure: runHealthCommand(ctx, e)}
	case healthcheck.HTTP, healthcheck.HTTPS:
	}
	return askHTTP(ctx, c, e)
}

func askHTTP(ctx context.Context, c virtual.Checker, e healthcheck.Endpoint) (r healthcheck.Result) {
	check := virtual.HTTPCheck{Version: virtual.HTTP11}
	if e.Protocol == healthcheck.HTTPS {
		check.TLS = &virtual.TLS{SNI: true} // no certificate is made out to 127.0.0.1, so none is verified
	}
	page, err := fetch(ctx, c, check, virtual.URL{Path: e.Request, Host: e.Host, Authorization: e.Authorization}, parts{header: true})
	accepted := e.FirstStatus <= page.Status && page.Status <= e.LastStatus
	_, refusesTLS := errors.AsType[alertError](err)
	switch {
	case refusesTLS && !e.HasVirtualHost():
		const detail = "the server refuses the TLS handshake, and probably needs a host name: add virtualhost NAME"
		r.Failure = healthcheck.Failure{Cause: healthcheck.WantsName, Detail: detail}
	case err != nil:
		r.Failure = failureOf(err, e)
	case accepted:
		r.Redirect = redirectOf(page, e)
	case page.Status == http.StatusMisdirectedRequest && !e.HasVirtualHost():
		detail := "status " + strconv.Itoa(page.Status) + ", so the server needs a host name: add virtualhost NAME"
		r.Failure = healthcheck.Failure{Cause: healthcheck.WantsName, Detail: detail}
	default:
		r.Failure = healthcheck.ErrorStatus(page.Status)
	}
	r.Status = page.Status
	return r
}

// runHealthCommand passes on nothing of the command's words or output.
func runHealthCommand(ctx context.Context, e healthcheck.Endpoint) healthcheck.Failure {
	const longestTimeout = time.Hour // ctx has the real one
	err := script.Script{Args: healthcheck.ArgsOf(e), Bound: true}.Run(ctx, longestTimeout)
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case ctx.Err() != nil:
		return healthcheck.TimedOut()
	case err == nil:
		return healthcheck.Failure{}
	case exited:
		return healthcheck.Failure{Cause: healthcheck.Refused, Detail: exit.Error()}
	}
	return healthcheck.Failure{Cause: healthcheck.Refused, Detail: "the check command cannot be started"}
}

// failureOf classifies an error. It passes on none of its text, which may quote the request or the answer.
func failureOf(err error, e healthcheck.Endpoint) healthcheck.Failure {
	errno, ofKernel := errors.AsType[syscall.Errno](err)
	_, unmade := errors.AsType[unmadeError](err)
	rcode, hasRcode := errors.AsType[rcodeError](err)
	closed := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errClosed) || errors.Is(err, errNoHeader)
	switch {
	case err == nil:
		return healthcheck.Failure{}
	case errors.Is(err, errTimeout):
		return healthcheck.TimedOut()
	case ofKernel && unmade, errno == syscall.ENETUNREACH: // the second is an error of this host's routing
		return healthcheck.Failure{Cause: healthcheck.NotAsked, Detail: errno.Error()}
	case errno == syscall.ECONNREFUSED:
		return healthcheck.Failure{Cause: healthcheck.Refused, Detail: errno.Error()}
	case errno == syscall.ECONNRESET, errno == syscall.EPIPE, closed:
		return healthcheck.Dropped()
	case ofKernel:
		return healthcheck.Failure{Cause: healthcheck.Unanswered, Detail: errno.Error()}
	case hasRcode: // a server that has reached its limit of queries answers SERVFAIL or REFUSED
		busy := rcode == dns.RcodeServerFailure || rcode == dns.RcodeRefused
		return healthcheck.Failure{Cause: healthcheck.WrongAnswer, Detail: dnsCode(int(rcode)), Status: int(rcode), Busy: busy}
	}
	return healthcheck.Failure{Cause: healthcheck.WrongAnswer, Detail: "no valid " + string(e.Protocol) + " answer"}
}

// rcodeError is the answer of a DNS server that reports an error.
type rcodeError int

func (e rcodeError) Error() string { return dnsCode(int(e)) + " instead of NOERROR" }
