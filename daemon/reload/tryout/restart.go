package tryout

import (
	"context"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/standing"
)

// A restart or a live upgrade loads the files on disk without a preview. This file predicts what harm an edit of those files would do then.

// Depth says how far a preview may go to find out whether a configuration works.
type Depth uint8

// The possible values of Depth.
const (
	// LookOnly compares the configurations with each other and with the host. It sends no packet, and runs no command from the files. That
	// suits an edit which nobody has asked to load yet.
	LookOnly Depth = iota
	// RunChecks also runs the new health checks once, and probes whether another host uses the new VIPs.
	RunChecks
)

// HarmAsHolder returns the first thing that clients would lose if this node held every VIP and then started with the next
// configuration. It returns an empty string if they would lose nothing. The daemon's loop must not call it.
//
// A backup has to be judged as if it were the holder. Otherwise a rolling upgrade loads a mistyped VIP on the backup without complaint. The
// real VIP is then gone as soon as the operator hands the claim over to that backup in order to upgrade the other node.
func (c Change) HarmAsHolder(ctx context.Context, depth Depth) string {
	ctx, cancel := context.WithTimeout(ctx, hostAnswers)
	defer cancel()
	t := c.begin()
	t.tryLinks()
	t.tryUnits(ctx)
	t.tryPrograms(ctx)
	if depth == RunChecks { // these use the claims' real state, because a service that is stopped on a backup cannot pass its check
		t.tryHealth(ctx)
		t.tryPools(ctx)
		t.tryNewAddresses(ctx)
	}
	if t.firstHarmfulFlaw != "" {
		return t.firstHarmfulFlaw
	}
	t.Claims = nil
	for _, running := range c.Running.Node.Claims {
		held := standing.Claim{Name: running.Name, Held: true, ServicesRun: running.Guarded}
		// Assume that a backup is ready, because only the files are being judged.
		held.Failover.Taker = readiness.Node{Name: "another node"}
		t.Claims = append(t.Claims, held)
		t.claims[running.Name] = held
	}
	t.noteAddresses()
	t.noteVirtualServers()
	t.noteServices()
	if len(t.out.Losses) > 0 {
		return t.out.Losses[0]
	}
	return ""
}
