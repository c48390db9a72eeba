package restart

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/checks/bfd/speaker"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file has the parts of the run state on which [Decide] depends. The run state is a file in the run directory, so it outlives the
// daemon, but not a reboot. It need not, because a reboot also removes the addresses and services that it lists.

// Claim lists what one claim may have on this host, and so what has to be removed if the daemon dies.
type Claim struct {
	Token     arbiter.Token `json:"token"`
	Gated     bool          `json:"gated,omitempty"` // its addresses may be in the gate, the nftables rules that block expired VIPs
	Addresses []vip.Address `json:"addresses"`
	Guards    []string      `json:"guards,omitempty"`  // the names of its services that run only on the holder (run_on master)
	Settled   bool          `json:"settled,omitempty"` // guarded services of the previous holder can no longer run
}

// Left is the note with which a run hands over to its successor in a live upgrade. It lists the claims that are left in place. It also has
// the last state of each tracked script, BFD session, process and file, so that the successor can go on holding without waiting for their
// first results.
type Left struct {
	Mode      string               `json:"mode"`
	Claims    map[string]LeftClaim `json:"claims"`
	Scripts   map[string]bool      `json:"scripts,omitempty"`   // whether each tracked script is up
	BFD       map[string]bool      `json:"bfd,omitempty"`       // the same for BFD sessions
	Processes map[string]bool      `json:"processes,omitempty"` // and for tracked processes
	Files     map[string]int       `json:"files,omitempty"`     // by path: the last number of each tracked file
	// HandedOver lists the claims that an operator has handed to another node, so that the successor does not take them back. This field
	// and the next two are stored in a separate file, where the last release expects them.
	HandedOver []string `json:"-"`
	// Sequences has the sequence number of each instance's last signed advert.
	Sequences map[string]vrrp.Sequence `json:"-"`
	// Sessions are the BFD sessions that are up.
	Sessions []speaker.Kept `json:"-"`
}

// LeftClaim says until when this node may go on holding a claim that was left in place. That permission comes from a lease at the witness,
// or from the votes of other members. Leased, Promised and Until are times since the boot.
type LeftClaim struct {
	Leased   time.Duration `json:"leased_ns,omitempty"`   // when the lease ends; 0 if there is none
	Promised time.Duration `json:"promised_ns,omitempty"` // when the permission from votes ends; 0 if there is none
	Lasts    time.Duration `json:"lasts_ns,omitempty"`    // how long those votes bind their voters
	// Until is the latest time at which the claim may be adopted. That is the end of the permission. In a mode without permissions, it is
	// well before a backup would miss its third advert and take over.
	Until time.Duration `json:"until_ns"`
}

// SinceBoot converts a time of the boot clock to the form in which the run state stores it. The zero time becomes 0.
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

// Hand fills in the claims that a run with the settings s leaves to its successor. kept is the result of [node.Node.Keep]. Hand also
// updates their tokens in listed, the run state's list of claims, because that is where the successor reads them.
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
