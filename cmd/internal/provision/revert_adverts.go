package provision

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/status"
)

// Before a host goes back to keepalived, this file checks that VRRP adverts get through between the nodes. solovip prevents a split brain
// even if they are blocked, but keepalived relies on them alone.

// checkAdverts returns an error if adverts between running nodes are blocked, unless the operator insists on going on.
func (r reverter) checkAdverts(ctx context.Context) error {
	found := reportedBlock(r.now)
	if found == "" {
		found = r.observedBlock(ctx)
	}
	if found == "" || r.opt.Insist(found+". Without adverts, keepalived will hold the VIP on both hosts. Go on?") {
		return nil
	}
	return errors.New("allow VRRP (IP protocol 112) between the nodes, or answer y; --yes does not answer this question")
}

// reportedBlock returns the text of a problem in the status which says that one node does not receive the packets of another, or "" if
// there is none. A holder has no other way to learn that its own adverts are being lost.
func reportedBlock(s status.Snapshot) string {
	lives := func(name string) bool {
		isPeer := slices.ContainsFunc(s.Peers, func(p status.Peer) bool { return p.Name == name && p.Heard && !p.Witness })
		return isPeer || name == s.Node
	}
	for _, p := range s.Problems {
		if p.Kind == health.Unheard && lives(p.About) && lives(p.Member) {
			return p.String()
		}
	}
	return ""
}

// observedBlock returns a message if another host holds an instance whose adverts do not arrive here now, and "" otherwise. reportedBlock
// is not enough, because the status takes 10 s to report such a problem, and knows nothing about a peer that already runs keepalived.
func (r reverter) observedBlock(ctx context.Context) string {
	for _, in := range r.silentInstances(ctx) {
		claim, _ := instanceIn(r.now, in.Name)
		if peerHolds(r.now, claim) || heldElsewhere(ctx, &config.Config{Instances: []config.Instance{in}}) {
			return "Another host holds " + in.Name + ", and its adverts do not arrive here"
		}
	}
	return ""
}

// silentInstances returns the instances for which this host is a backup and receives no advert in time. If the local daemon is running,
// silentInstances watches that daemon's counters. Otherwise it listens for adverts itself.
func (r reverter) silentInstances(ctx context.Context) (silent []config.Instance) {
	const missed = 3
	instances := slices.DeleteFunc(slices.Clone(r.cfg.Instances), func(in config.Instance) bool { return in.AdvertInt >= longestListen })
	if r.now.Node == "" {
		for i, priority := range advertisedPriorities(ctx, instances) {
			if priority == 0 {
				silent = append(silent, instances[i])
			}
		}
		return silent
	}
	patience := time.Second
	for _, in := range instances {
		patience = max(patience, min(missed*in.AdvertInt, longestListen))
	}
	for until := time.Now().Add(patience); len(instances) > 0 && time.Now().Before(until); {
		if !wait.Pause(ctx, 100*time.Millisecond) {
			break
		}
		now, _ := r.opt.Status(ctx) // without an answer, no advert is counted
		instances = slices.DeleteFunc(instances, func(in config.Instance) bool {
			_, before := instanceIn(r.now, in.Name)
			_, after := instanceIn(now, in.Name)
			return before.State != "BACKUP" || after.Adverts.Received > before.Adverts.Received
		})
	}
	return instances
}

func instanceIn(s status.Snapshot, name string) (claim string, in status.Instance) {
	for _, c := range s.Claims {
		if i := slices.IndexFunc(c.Instances, func(in status.Instance) bool { return in.Name == name }); i >= 0 {
			return c.Name, c.Instances[i]
		}
	}
	return "", status.Instance{}
}
