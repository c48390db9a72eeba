package restart

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/bfd/speaker"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/vip"
)

// These are parts of the run state, which survives the daemon but not the kernel.

// Claim is what may be on this host for one claim.
type Claim struct {
	Token     arbiter.Token `json:"token"`
	Gated     bool          `json:"gated,omitempty"`
	Addresses []vip.Address `json:"addresses"`
	Guards    []string      `json:"guards,omitempty"`  // only those with run_on master
	Settled   bool          `json:"settled,omitempty"` // guarded services of the previous holder can no longer run
}

// Left is what a run has left in place. Its successor holds it as soon as this run is dead.
type Left struct {
	Mode      string               `json:"mode"`
	Claims    map[string]LeftClaim `json:"claims"`
	Scripts   map[string]bool      `json:"scripts,omitempty"`   // whether each tracked script is up
	BFD       map[string]bool      `json:"bfd,omitempty"`       // the same for BFD sessions
	Processes map[string]bool      `json:"processes,omitempty"` // and for tracked processes
	Files     map[string]int       `json:"files,omitempty"`     // by path: the last number of each tracked file
	// HandedOver is as in node.Restored. It has a file of its own, because release 0.2.0 refuses further fields.
	HandedOver []string `json:"-"`
	// Sequences are those of each instance's last signed advert. They are in the same file.
	Sequences map[string]vrrp.Sequence `json:"-"`
	// Sessions are the BFD sessions that are up. They are there, too.
	Sessions []speaker.Kept `json:"-"`
}

// LeftClaim is the permission for one claim. Times are counted from the boot.
type LeftClaim struct {
	Leased   time.Duration `json:"leased_ns,omitempty"`
	Promised time.Duration `json:"promised_ns,omitempty"`
	Lasts    time.Duration `json:"lasts_ns,omitempty"` // how long the promises bind
	// Until is the latest time at which the claim may be adopted: the end of the permission or, in the modes
	// without one, well before a backup misses the third advert.
	Until time.Duration `json:"until_ns"`
}

// SinceBoot returns a time of the boot clock as the file has it; 0: the zero time.
func SinceBoot(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Duration(t.UnixNano())
}

// atBoot is the reverse of SinceBoot.
func atBoot(d time.Duration) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return time.Unix(0, int64(d)).UTC()
}

// Hand notes the claims that a run with these settings leaves to its successor. Their tokens go into listed.
func (l *Left) Hand(now time.Time, s *settings.Settings, kept map[string]node.Kept, listed map[string]Claim) {
	l.Mode, l.Claims = s.Node.Mode.String(), map[string]LeftClaim{}
	for name, k := range kept {
		until := k.Until()
		if until.IsZero() {
			until = now.Add(s.Claims[name].Patience)
		}
		l.Claims[name] = LeftClaim{Leased: SinceBoot(k.Leased), Promised: SinceBoot(k.Promised), Lasts: k.Lasts, Until: SinceBoot(until)}
		c := listed[name]
		c.Token = k.Token
		listed[name] = c
	}
}
