package provision

import (
	"net"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// A daemon that restarts closes its mesh port for a moment. keepalived must not start beside it.
func TestAClosedPortIsNoProofOfAStop(t *testing.T) {
	t.Parallel()
	daemon, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	watch := peerWatch{peer: peer{"lb02", daemon.Addr().String()}, closedSince: time.Now().Add(-time.Hour)}
	if got := watch.look(t.Context()); got != peerRuns {
		t.Fatalf("a peer with an open port has the state %d", got)
	}
	if err := daemon.Close(); err != nil {
		t.Fatal(err)
	}
	if got := watch.look(t.Context()); got != peerMayRestart {
		t.Fatalf("a peer whose port has just closed has the state %d", got)
	}
	defer answerThatLeft(t.Context(), watch.addr)()
	await.That(t, "the peer's command answers", func() bool { return watch.saysItHasLeft(t.Context()) })
	await.That(t, "the peer counts as stopped", func() bool { return watch.look(t.Context()) == peerStopped })
}
