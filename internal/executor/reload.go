package executor

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// A reload retires every running claim. One that can go on with the new settings resumes. The others keep their old settings until
// the node has released them. A claim that needs an instance or a guarded service of a retired one waits for that one's end.
// Otherwise both would use the same socket, and one would stop what the other one starts.

// Reloading reports whether a claim still runs by the settings from before a reload.
func (t *Claims) Reloading() bool {
	for range t.retired() {
		return true
	}
	return false
}

// reload makes next the present settings. moves are the instances that can stay master on their way to another claim.
func (t *Claims) reload(next *settings.Settings, moves []node.Move) {
	for name, in := range t.instances {
		if next.Instances[name].Claim != in.move.To { // these settings take an earlier move back
			t.setMove(name, node.Move{})
		}
	}
	for _, m := range moves {
		t.setMove(m.Instance, m)
	}
	t.present = next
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

// resume gives the present settings to the retired claims that can go on with them. It reports whether there were any. A sync group
// that gains an instance of another claim goes on with its old settings until that claim has ended.
func (t *Claims) resume() bool {
	ready := map[string]node.ClaimConfig{}
	for _, cfg := range t.present.Node.Claims {
		if c := t.Claim(cfg.Name); c.retired && c.config.Same(cfg) && !t.migrating(c) {
			ready[cfg.Name] = cfg
		}
	}
	for before := -1; before != len(ready); { // a group that waits keeps others waiting
		before = len(ready)
		users := t.users(ready)
		maps.DeleteFunc(ready, func(_ string, cfg node.ClaimConfig) bool { return users.block(cfg) })
	}
	for name, cfg := range ready {
		c := t.Claim(name)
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

// reconfigure returns the event that gives the node the present claims, except for those that wait.
func (t *Claims) reconfigure() node.Reconfigure {
	ev := node.Reconfigure{Members: t.present.Node.Members, Timing: t.present.Node.Timing, Parting: t.present.Node.Parting}
	users := t.users(nil)
	t.waiting = false
	for _, cfg := range t.present.Node.Claims {
		c := t.Claim(cfg.Name)
		goesOn := c.retired && c.config.Same(cfg)
		if !users.block(cfg) && (!goesOn || !t.migrating(c)) {
			ev.Claims = append(ev.Claims, cfg)
			continue
		}
		if t.waiting = true; goesOn {
			ev.Claims = append(ev.Claims, c.config)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.instances)) {
		if in := t.instances[name]; in.move != (node.Move{}) && !in.stranded {
			ev.Moves = append(ev.Moves, name)
		}
	}
	return ev
}

// migrating reports whether an instance is still moving out of a retired claim.
func (t *Claims) migrating(c *Claim) bool {
	return slices.ContainsFunc(c.config.Instances, func(cfg node.InstanceConfig) bool {
		in := t.instances[cfg.VRRP.Name]
		return in.move.From == c.Name && !in.stranded
	})
}

// moved handles the end of a move.
func (t *Claims) moved(a node.Moved) {
	in := t.instances[a.Instance]
	m := in.move
	switch to := t.Claim(m.To); {
	case m == node.Move{}:
		return // a later reload has taken it back
	case a.Done:
		if from := t.Claim(m.From); from.retired {
			from.config = without(from.config, func(name string) bool { return name == a.Instance })
		}
		in = instance{owner: m.To, dismissed: in.dismissed}
	case to.Running && !to.retired: // it has a stand-in for the instance, and goes on
		in.stranded = true
	default:
		in.move, in.stranded = node.Move{}, false
	}
	t.instances[a.Instance] = in
}

// without returns a claim without some of its instances.
func without(cfg node.ClaimConfig, gone func(name string) bool) node.ClaimConfig {
	cfg.Instances = slices.DeleteFunc(slices.Clone(cfg.Instances), func(in node.InstanceConfig) bool { return gone(in.VRRP.Name) })
	return cfg
}

// part is an instance or a guarded service: what only one claim at a time can use.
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

// users are the names of claims, by the parts that they use.
type users map[part]string

// users returns the retired claims, except for some. An instance that is moving out of one is no longer its part.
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

// block reports whether the claim needs something that another one uses.
func (u users) block(cfg node.ClaimConfig) bool {
	return slices.ContainsFunc(parts(cfg), func(p part) bool { return u[p] != "" && u[p] != cfg.Name })
}
