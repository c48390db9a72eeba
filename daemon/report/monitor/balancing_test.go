package monitor

import (
	"context"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/node/diagnose"
)

// TestUnservedVirtualServers: clients come to the node, and no real server works. The verdict has to say so, although the node
// itself is well. On a standby it is not an outage.
func TestUnservedVirtualServers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	socket, err := control.Listen(control.LVSDir(dir))
	if err != nil {
		t.Fatal(err)
	}
	var outages atomic.Pointer[[]lvs.Outage]
	tell := func(all ...lvs.Outage) { outages.Store(&all) }
	tell(lvs.Outage{Why: "too few real servers work", Servers: []string{"web", "mail", "dns", "ntp"}})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	server := control.Server{Outages: func() []lvs.Outage { return *outages.Load() }}
	go func() { ended <- server.Serve(ctx, socket) }()
	var b balancing
	go b.watch(t.Context(), dir, 10*time.Millisecond)
	problems := func(holds bool) []health.Problem { return diagnose.Host{Outages: b.current(), Holds: holds}.Problems() }
	says := func(holds bool, level health.Verdict, text string) {
		t.Helper()
		var all []health.Problem
		await.That(t, text, func() bool {
			all = problems(holds)
			return await.Seen(t, len(all)) == 1 && await.Seen(t, all[0].Text) == text
		})
		if all[0].Level != level {
			t.Errorf("%s: %v, want %v", text, all[0].Level, level)
		}
	}
	const few = "virtual server web, mail, dns and 1 more cannot serve clients (too few real servers work)"
	says(true, health.Down, few)
	says(false, health.Degraded, few)
	tell(lvs.Outage{Why: "the kernel has no IPVS", Servers: []string{"web"}})
	says(true, health.Down, "virtual server web cannot serve clients (the kernel has no IPVS)")
	tell(lvs.Outage{Why: "no such interface"}) // of the sync daemon
	says(true, health.Degraded, "the kernel's IPVS table does not match the configuration (no such interface)")
	tell(lvs.Outage{Why: "the sorry server gets the connections", Servers: []string{"web"}, Partly: true})
	says(true, health.Degraded, "virtual server web has lost its quorum: the sorry server gets the connections")
	tell()
	await.That(t, "the end of the problem", func() bool { return await.Seen(t, len(problems(true))) == 0 })
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if err := os.WriteFile(control.SocketPath(control.LVSDir(dir)), nil, 0o600); err != nil { // as a worker leaves it that was killed
		t.Fatal(err)
	}
	says(true, health.Degraded, "the kernel's IPVS table does not match the configuration "+
		"(the solovip process that manages the virtual servers is not responding, so the real servers are not being checked)")
}
