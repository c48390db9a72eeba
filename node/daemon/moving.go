package daemon

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// moving is an instance that stays master while a reload moves it to another claim. Its new claim need not wait for the old one to end.
type moving struct {
	node.Move
	failed bool // the old claim no longer waits, and releases the instance
}

// planMoves notes the instances that can stay master on the way to the next settings. It forgets earlier moves that these take back.
func (d *daemon) planMoves(next *settings.Settings) {
	maps.DeleteFunc(d.moving, func(name string, m moving) bool { return next.Instances[name].Claim != m.To })
	for _, m := range node.Moves(d.node, next.Node.Claims) {
		d.moving[m.Instance] = moving{Move: m}
	}
}

// awaitedMoves returns the instances whose old claims wait for the new ones.
func (d *daemon) awaitedMoves() []string {
	return slices.DeleteFunc(sortedKeys(d.moving), func(name string) bool { return d.moving[name].failed })
}

// lends reports whether a retired claim has to keep its old settings, because an instance is on its way from it.
func (d *daemon) lends(claim string) bool {
	return slices.ContainsFunc(d.retired[claim].config.Instances, func(in node.InstanceConfig) bool {
		m := d.moving[in.VRRP.Name]
		return m.From == claim && !m.failed
	})
}

// keeps returns a claim without the instances that are on their way from it.
func (d *daemon) keeps(c node.ClaimConfig) node.ClaimConfig {
	c.Instances = slices.DeleteFunc(slices.Clone(c.Instances), func(in node.InstanceConfig) bool { return d.moving[in.VRRP.Name].From == c.Name })
	return c
}

// moved handles the end of a move.
func (d *daemon) moved(a node.Moved) {
	m, planned := d.moving[a.Instance]
	if !planned {
		return // a later reload has taken it back
	}
	if _, waits := d.retired[m.To]; !a.Done && !waits && d.guards[m.To] != nil { // the new claim has a stand-in, and goes on
		m.failed = true
		d.moving[a.Instance] = m
		return
	}
	delete(d.moving, a.Instance)
	if !a.Done {
		return
	}
	if r, is := d.retired[m.From]; is {
		r.config.Instances = slices.DeleteFunc(slices.Clone(r.config.Instances), func(in node.InstanceConfig) bool { return in.VRRP.Name == a.Instance })
		d.retired[m.From] = r
	}
	d.owners[a.Instance] = m.To
}
