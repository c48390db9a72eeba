package node

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// A reload may add instances to a sync group, or take them out. The group stays held, and its other instances notice nothing. Their
// addresses come and go like those of a single instance (layout.go).
// An instance that moves to another claim ends and begins anew, unless it can stay master (moving.go).

// pending is what remains to be done of a reload.
type pending struct {
	claims    []ClaimConfig     // they wait until the claims that they replace have been released; nil: the reload is done
	dismissed []*instance       // taken out of their groups by the present Step, and not stopped yet
	ended     map[string]ending // by instance
	moves     map[string]*move  // the same
}

// ending is what an instance knew when a reload ended it. It serves the instance that begins with the same name.
type ending struct {
	at     time.Time
	cfg    InstanceConfig
	served bool // another node was its master
	heard  bool // another node had just said goodbye
	said   bool // this node had just said goodbye
}

const (
	// deafFor is how long an instance may have been gone if a goodbye is still to count. Meanwhile it hears no new master.
	deafFor = 100 * time.Millisecond
	// endingsKept is longer than a claim waits for the release of others.
	endingsKept = time.Hour
)

// note records what an instance knows that is about to be stopped.
func (p *pending) note(now time.Time, in *instance) {
	if in.role != regular {
		return
	}
	m := in.machine
	e := ending{at: now, cfg: in.cfg}
	switch last := later(m.MasterHeard(), in.left); {
	case m.State() == vrrp.StateMaster:
		e.said = true
	case m.State() != vrrp.StateBackup || last.IsZero() || now.Sub(last) >= m.MasterDownInterval():
	case last.Equal(in.left):
		e.said = true
	default:
		e.served, e.heard = m.MasterPriority() != vrrp.PriorityLeaving, m.MasterPriority() == vrrp.PriorityLeaving
	}
	if p.ended == nil {
		p.ended = map[string]ending{}
	}
	p.ended[in.name()] = e
}

// forget drops what is known of instances that have not come back.
func (p *pending) forget(now time.Time) {
	maps.DeleteFunc(p.ended, func(_ string, e ending) bool { return now.Sub(e.at) > endingsKept })
}

// start returns how an instance begins after a reload. If its master has just left, it waits only for the skew time. Otherwise
// nobody would hold for three adverts when both nodes are reloaded together.
func (p *pending) start(now time.Time, in *instance) vrrp.Start {
	e, known := p.ended[in.name()]
	delete(p.ended, in.name())
	if !known || now.Sub(e.at) > deafFor || e.cfg.Interface != in.cfg.Interface || e.cfg.VRRP.VRID != in.cfg.VRRP.VRID {
		return vrrp.Start{}
	}
	// Its own goodbye is meant for the others. It competes with them only if they still understand its adverts.
	return vrrp.Start{Vacant: e.heard || e.said && reflect.DeepEqual(e.cfg.fixed(), in.cfg.fixed())}
}

// shared returns the instances of c that other has too, sorted by name.
func (c ClaimConfig) shared(other ClaimConfig) []InstanceConfig {
	both := slices.DeleteFunc(slices.Clone(c.Instances), func(in InstanceConfig) bool { return !other.has(in.VRRP.Name) })
	slices.SortFunc(both, func(a, b InstanceConfig) int { return cmp.Compare(a.VRRP.Name, b.VRRP.Name) })
	return both
}

func (c ClaimConfig) has(instance string) bool {
	return slices.ContainsFunc(c.Instances, func(in InstanceConfig) bool { return in.VRRP.Name == instance })
}

// regroup gives the claim the instances of a reloaded configuration, in its order. New ones are started by admit, and those that
// are taken out are stopped by dismiss. After an error nothing has changed.
func regroup(now time.Time, c *claim, cfg ClaimConfig) error {
	var members []*instance
	for _, ic := range cfg.Instances {
		if i := slices.IndexFunc(c.instances, func(in *instance) bool { return in.name() == ic.VRRP.Name }); i >= 0 {
			members = append(members, c.instances[i])
			continue
		}
		in, err := newInstance(c, ic)
		if err != nil {
			return err
		}
		if _, moved := c.n.pending.ended[in.name()]; moved && in.role == regular {
			c.sharing.from = now.Add(offerFor) // its former claim was offered to the others
		}
		in.apart = in.role == regular
		members = append(members, in)
	}
	for _, in := range c.instances {
		if !cfg.has(in.name()) {
			in.apart = true
			c.n.pending.note(now, in)
			c.n.pending.dismissed = append(c.n.pending.dismissed, in)
		}
	}
	if !slices.Equal(members, c.instances) {
		c.instances = members
		c.n.agenda.changed()
	}
	return nil
}

// makeWay lets go of a group in plain VRRP that has gained an instance of which another node is master. Nothing else would keep
// this host from adding that node's addresses.
func makeWay(now time.Time, c *claim) {
	for _, in := range c.instances {
		if in.apart && c.n.pending.ended[in.name()].served && !c.n.cfg.Mode.Consults() && c.is(Adding, Held) {
			c.letGo(now, releaseReason{why: wording.GainedServedInstance(in.name()), planned: true}, "")
		}
	}
}

// dismiss stops the instances that were taken out of their groups. These are settled by now, so the addresses are off before a
// master says goodbye.
func (p *pending) dismiss(now time.Time) {
	for _, in := range p.dismissed {
		if in.role != regular {
			continue
		}
		in.claim.n.tell(Info, in.name(), wording.LeftGroup(in.claim.cfg.Name), wording.ByReload)
		in.drive(now, vrrp.Stop{})
		in.claim.n.emit(End{Claim: in.claim.cfg.Name, Instance: in.name()})
	}
	p.dismissed = nil
}

// admit starts the instances that were added to a group. If that is held, their addresses are on by now.
func admit(now time.Time, c *claim) {
	for _, in := range c.instances {
		if !in.apart {
			continue
		}
		c.n.emit(Begin{Claim: c.cfg.Name, Instance: in.name()})
		in.begin(now, c.n.pending.start(now, in))
		if c.is(Held) {
			in.drive(now, vrrp.Grant{})
		}
		in.apart = false
	}
}
