package executor

import (
	"iter"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
)

// This file keeps track of which claims and instances are running, and by which settings. Normally those are the settings of the current
// configuration. After a reload, however, a claim that the reload has changed or removed is "retired": it keeps its old settings until it
// has been released, because only they say which addresses and services have to be removed. reload.go decides which claims are retired.

// Claim is the executor's record of one claim. Code outside this package may read it, but must not change it.
type Claim struct {
	Name     string
	Settings settings.Claim // the settings by which it runs; the old ones if a reload has retired it
	Running  bool           // the node has begun it, and not ended it yet
	Held     bool           // some of its resources may be on this host
	Until    time.Time      // when its latest permission ends; zero if it is not held, or the mode has no permissions
	Without  []netip.Addr   // addresses to leave out, because another node has them in a different claim (S21)

	// Generation distinguishes the running claim from earlier ones with the same name.
	Generation Generation

	config  node.ClaimConfig   // the node's view of Settings
	from    *settings.Settings // the whole configuration from which Settings and config come
	retired bool               // it still runs by the settings from before a reload
	leaving bool               // its release has begun, but has not succeeded yet
	ungated error              // why the last attempt to arm its gate failed; while this is set, nothing is acquired
}

// Late reports whether a permission that lasts until the given time has ended. A zero until means that there is no deadline.
func Late(until, now time.Time) bool { return !until.IsZero() && !now.Before(until) }

// Permitted reports whether the claim is held and its permission has not ended.
func (c *Claim) Permitted(now time.Time) bool { return c.Held && !Late(c.Until, now) }

// Addresses returns the addresses that this host is to have while it holds the claim.
func (c *Claim) Addresses() []holding.Address {
	if len(c.Without) == 0 {
		return c.Settings.Addresses
	}
	return slices.DeleteFunc(slices.Clone(c.Settings.Addresses), func(a holding.Address) bool { return slices.Contains(c.Without, a.Prefix.Addr()) })
}

// Lifetime returns the lifetime to give the claim's addresses now. When it runs out, the kernel removes them without the daemon's help.
func (c *Claim) Lifetime(now time.Time) time.Duration {
	left := c.Until.Sub(now)
	switch {
	case c.Until.IsZero(): // the mode has no permissions
		return max(c.Settings.Lifetime, node.ShortestLifetime)
	case c.from.Node.ByLifetime:
		// There is no gate, so the lifetime must not outlast the permission. The kernel counts it in whole seconds.
		return left.Truncate(time.Second)
	}
	return max(left, node.ShortestLifetime) // this may outlast the permission, because the gate blocks the VIPs in time
}

// Instance returns the settings of one of the claim's instances.
func (c *Claim) Instance(name string) settings.Instance { return c.from.Instances[name] }

// instance is the record of a VRRP instance that has begun, or that a reload is moving to another claim.
type instance struct {
	owner     string             // the claim for which its socket is open; empty if there is none
	dismissed *settings.Instance // its old settings, if a reload has taken it out of a sync group that keeps running
	move      node.Move          // set while it moves to another claim without giving up its VIPs
	stranded  bool               // that move has failed, and the old claim is releasing the instance
}

// Claims has a record for each claim that is configured or is still running. Only the goroutine of the Executor may use it.
type Claims struct {
	present   *settings.Settings // the current configuration
	byName    map[string]*Claim
	names     []string // the keys of byName, sorted
	instances map[string]instance
	waiting   bool   // some claims of the current configuration are waiting for retired ones to end
	begun     uint64 // how many claims have begun so far; it numbers their generations
}

// NewClaims returns Claims without settings.
func NewClaims() *Claims {
	return &Claims{byName: map[string]*Claim{}, instances: map[string]instance{}}
}

// Use sets the settings with which the daemon starts. After that, only [Executor.Reload] may change them.
func (t *Claims) Use(s *settings.Settings) { t.reload(s, nil) }

// Settings returns the current settings, or nil before Use.
func (t *Claims) Settings() *settings.Settings { return t.present }

// Claim returns the record of a claim, and never nil. For an unknown name it returns a record without settings, which is not kept.
func (t *Claims) Claim(name string) *Claim {
	if c := t.byName[name]; c != nil {
		return c
	}
	return &Claim{Name: name, from: t.present}
}

// Held returns the claims that are held, in the order of their names.
func (t *Claims) Held() iter.Seq[*Claim] { return t.where(func(c *Claim) bool { return c.Held }) }

