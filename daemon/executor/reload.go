package executor

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
)

// This file decides when each claim gets the settings of a reloaded configuration.
//
// A reload first marks every running claim as "retired". A claim that can continue with the new settings "resumes" at once, and is no
// longer retired. The others keep their old settings until the node has released and ended them.
//
// Suppose that a reload moves a guarded service from claim A to a new claim B. If B began at once, it would start the service while A was
// still stopping it. If an instance moved, the end of A would close the socket that B uses. So a claim that needs an instance or a service
// of a retired claim waits until that claim has ended. The node is not told of the waiting claim's new settings before then.
//
// The exception is a "move", in which an instance stays master on its way to another claim. Both claims have to run at the same time for
// that, so the new one does not wait for the instance. node/moving.go has the node's side.

// Reloading reports whether a claim still runs by the settings from before a reload.
func (t *Claims) Reloading() bool {
	for range t.retired() {
		return true
	}
	return false
}

// reload makes next the current settings, and retires the running claims that cannot continue with them. moves lists the instances that
// can stay master on their way to another claim.
func (t *Claims) reload(next *settings.Settings, moves []node.Move) {
	for name, in := range t.instances {
		if next.Instances[name].Claim != in.move.To { // this reload cancels a move that an earlier one has begun
			t.setMove(name, node.Move{})
		}
	}
	for _, m := range moves {
		t.setMove(m.Instance, m)
	}
	t.present = next
	// Retire the running claims, and forget those that are neither running nor configured any more.
	maps.DeleteFunc(t.byName, func(name string, c *Claim) bool {
		_, stays := next.Claims[name]
		c.retired = c.Running
		return !stays && !c.Running
	})
	for _, cfg := range next.Node.Claims {
		if !t.Claim(cfg.Name).Running {
			t.configure(cfg)
		}
	}
	t.names = slices.Sorted(maps.Keys(t.byName))
	t.resume()
}

func (t *Claims) setMove(name string, m node.Move) {
	in := t.instances[name]
	in.move, in.stranded = m, false
	t.instances[name] = in
}

// resume gives the current settings to the retired claims that can continue with them, and reports whether there were any. A sync group
// that gains an instance of another claim cannot resume yet. It keeps running with its old settings until that claim has ended.
func (t *Claims) resume() bool {
	ready := map[string]node.ClaimConfig{}
	for _, cfg := range t.present.Node.Claims {
		if c := t.Claim(cfg.Name); c.retired && c.config.Same(cfg) && !t.migrating(c) {
			ready[cfg.Name] = cfg
		}
	}
	// A claim that is dropped from ready keeps its old instances and services, and may thereby block another claim in ready. So the check
	// is repeated until nothing changes.
	for before := -1; before != len(ready); {
		before = len(ready)
		users := t.users(ready)
		maps.DeleteFunc(ready, func(_ string, cfg node.ClaimConfig) bool { return users.block(cfg) })
	}
	for name, cfg := range ready {
		c := t.Claim(name)
		// An instance that leaves the group still has to be stopped, which needs its old settings.
		for _, member := range c.Settings.Instances {
			if in := t.instances[member]; in.owner == name && !slices.Contains(t.present.Claims[name].Instances, member) {
				in.dismissed = new(c.Instance(member))
				t.instances[member] = in
			}
		}
		t.configure(cfg)
	}
	return len(ready) > 0
}

// reconfigure returns the event that tells the node which claims to run. A claim that has to wait is left out, unless it is already running
// and will resume later. Such a claim is listed with its old settings, because the node would release a claim that is missing. Call resume
// first: it alone decides when a running claim gets its new settings, so that the node and the executor always have the same ones.
func (t *Claims) reconfigure() node.Reconfigure {
	ev := node.Reconfigure{Members: t.present.Node.Members, Timing: t.present.Node.Timing, Parting: t.present.Node.Parting}
	users := t.users(nil)
	t.waiting = false
	for _, cfg := range t.present.Node.Claims {
		c := t.Claim(cfg.Name)
		switch {
		case c.retired && c.config.Same(cfg):
			t.waiting = true
			ev.Claims = append(ev.Claims, c.config)
		case users.block(cfg):
			t.waiting = true
		default:
			ev.Claims = append(ev.Claims, cfg)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.instances)) {
		if in := t.instances[name]; in.move != (node.Move{}) && !in.stranded {
			ev.Moves = append(ev.Moves, name)
		}
	}
	return ev
}

// migrating reports whether an instance is still moving out of the retired claim c. The claim has to keep its old settings until the move
// is over, because its permission covers the instance's addresses meanwhile (S21).
func (t *Claims) migrating(c *Claim) bool {
	return slices.ContainsFunc(c.config.Instances, func(cfg node.InstanceConfig) bool {
		in := t.instances[cfg.VRRP.Name]
		return in.move.From == c.Name && !in.stranded
	})
}

// moved records the end of a move. If the move has succeeded, the instance now belongs to its new claim. Otherwise it ends with its old
// claim, and begins again in the new one.
func (t *Claims) moved(a node.Moved) {
	in := t.instances[a.Instance]
	m := in.move
	switch to := t.Claim(m.To); {
	case m == node.Move{}:
		return // a later reload has cancelled the move
	case a.Done:
		if from := t.Claim(m.From); from.retired {
			from.config = without(from.config, func(name string) bool { return name == a.Instance })
		}
		in = instance{owner: m.To, dismissed: in.dismissed}
	case to.Running && !to.retired:
		// The move has failed, but the new claim is already running. If the move were forgotten now, the instance would again count as a
		// part of the old claim. The new claim would then have to wait for it, and the node would end that claim. So the move is kept, and
		// only marked as failed.
		in.stranded = true
	default:
		in.move, in.stranded = node.Move{}, false
	}
	t.instances[a.Instance] = in
}

// without returns a copy of cfg that lacks the instances for which gone returns true.
func without(cfg node.ClaimConfig, gone func(name string) bool) node.ClaimConfig {
	cfg.Instances = slices.DeleteFunc(slices.Clone(cfg.Instances), func(in node.InstanceConfig) bool { return gone(in.VRRP.Name) })
	return cfg
}

// part is something that only one claim at a time can use: an instance or a guarded service.
type part struct {
	name    string
	service bool
}

func parts(cfg node.ClaimConfig) []part {
	var all []part
	for _, in := range cfg.Instances {
		all = append(all, part{name: in.VRRP.Name})
	}
	for _, name := range slices.Concat(cfg.Services, cfg.Guards) {
		all = append(all, part{name: name, service: true})
	}
	return all
}

// users maps each part to the name of the claim that is using it.
type users map[part]string

// users returns the parts that retired claims are still using. The argument lists claims that are about to resume, and those are
// ignored. So is an instance that is moving out of its claim, because the new claim must not wait for that instance.
func (t *Claims) users(but map[string]node.ClaimConfig) users {
	all := users{}
	for c := range t.retired() {
		if _, left := but[c.Name]; !left {
			for _, p := range parts(without(c.config, func(name string) bool { return t.instances[name].move.From == c.Name })) {
				all[p] = c.Name
			}
		}
	}
	return all
}

// block reports whether the claim needs a part that a different claim is still using.
func (u users) block(cfg node.ClaimConfig) bool {
	return slices.ContainsFunc(parts(cfg), func(p part) bool { return u[p] != "" && u[p] != cfg.Name })
}
