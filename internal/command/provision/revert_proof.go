package provision

import (
	"context"
	"net"
	"strconv"
	"time"
)

// keepalived must not start while solovip still runs on another node. A closed mesh port does not prove that solovip has stopped there:
// the port is also closed while the daemon restarts, or replaces a worker that has died. So a `leave --to-keepalived` that has stopped
// solovip says so to the others. While it runs, it answers a question on the mesh's UDP port, which the daemon has just freed.
//
// No answer comes from a host where the command has already finished, where it is of an earlier release, or where solovip was stopped
// by hand. Such a host counts as stopped once its port has stayed closed for much longer than a restart takes.

const (
	leftQuestion = "solovip: have you gone back to keepalived?"
	leftAnswer   = "solovip: going back to keepalived" // shorter than the question, so it cannot amplify traffic

	longerThanRestart = 15 * time.Second
	answerWithin      = 300 * time.Millisecond
)

// announceLeaving answers the questions of other hosts until the returned function is called.
func (r reverter) announceLeaving(ctx context.Context) (stop func()) {
	if r.cfg.Cluster == nil {
		return func() {}
	}
	address := ""
	for _, m := range r.cfg.Cluster.Nodes {
		if isLocal(m.Addr) {
			address = m.Addr.String()
		}
	}
	return answerThatLeft(ctx, net.JoinHostPort(address, strconv.Itoa(int(r.cfg.Cluster.MeshPort))))
}

func answerThatLeft(ctx context.Context, address string) (stop func()) {
	conn, err := new(net.ListenConfig).ListenPacket(ctx, "udp", address)
	if err != nil {
		return func() {} // the others then wait for longerThanRestart
	}
	go func() {
		question := make([]byte, len(leftQuestion)+1)
		for {
			size, from, err := conn.ReadFrom(question)
			if err != nil {
				return
			}
			if string(question[:size]) == leftQuestion {
				_, _ = conn.WriteTo([]byte(leftAnswer), from) // the other host asks again
			}
		}
	}()
	return func() { _ = conn.Close() } // nothing can be lost
}

// saysItHasLeft reports whether a `leave --to-keepalived` on the peer answers that it has stopped solovip.
func (p peer) saysItHasLeft(ctx context.Context) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", p.addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(answerWithin)) // it fails only on a closed socket
	if _, err := conn.Write([]byte(leftQuestion)); err != nil {
		return false
	}
	answer := make([]byte, len(leftAnswer)+1)
	size, err := conn.Read(answer)
	return err == nil && string(answer[:size]) == leftAnswer
}

// peerWatch follows whether solovip has stopped on one peer.
type peerWatch struct {
	peer
	closedSince time.Time // since when the mesh port has been closed at every look; zero: it was not closed at the last one
}

// look probes the peer once. It returns peerMayRestart while the port is closed, and nothing shows yet that it will stay closed.
func (w *peerWatch) look(ctx context.Context) peerState {
	state := w.probe(ctx)
	if state != peerMayRestart {
		w.closedSince = time.Time{}
		return state
	}
	if w.saysItHasLeft(ctx) {
		w.closedSince = time.Now().Add(-longerThanRestart) // its command may finish before those of the other peers
	} else if w.closedSince.IsZero() {
		w.closedSince = time.Now()
	}
	if time.Since(w.closedSince) >= longerThanRestart {
		return peerStopped
	}
	return peerMayRestart
}
