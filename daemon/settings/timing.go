package settings

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/vip"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
)

// timing sets the timing of permission, which depends on the instances.
func (s *Settings) timing() error {
	if !s.Node.Mode.Permits() {
		return nil
	}
	t, err := Timing(s.Config)
	if err != nil {
		return err
	}
	s.Node.Timing, s.Node.ByLifetime = t, s.Config.Fencing.Gate == config.GateLifetime
	for i := range s.Node.Claims {
		if c := &s.Node.Claims[i]; c.Guarded {
			setGuardWaits(c, t, s.Config.Guards)
		}
	}
	return nil
}

// Timing returns the timing of permission for a configuration. The error names the inequality that it breaks.
func Timing(cfg *config.Config) (witness.Timing, error) {
	want := config.Timing{Name: "auto"}
	if cfg.Witness != nil {
		want = cfg.Witness.Timing
	}
	late, byLifetime := witness.Fast().Late, cfg.Fencing.Gate == config.GateLifetime
	if byLifetime {
		late = vip.LifetimeLate
	}
	var t witness.Timing
	switch want.Name {
	case "fast":
		t = witness.Fast()
	case "wan":
		t = witness.WAN()
	case "custom":
		if byLifetime && want.Hold > punctualLifetime {
			late += want.Hold / 8
		}
		t = witness.Timing{Renew: want.Renew, Hold: want.Hold, Wait: want.Wait, Late: late}
	default:
		interval, adverts := time.Second, vrrpDownAdverts
		if instances := cfg.Instances; len(instances) > 0 {
			shortest := slices.MinFunc(instances, func(a, b config.Instance) int {
				return cmp.Compare(a.AdvertInt*time.Duration(a.DownAdverts), b.AdvertInt*time.Duration(b.DownAdverts))
			})
			interval, adverts = shortest.AdvertInt, shortest.DownAdverts
		}
		if cfg.Bucket != nil && witness.Auto(interval, adverts).Hold < bucket.Hold { // the holder turns to the bucket while its promise lasts
			interval, adverts = time.Second, vrrpDownAdverts
		}
		if t = witness.Auto(interval, adverts); byLifetime {
			t = witness.AutoByLifetime(interval, adverts, late)
		}
		t.Follow = follow(cfg, t, interval*time.Duration(adverts))
		if byLifetime && t.Slowest().Hold > punctualLifetime {
			t.Hold, t.Follow = min(t.Hold, punctualLifetime), 0
			t.Renew = min(t.Renew, t.Hold/4)
		}
	}
	t.Late = late
	err := t.Check()
	if err == nil && byLifetime && t.Hold < node.ShortestLifetime {
		err = fmt.Errorf("timing %v: with the setting `gate lifetime`, hold must be at least %v, "+
			"because address lifetimes are whole seconds",
			t, node.ShortestLifetime)
	}
	if err != nil {
		at := want.Pos
		if at.IsZero() && cfg.Cluster != nil {
			at = cfg.Cluster.Pos
		}
		return t, &Error{at, err}
	}
	return t, nil
}

const vrrpDownAdverts = 3

// punctualLifetime is the longest lifetime that ends within vip.LifetimeLate. The kernel's timers are coarser for longer ones, by up to
// an eighth of their length.
const punctualLifetime = 15 * time.Second

// follow returns the Follow of the automatic timing t. down is how long VRRP waits for adverts.
func follow(cfg *config.Config, t witness.Timing, down time.Duration) time.Duration {
	switch {
	case Mode(cfg) != arbiter.ModeLease:
		return 0
	case cfg.Fencing.Gate == config.GateLifetime, cfg.Fencing.Watchdog.Mode != config.WatchdogOff:
		return t.Wait // both count whole seconds
	}
	return down
}

// Takeover says when this node is expected to have the addresses of an instance after the holder has lost power, and
// when that would be with VRRP alone.
type Takeover struct {
	Instance            string
	Expected, VRRPAlone node.Window
}

// Takeovers returns the expected take-over times of each instance with the timing t.
func Takeovers(cfg *config.Config, t witness.Timing) []Takeover {
	var all []Takeover
	for _, in := range cfg.Instances {
		down := vrrp.MasterDownInterval(vrrp.Version(in.Version), in.Priority, in.AdvertInt, in.DownAdverts)
		expected := grant.TakeOver(Mode(cfg), t, in.AdvertInt, down)
		if cfg.Bucket != nil {
			expected = expected.ByBucket()
		}
		alone := grant.TakeOver(arbiter.ModeVRRP, t, in.AdvertInt, down)
		all = append(all, Takeover{Instance: in.Name, Expected: node.Window(expected), VRRPAlone: node.Window(alone)})
	}
	return all
}

// Watchdog returns the timeout of the watchdog on a cluster's nodes, and the longest that it may have; most is 0 if
// there is no limit.
func Watchdog(cfg *config.Config) (timeout, most time.Duration, err error) {
	s, err := New(cfg, []netip.Addr{cfg.Cluster.Nodes[0].Addr}) // all nodes have the same guards
	if err != nil {
		return 0, 0, err
	}
	timeout, most = s.Node.WatchdogTimeout()
	return timeout, most, nil
}
