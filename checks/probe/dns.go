package probe

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/miekg/dns"

	"github.com/solovip/solovip/config/virtual"
)

// dnsBytes is the size of the buffer for an answer. The query allows 512 bytes (RFC 1035,
// section 4.2.1), but some servers send more.
const dnsBytes = 4096

// dnsProber implements DNS_CHECK: a query over UDP has to be answered with RCODE 0.
type dnsProber struct {
	c        virtual.Checker
	question dns.Question
}

func newDNS(c virtual.Checker, check virtual.DNSCheck) (Prober, error) {
	typ, known := dns.StringToType[check.Type]
	if _, ok := dns.IsDomainName(check.Name); !known || !ok {
		return nil, fmt.Errorf("DNS_CHECK: cannot query type %s for the name %q: the type or the name is invalid", check.Type, check.Name)
	}
	return dnsProber{c, dns.Question{Name: dns.Fqdn(check.Name), Qtype: typ, Qclass: dns.ClassINET}}, nil
}

func (p dnsProber) Probe(ctx context.Context) Outcome {
	name := fmt.Sprintf("%s of %s at", dns.TypeToString[p.question.Qtype], p.question.Name)
	return converse(ctx, p.c, "udp", name, func(conn net.Conn) error { return dnsTalk(conn, p.question) })
}

// dnsTalk sends the query and reads until the answer arrives.
func dnsTalk(conn net.Conn, question dns.Question) error {
	msg := dns.Msg{MsgHdr: dns.MsgHdr{Id: dns.Id(), RecursionDesired: true}, Question: []dns.Question{question}}
	packet, err := msg.Pack()
	if err != nil {
		return err
	}
	if _, err := conn.Write(packet); err != nil {
		return readable(err)
	}
	for buf := make([]byte, dnsBytes); ; {
		n, err := conn.Read(buf)
		if err != nil {
			return readable(err)
		}
		if ours, err := dnsAnswer(&msg, buf[:n]); ours || err != nil {
			return err
		}
	}
}

// dnsAnswer reports whether a packet is the answer to our query, and returns an error if the answer is wrong.
// Answers to other queries are ignored; with bind_port set, they may belong to the previous attempt. A
// truncated answer (TC, RFC 2181, section 9) is valid, wherever it was cut.
func dnsAnswer(asked *dns.Msg, packet []byte) (ours bool, err error) {
	var got dns.Msg
	err = got.Unpack(packet)
	switch {
	case len(packet) < dnsHeaderBytes:
		return false, fmt.Errorf("the server's reply (%d bytes) is too short to be a DNS message", len(packet))
	case got.Id != asked.Id || !got.Response:
		return false, nil
	case got.Rcode != dns.RcodeSuccess:
		return true, rcodeError(got.Rcode)
	case err != nil && !got.Truncated:
		return true, fmt.Errorf("the server's DNS reply is invalid: %w", err)
	case len(got.Question) > 0 && !dnsSame(got.Question[0], asked.Question[0]):
		return true, errors.New("the server's DNS reply answers a different question than the one that was asked")
	}
	return true, nil
}

// dnsHeaderBytes is the length of the header of a message.
const dnsHeaderBytes = 12

// dnsSame compares two questions, ignoring case (RFC 4343).
func dnsSame(a, b dns.Question) bool {
	return a.Qtype == b.Qtype && a.Qclass == b.Qclass && dns.CanonicalName(a.Name) == dns.CanonicalName(b.Name)
}

// dnsCode returns the name of an RCODE.
func dnsCode(code int) string {
	if name, known := dns.RcodeToString[code]; known {
		return name
	}
	return fmt.Sprintf("RCODE %d", code)
}
