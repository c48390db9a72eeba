package cluster

import (
	"net"
	"sync/atomic"
	"time"
)

const (
	namePort   = 7007
	visitEvery = 10 * time.Millisecond
)

// Visitor is a client that keeps asking an address which host serves it.
type Visitor struct{ last atomic.Pointer[visit] }

type visit struct {
	server string
	since  time.Time
}

// Visit lets the servers answer with their names, and asks the IPv4 address from this host a hundred times a second until the test ends.
func (h *Host) Visit(addr string, servers ...*Host) *Visitor {
	h.tb.Helper()
	for _, server := range servers {
		go answerWith(server.Name, server.listenUDP(namePort))
	}
	socket := h.listenUDP(0)
	ended := h.tb.Context()
	go func() {
		for tick := time.Tick(visitEvery); ended.Err() == nil; <-tick {
			_, _ = socket.WriteTo([]byte("?"), &net.UDPAddr{IP: net.ParseIP(addr), Port: namePort}) // nobody may have the address
		}
	}()
	v := &Visitor{}
	v.last.Store(&visit{})
	go v.noteAnswers(socket)
	return v
}

// ServedBy reports whether the last answer came from this host.
func (v *Visitor) ServedBy(h *Host) bool { return v.last.Load().server == h.Name }

// Since returns when the answers began to come from the host that gave the last one.
func (v *Visitor) Since() time.Time { return v.last.Load().since }

func (v *Visitor) noteAnswers(socket *net.UDPConn) {
	answer := make([]byte, 64)
	for {
		size, err := socket.Read(answer)
		if err != nil {
			return
		}
		if server := string(answer[:size]); server != v.last.Load().server {
			v.last.Store(&visit{server: server, since: time.Now()})
		}
	}
}

func answerWith(name string, socket *net.UDPConn) {
	question := make([]byte, 1)
	for {
		_, client, err := socket.ReadFrom(question)
		if err != nil {
			return
		}
		_, _ = socket.WriteTo([]byte(name), client) // the client asks again
	}
}

// listenUDP opens a socket on the host, which lasts as long as the test.
func (h *Host) listenUDP(port int) *net.UDPConn {
	h.tb.Helper()
	var err error
	var socket *net.UDPConn
	opened := make(chan struct{})
	go func() {
		defer close(opened)
		if err = h.enter(); err == nil {
			socket, err = net.ListenUDP("udp4", &net.UDPAddr{Port: port})
		}
	}()
	<-opened
	if err != nil {
		h.tb.Fatal(err)
	}
	h.tb.Cleanup(func() { _ = socket.Close() })
	return socket
}
