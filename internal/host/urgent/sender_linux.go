package urgent

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

// routesLast is how long a Sender remembers routes. It then forgets all, so former destinations do not pile up.
const routesLast = time.Minute

// Sender sends urgent packets by one UDP socket, each with the marks for its destination. It is safe for concurrent use.
//
// It changes the socket's marks between packets. A control message could carry the DSCP, but with IPv4 it resets the packet's priority.
type Sender struct {
	conn *net.UDPConn

	// mu guards the fields below. It is held while a packet is sent, so that the socket keeps its marks until then.
	mu      sync.Mutex
	marked  Class
	classes map[netip.Addr]Class
	cleared time.Time
}

// NewSender returns a Sender for a socket that is bound to an address. The caller still reads and closes the socket.
func NewSender(conn *net.UDPConn) *Sender {
	return &Sender{conn: conn, classes: map[netip.Addr]Class{}}
}

// Send sends one packet.
func (s *Sender) Send(packet []byte, to netip.AddrPort) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if class := s.classOf(to.Addr()); class != s.marked {
		MarkConn(s.conn, class)
		s.marked = class
	}
	_, err := s.conn.WriteToUDPAddrPort(packet, to)
	return err
}

func (s *Sender) classOf(to netip.Addr) Class {
	if time.Since(s.cleared) > routesLast {
		clear(s.classes)
		s.cleared = time.Now()
	}
	if class, known := s.classes[to]; known {
		return class
	}
	class, found := lookUp(hostOf(s.conn.LocalAddr()), to)
	if found {
		s.classes[to] = class
	}
	return class
}
