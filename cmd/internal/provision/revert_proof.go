package provision

import (
	"context"
	"net"
	"strconv"
	"time"
)

// This file finds out whether solovip has really stopped on another node, for `solovip leave --to-keepalived`.
//
// keepalived must not start while solovip is still running on another node. A closed mesh port does not prove that solovip has stopped
// there, because the port is also closed while the daemon restarts, or replaces a worker that has died. So once the command has stopped
// solovip on its own host, it listens on the mesh's UDP port, which the daemon has just freed. Until the command ends, it answers other
// hosts that ask whether this host is going back to keepalived.
//
// A host does not answer if the command has already finished there, if it has an earlier release, or if solovip was stopped by hand. Such a
// host counts as stopped once its port has stayed closed for much longer than a restart takes.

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
				_, _ = conn.WriteTo([]byte(leftAnswer), from) // if the answer is lost, the other host asks again
			}
		}
	}()
	return func() { _ = conn.Close() } // closing a UDP socket cannot lose anything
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

// peerWatch finds out, over repeated probes, whether solovip has stopped on one peer.
type peerWatch struct {
	peer
	closedSince time.Time // since when every probe has found the mesh port closed; zero if the last one did not
}

// look probes the peer once. It returns peerMayRestart if the port is closed, but nothing shows yet that it will stay closed.
func (w *peerWatch) look(ctx context.Context) peerState {
	state := w.probe(ctx)
	if state != peerMayRestart {
		w.closedSince = time.Time{}
		return state
	}
	if w.saysItHasLeft(ctx) {
		// Backdate the time, so that the peer still counts as stopped if its command finishes before those of the other peers.
		w.closedSince = time.Now().Add(-longerThanRestart)
	} else if w.closedSince.IsZero() {
		w.closedSince = time.Now()
	}
	if time.Since(w.closedSince) >= longerThanRestart {
		return peerStopped
	}
	return peerMayRestart
}
