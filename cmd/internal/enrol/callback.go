package enrol

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"
)

const (
	callBackTimeout   = 2 * time.Second // long enough for TCP to repeat a lost SYN
	callBackDatagrams = 3               // one may get lost
)

// callBackRequest asks for traffic to a port. It has no address: the service sends only to the member that asks.
type callBackRequest struct {
	Port uint16 `json:"port"`
}

// CallBack has the service send to a free port of this host, and reports whether TCP and UDP arrive there. local has the host's
// address in the cluster. An error means that nothing was tested.
func (c Client) CallBack(ctx context.Context, server netip.AddrPort, id Identity, local netip.AddrPort) (tcp, udp bool, err error) {
	trust, _, err := id.trust()
	if err != nil {
		return false, false, err
	}
	streams, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(local))
	if err != nil {
		return false, false, err
	}
	defer streams.Close()
	datagrams, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(local))
	if err != nil {
		return false, false, err
	}
	defer datagrams.Close()
	if _, err := c.ask(ctx, call{server: server, what: "call-back", trust: trust}, callBackRequest{Port: local.Port()}); err != nil {
		return false, false, err
	}
	// The service answers after it has sent, so what arrives at all is here by now. An open socket takes any deadline.
	_ = streams.SetDeadline(time.Now().Add(time.Second))
	conn, tcpErr := streams.Accept()
	if tcpErr == nil {
		_ = conn.Close()
	}
	_ = datagrams.SetDeadline(time.Now().Add(time.Second))
	_, udpErr := datagrams.Read(make([]byte, 1))
	return tcpErr == nil, udpErr == nil, nil
}

// callBack sends to a port of the member that asks. The member sees for itself what arrives, so errors are of no interest.
func (s *Service) callBack(_ *Authority, r *http.Request) (any, error) {
	_, m, err := s.identify(r)
	if err != nil {
		return nil, err
	}
	var q callBackRequest
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		return nil, fmt.Errorf("the request for a firewall test cannot be read: %w", err)
	}
	from := netip.AddrPortFrom(s.Addr.Addr(), 0)
	to := netip.AddrPortFrom(m.Addr, q.Port)
	datagrams, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(from))
	if err != nil {
		return nil, err
	}
	defer datagrams.Close()
	for range callBackDatagrams {
		_, _ = datagrams.WriteToUDPAddrPort([]byte{0}, to)
	}
	dialer := net.Dialer{Timeout: callBackTimeout, LocalAddr: net.TCPAddrFromAddrPort(from)}
	conn, err := dialer.DialContext(r.Context(), "tcp", to.String())
	if err == nil {
		_ = conn.Close()
	}
	return Host{Name: m.Name}, nil
}
