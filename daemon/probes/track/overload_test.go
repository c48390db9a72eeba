package track

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/internal/testing/await"
)

func TestOnlyAGoodLateAnswerShowsThatClientsAreServed(t *testing.T) {
	for status, want := range map[int]bool{http.StatusOK: true, http.StatusGatewayTimeout: false} {
		answer := make(chan struct{})
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			<-answer
			w.WriteHeader(status)
		}))
		t.Cleanup(server.Close)
		endpoint := healthcheck.Endpoint{
			Protocol: healthcheck.HTTP, Address: netip.MustParseAddrPort(server.Listener.Addr().String()),
			Request: "/", FirstStatus: 200, LastStatus: 399,
		}
		run := healthcheck.Run{Check: healthcheck.Check{Endpoint: endpoint, Timeout: time.Millisecond}, Held: "192.0.2.1"}
		var log await.Log
		tr := New(background.New(t.Context(), log.Logger(), nil), nil, nil)
		watch := tr.watchFor(run)
		timedOut := tr.ask(t.Context(), run).Failure
		if watch.judge(tr.bg, run, timedOut).ServesClients {
			t.Errorf("status %d: a server that has not answered counts as serving", status)
		}
		close(answer)
		if err := tr.bg.Work.Wait(); err != nil { // the extra request has ended
			t.Fatal(err)
		}
		if got := watch.judge(tr.bg, run, timedOut).ServesClients; got != want {
			t.Errorf("after a late answer with status %d the server counts as serving: %v, want %v", status, got, want)
		}
	}
}
