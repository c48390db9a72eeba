package nameserver

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
)

// Server is a name server on the loopback interface.
type Server struct {
	Resolver *net.Resolver // asks it, and no other
	Silent   atomic.Bool   // it answers nothing

	addresses atomic.Pointer[[]string]
}

// Start runs a Server until the test ends.
func Start(tb testing.TB, addresses ...string) *Server {
	tb.Helper()
	socket, err := new(net.ListenConfig).ListenPacket(tb.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = socket.Close() })
	s := &Server{Resolver: &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", socket.LocalAddr().String())
	}}}
	s.Give(addresses...)
	go func() { _ = dns.ActivateAndServe(nil, socket, dns.HandlerFunc(s.answer)) }() // until the socket is closed
	return s
}

// Give sets the addresses. Without any, a look-up fails.
func (s *Server) Give(addresses ...string) { s.addresses.Store(&addresses) }

func (s *Server) answer(w dns.ResponseWriter, asked *dns.Msg) {
	if s.Silent.Load() {
		return
	}
	reply := new(dns.Msg).SetReply(asked)
	reply.Authoritative = true
	if q := asked.Question[0]; q.Qtype == dns.TypeA {
		for _, a := range *s.addresses.Load() {
			reply.Answer = append(reply.Answer, &dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.ParseIP(a)})
		}
	}
	_ = w.WriteMsg(reply) // the client may have left
}
