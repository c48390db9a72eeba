package restart_test

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

const name = "VI_1"

// leftInPlace returns what a successor finds a second before the permission of its predecessor ends.
func leftInPlace() restart.Found {
	now := time.Unix(100, 0).UTC()
	claim := restart.Claim{Token: 6, Settled: true, Guards: []string{"db"}, Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("10.0.0.3/24")}}}
	f := restart.Found{
		Now: now, Listed: map[string]restart.Claim{name: claim}, Left: &restart.Left{}, On: []string{name},
		File: &restart.File{Mode: arbiter.ModeLease, Claims: map[string]restart.Claim{name: claim}},
	}
	f.Left.Hand(now, &settings.Settings{Node: node.Config{Mode: arbiter.ModeLease}}, map[string]node.Kept{name: {Token: 7, Leased: now.Add(time.Second)}}, f.Listed)
	return f
}

func TestDecide(t *testing.T) {
	const adopted, stays, released, onlyCleaned = "adopted", "stays", "released", "only cleaned"
	for what, c := range map[string]struct {
		change func(f *restart.Found)
		want   string
	}{
		"nothing has changed":      {func(*restart.Found) {}, adopted},
		"the file is not read yet": {func(f *restart.Found) { f.File = nil }, stays},
		"the permission has ended": {func(f *restart.Found) { f.Now = f.Now.Add(time.Second) }, released},
		"the run has died":         {func(f *restart.Found) { f.Left = nil }, released},
		"another mode":             {func(f *restart.Found) { f.File.Mode = arbiter.ModeQuorum }, released},
		"the file lacks the claim": {func(f *restart.Found) { clear(f.File.Claims) }, released},
		"other addresses":          {func(f *restart.Found) { f.File.Claims[name] = restart.Claim{Guards: []string{"db"}} }, released},
		"other guards":             {func(f *restart.Found) { f.File.Claims[name] = restart.Claim{Addresses: f.Listed[name].Addresses} }, released},
		"the addresses were gone":  {func(f *restart.Found) { f.Left, f.On = nil, nil }, onlyCleaned},
		"the token is not known":   {func(f *restart.Found) { f.Left, f.Damaged = nil, true }, onlyCleaned},
		"a service may still run":  {func(f *restart.Found) { f.Left, f.Unstopped = nil, []string{name} }, onlyCleaned},
	} {
		f := leftInPlace()
		c.change(&f)
		stay, clean := []string{name}, []string(nil)
		kept, former := map[string]node.Kept{}, map[string]node.Former{}
		switch c.want {
		case adopted:
			kept[name] = node.Kept{Token: 7, Leased: f.Now.Add(time.Second)}
		case released:
			stay, clean, former[name] = nil, stay, node.Former{Token: 7, Settled: true}
		case onlyCleaned:
			stay, clean = nil, stay
		}
		p := restart.Decide(f)
		if !slices.Equal(p.Stay, stay) || !slices.Equal(p.Clean, clean) || !maps.Equal(p.Restored.Kept, kept) || !maps.Equal(p.Restored.Former, former) {
			t.Errorf("%s: want the claim %s, got %+v", what, c.want, p)
		}
	}
}

func TestDiskNeverGoesBack(t *testing.T) {
	var d restart.Disk
	if first := d.Restored(d.Start(1 << 40)); !first.Lost || first.Before != 0 {
		t.Errorf("a new disk counts as one that knows its promises: %+v", first)
	}
	d.Keep(node.StoreToken{Claim: name, Token: 9, Bind: time.Minute})
	d.Keep(node.StoreToken{Claim: name, Token: 8, Bind: time.Second})
	got := d.Restored(d.Start(5)) // the wall clock was set back
	if got.Before != 1<<40 || got.Incarnation <= got.Before || got.Tokens[name] != 9 || got.Bind != time.Minute {
		t.Errorf("the second start has %+v", got)
	}
}