// Running returns the claims that have begun, in the order of their names.
func (t *Claims) Running() iter.Seq[*Claim] { return t.where(func(c *Claim) bool { return c.Running }) }

func (t *Claims) retired() iter.Seq[*Claim] { return t.where(func(c *Claim) bool { return c.retired }) }

func (t *Claims) where(is func(*Claim) bool) iter.Seq[*Claim] {
	return func(yield func(*Claim) bool) {
		for _, name := range t.names {
			if c := t.byName[name]; is(c) && !yield(c) {
				return
			}
		}
	}
}

// Instance returns the settings by which an instance runs. Those are its old ones if a reload has retired its claim, or has taken it out of
// its sync group, and it has not ended yet.
func (t *Claims) Instance(name string) settings.Instance {
	in := t.instances[name]
	if in.dismissed != nil {
		return *in.dismissed
	}
	if c := t.byName[in.owner]; c != nil && c.retired && slices.Contains(c.Settings.Instances, name) {
		return c.Instance(name)
	}
	return t.present.Instances[name]
}

// Links returns the interfaces with a virtual MAC that have to exist now. That includes those which a reload has removed, until their
// instances have ended. If the old and the new settings both have an interface of some name, the old one is returned.
func (t *Claims) Links() []holding.Link {
	var all []holding.Link
	named := map[string]bool{}
	add := func(in settings.Instance) {
		for _, l := range in.Links {
			if !named[l.Name] {
				all, named[l.Name] = append(all, l), true
			}
		}
	}
	for c := range t.retired() {
		for _, name := range slices.Sorted(slices.Values(c.Settings.Instances)) {
			add(c.Instance(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.instances)) {
		if old := t.instances[name].dismissed; old != nil {
			add(*old)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.present.Instances)) {
		add(t.present.Instances[name])
	}
	return all
}

// Scope tells a [Follower] what begins or ends. That is either a whole claim, or a single instance that a reload adds to a running sync
// group or takes out of it.
type Scope struct {
	Claim     *Claim
	Whole     bool       // the claim itself begins or ends
	Instances []Instance // leaves out those that move between claims, because they keep their sockets
}

// Instance is an instance with the settings that it runs by.
type Instance struct {
	Name     string
	Settings settings.Instance
}

// named returns the instances that a Begin or an End is about. An action that names no instance is about all instances of its claim.
func named(c *Claim, instance string) []string {
	if instance != "" {
		return []string{instance}
	}
	return c.Settings.Instances
}

// begin records that a claim or an instance has begun, and returns what the followers have to set up.
func (t *Claims) begin(a node.Begin) Scope {
	s := Scope{Claim: t.Claim(a.Claim), Whole: a.Instance == ""}
	for _, name := range named(s.Claim, a.Instance) {
		if in := t.instances[name]; in.owner == "" {
			in.owner = a.Claim
			t.instances[name] = in
			s.Instances = append(s.Instances, Instance{name, t.Instance(name)})
		}
	}
	if s.Whole {
		t.begun++
		s.Claim.Running = true
		s.Claim.Generation = Generation{claim: a.Claim, number: t.begun}
	}
	return s
}

// end records that a claim or an instance has ended, and returns what the followers have to remove. If the current configuration has a
// claim of the same name, the record is reused for that claim.
func (t *Claims) end(a node.End) Scope {
	c := t.Claim(a.Claim)
	s := Scope{Claim: new(*c), Whole: a.Instance == ""} // a copy, because c may get new settings below
	for _, name := range named(c, a.Instance) {
		if t.instances[name].owner == a.Claim {
			s.Instances = append(s.Instances, Instance{name, t.Instance(name)})
			delete(t.instances, name)
		}
	}
	if s.Whole {
		c.Running, c.retired = false, false
		if i := slices.IndexFunc(t.present.Node.Claims, func(cfg node.ClaimConfig) bool { return cfg.Name == c.Name }); i >= 0 {
			t.configure(t.present.Node.Claims[i])
		} else {
			delete(t.byName, c.Name)
			t.names = slices.DeleteFunc(t.names, func(name string) bool { return name == c.Name })
		}
	}
	return s
}

// configure gives a claim its settings from the current configuration, and creates its record if there is none.
func (t *Claims) configure(cfg node.ClaimConfig) {
	c := t.Claim(cfg.Name)
	c.Settings, c.config, c.from, c.retired = t.present.Claims[cfg.Name], cfg, t.present, false
	t.byName[cfg.Name] = c
}
