package executor

import (
	"iter"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// Claim is all that the executor knows of a claim. Others only read it.
type Claim struct {
	Name     string
	Settings settings.Claim // by which it runs: the old ones while a reload retires it
	Running  bool           // the node has begun it, and not ended it yet
	Held     bool           // some of its resources may be on this host
	Until    time.Time      // when the latest permission of this holding ends; zero: it needs none
	Without  []netip.Addr   // its addresses that another node has in another claim

	// Generation tells the running claim from earlier ones with the same name.
	Generation Generation

	config  node.ClaimConfig
	from    *settings.Settings // that have Settings and config
	retired bool               // a reload has removed or changed it: it keeps its settings until it ends
	ungated error              // why its gate could not be armed the last time
}

// Late reports whether a permission has ended. The zero time is no deadline.
func Late(until, now time.Time) bool { return !until.IsZero() && !now.Before(until) }

// Permitted reports whether the claim is held and its permission lasts.
func (c *Claim) Permitted(now time.Time) bool { return c.Held && !Late(c.Until, now) }

// Addresses returns the addresses that this host is to have while it holds the claim.
func (c *Claim) Addresses() []holding.Address {
	if len(c.Without) == 0 {
		return c.Settings.Addresses
	}
	return slices.DeleteFunc(slices.Clone(c.Settings.Addresses), func(a holding.Address) bool { return slices.Contains(c.Without, a.Prefix.Addr()) })
}

// Lifetime returns how long the addresses may live from now on.
func (c *Claim) Lifetime(now time.Time) time.Duration {
	left := c.Until.Sub(now)
	switch {
	case c.Until.IsZero():
		return max(c.Settings.Lifetime, node.ShortestLifetime)
	case c.from.Node.ByLifetime:
		return left.Truncate(time.Second) // the kernel counts whole seconds, and the address must not outlast the permission
	}
	return max(left, node.ShortestLifetime) // the gate silences it in time; the lifetime is the fallback
}

// Instance returns the settings of one of the claim's instances.
func (c *Claim) Instance(name string) settings.Instance { return c.from.Instances[name] }

// instance is an instance that has begun, or is on its way to another claim.
type instance struct {
	owner     string             // the claim for which its socket is open; empty: none
	dismissed *settings.Instance // its old settings, if a reload has taken it out of a group that goes on
	move      node.Move          // zero: it does not stay master on its way to another claim
	stranded  bool               // the old claim no longer waits for that move, and releases the instance
}

// Claims has a record for each claim that is configured or still runs. Only the goroutine of the Executor may use it.
type Claims struct {
	present   *settings.Settings
	byName    map[string]*Claim
	names     []string // sorted
	instances map[string]instance
	waiting   bool   // claims of the present settings wait until others have ended
	begun     uint64 // how many claims have begun, which numbers their generations
}

// NewClaims returns Claims without settings.
func NewClaims() *Claims {
	return &Claims{byName: map[string]*Claim{}, instances: map[string]instance{}}
}

// Use sets the settings of a start. After that only [Executor.Reload] may change them.
func (t *Claims) Use(s *settings.Settings) { t.reload(s, nil) }

// Settings returns the present settings; nil: there are none yet.
func (t *Claims) Settings() *settings.Settings { return t.present }

// Claim returns the record of a claim. An unknown one has no settings.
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

// Instance returns the settings that an instance runs by.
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

// Links returns the interfaces with a virtual MAC of all instances. Those that a reload removes stay until their instances have ended.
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

// Scope is what begins or ends: a claim, or one instance of a sync group that goes on.
type Scope struct {
	Claim     *Claim
	Whole     bool
	Instances []Instance // without those that come from another claim, or have moved to one
}

// Instance is an instance with the settings that it runs by.
type Instance struct {
	Name     string
	Settings settings.Instance
}

// named returns the instances that a Begin or an End is about.
func named(c *Claim, instance string) []string {
	if instance != "" {
		return []string{instance}
	}
	return c.Settings.Instances
}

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

func (t *Claims) end(a node.End) Scope {
	c := t.Claim(a.Claim)
	s := Scope{Claim: new(*c), Whole: a.Instance == ""}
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

// configure gives a claim the present settings.
func (t *Claims) configure(cfg node.ClaimConfig) {
	c := t.Claim(cfg.Name)
	c.Settings, c.config, c.from, c.retired = t.present.Claims[cfg.Name], cfg, t.present, false
	t.byName[cfg.Name] = c
}
