package netns

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// udpVoice asks the guarded service at the VIP by UDP. It sends a number, and gets back the number and the node's name.
type udpVoice struct {
	conn *net.UDPConn
	vip  netip.AddrPort
	buf  [256]byte
}

// newUDPVoice opens the client's socket. Call it inside the client's namespace. The socket is not connected, so it does
// not report ICMP errors, which are no answers.
func newUDPVoice(vip netip.Addr) (*udpVoice, error) {
	conn, err := net.ListenUDP("udp4", nil)
	if err != nil {
		return nil, fmt.Errorf("cannot open a UDP socket on the client: %w", err)
	}
	// Datagrams that wait for ARP count against the buffer. With the default size it would be full, and asking would block.
	const room = 1 << 20
	if err := conn.SetWriteBuffer(room); err != nil {
		return nil, fmt.Errorf("cannot enlarge the send buffer of the client's UDP socket: %w", err)
	}
	return &udpVoice{conn: conn, vip: netip.AddrPortFrom(vip, ServicePort)}, nil
}

func (v *udpVoice) ask(seq uint32) {
	// If this fails, the question counts as unanswered.
	_, _ = v.conn.WriteToUDPAddrPort(binary.BigEndian.AppendUint32(nil, seq), v.vip)
}

func (v *udpVoice) listen(deadline time.Time) (seq uint32, node string, err error) {
	if err := v.conn.SetReadDeadline(deadline); err != nil {
		return 0, "", err
	}
	for {
		n, from, err := v.conn.ReadFromUDPAddrPort(v.buf[:])
		switch {
		case err != nil:
			return 0, "", err
		case n > 4 && from == v.vip:
			return binary.BigEndian.Uint32(v.buf[:4]), string(v.buf[4:n]), nil
		}
	}
}

const (
	httpWorkers  = 8
	httpPatience = 250 * time.Millisecond
)

// httpVoice asks the guarded service at the VIP by HTTP, each time on a new connection.
type httpVoice struct {
	questions chan uint32 // to an idle worker; if there is none, the question is not sent
	answers   chan httpAnswer
	timer     *time.Timer
}

type httpAnswer struct {
	seq  uint32
	node string
}

func newHTTPVoice() *httpVoice {
	return &httpVoice{
		questions: make(chan uint32),
		answers:   make(chan httpAnswer, httpWorkers),
		timer:     time.NewTimer(0),
	}
}

// work runs the workers in the client's namespace until ctx is done.
func (v *httpVoice) work(ctx context.Context, ns int, vip netip.Addr) error {
	var group errgroup.Group
	for range httpWorkers {
		group.Go(func() error {
			return inNamespace(ns, func() error {
				for {
					select {
					case <-ctx.Done():
						return nil
					case seq := <-v.questions:
						if node, err := askHTTP(vip); err == nil {
							v.answers <- httpAnswer{seq, node}
						}
					}
				}
			})
		})
	}
	return group.Wait()
}

// askHTTP sends one request. The client of net/http would not work here, because it dials on another goroutine, and so
// outside the namespace.
func askHTTP(vip netip.Addr) (node string, err error) {
	deadline := time.Now().Add(httpPatience)
	dialer := net.Dialer{Deadline: deadline}
	conn, err := dialer.Dial("tcp4", netip.AddrPortFrom(vip, ServicePort).String())
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := conn.SetDeadline(deadline); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %v\r\nConnection: close\r\n\r\n", vip); err != nil {
		return "", err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, 256))
	return strings.TrimSpace(string(body)), err
}

func (v *httpVoice) ask(seq uint32) {
	select {
	case v.questions <- seq:
	default: // all workers are waiting, so nobody answers anyway
	}
}

func (v *httpVoice) listen(deadline time.Time) (seq uint32, node string, err error) {
	v.timer.Reset(time.Until(deadline))
	select {
	case a := <-v.answers:
		return a.seq, a.node, nil
	case <-v.timer.C:
		return 0, "", os.ErrDeadlineExceeded
	}
}
