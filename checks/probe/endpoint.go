package probe

import (
	"context"
	"errors"
	"io"
	"net"
	"strconv"
	"syscall"

	"github.com/miekg/dns"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/core/healthcheck"
)

// Ask makes one request of a guard's health URL. It returns no later than ctx ends, which counts as a failure.
func Ask(ctx context.Context, e healthcheck.Endpoint) healthcheck.Failure {
	c := virtual.Checker{Target: e.Address}
	switch e.Protocol {
	case healthcheck.TCP:
		return failureOf(dialAndTalk(ctx, c, "tcp", "TCP", func(net.Conn) error { return nil }), e)
	case healthcheck.DNS:
		question := dns.Question{Name: dns.Fqdn(e.Name), Qtype: dns.StringToType[e.RecordType], Qclass: dns.ClassINET}
		return failureOf(dialAndTalk(ctx, c, "udp", "DNS", func(conn net.Conn) error { return dnsTalk(conn, question) }), e)
	case healthcheck.HTTP, healthcheck.HTTPS:
	}
	check := virtual.HTTPCheck{Version: virtual.HTTP11}
	if e.Protocol == healthcheck.HTTPS {
		check.TLS = &virtual.TLS{SNI: true} // no certificate is made out to 127.0.0.1, so none is verified
	}
	page, err := fetch(ctx, c, check, virtual.URL{Path: e.Request, Host: e.Host, Authorization: e.Authorization}, parts{})
	accepted := e.FirstStatus <= page.Status && page.Status <= e.LastStatus
	if err == nil && !accepted {
		return healthcheck.Failure{Cause: healthcheck.WrongAnswer, Detail: "status " + strconv.Itoa(page.Status)}
	}
	return failureOf(err, e)
}

// failureOf classifies an error. It passes on none of its text, which may quote the request or the answer.
func failureOf(err error, e healthcheck.Endpoint) healthcheck.Failure {
	errno, ofKernel := errors.AsType[syscall.Errno](err)
	_, unmade := errors.AsType[unmadeError](err)
	rcode, hasRcode := errors.AsType[rcodeError](err)
	closed := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errClosed)
	switch {
	case err == nil:
		return healthcheck.Failure{}
	case errors.Is(err, errTimeout):
		return healthcheck.Failure{Cause: healthcheck.Unanswered, Detail: errTimeout.Error()}
	case ofKernel && unmade:
		return healthcheck.Failure{Cause: healthcheck.NotAsked, Detail: errno.Error()}
	case errno == syscall.ECONNREFUSED:
		return healthcheck.Failure{Cause: healthcheck.Refused, Detail: errno.Error()}
	case errno == syscall.ECONNRESET, closed:
		return healthcheck.Failure{Cause: healthcheck.WrongAnswer, Detail: errClosed.Error()}
	case ofKernel:
		return healthcheck.Failure{Cause: healthcheck.Unanswered, Detail: errno.Error()}
	case hasRcode:
		return healthcheck.Failure{Cause: healthcheck.WrongAnswer, Detail: dnsCode(int(rcode))}
	}
	return healthcheck.Failure{Cause: healthcheck.WrongAnswer, Detail: "no valid " + string(e.Protocol) + " answer"}
}

// rcodeError is the answer of a DNS server that reports an error.
type rcodeError int

func (e rcodeError) Error() string { return dnsCode(int(e)) + " instead of NOERROR" }
