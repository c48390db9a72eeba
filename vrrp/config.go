package vrrp

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Config configures one virtual router. New checks it.
type Config struct {
	Name           string        // for error messages
	VRID           VRID          // 1 to 255
	Version        Version       // V2 or V3
	Priority       uint8         // 1 to 255; 255 is the address owner
	AdvertInterval time.Duration // V2: whole seconds, 1 to 255; V3: 10 ms steps up to 40.95 s

	// Align makes a master send at multiples of this time on its clock, so that many instances send together. For that the first
	// interval may be shorter. 0: each instance has a rhythm of its own.
	Align time.Duration

	// Preempt allows a machine of higher priority to take over from a live master. An address owner and a
	// machine with InitialMaster always preempt, as in keepalived.
	Preempt bool
	// PreemptDelay is how long the machine waits before it takes over from a live master of lower priority,
	// counted from that master's first advert; default 0. It does not delay a takeover from a dead master.
	// InitialMaster sets it to 0, as in keepalived.
	PreemptDelay time.Duration
	// InitialMaster is `state MASTER`. It makes a machine preempt, and makes an address owner want to be MASTER
	// as soon as it starts. It has no other effect.
	InitialMaster bool

	Source    netip.Addr   // source address of our adverts, which breaks a tie of priorities; invalid: not known yet
	Addresses []netip.Addr // the virtual addresses in the adverts, all of one family, 0 to MaxAddresses
	// SkipAddressCheck (skip_check_adv_addr) accepts any list of addresses from the master that was last heard.
	// The list of a new master is still checked, as in keepalived.
	SkipAddressCheck bool
	// AnyAddresses accepts any list of addresses from every master, because the own one may be incomplete.
	AnyAddresses  bool
	AuthPass      string // V2: at most 8 bytes; empty: none. V3 has none and ignores it
	AuthAH        bool   // V2: the shell sends and receives the adverts in IPsec AH; not with AuthPass
	PlainChecksum bool   // V3: see Packet.PlainChecksum; keepalived's v3_checksum_as_v2
	GroupChecksum bool   // V3: see Packet.GroupChecksum; keepalived's old_unicast_checksum

	// These are keepalived's lower_prio_no_advert, higher_prio_send_advert and owner_ignore_adverts.
	LowerSilent  bool // a master does not answer an advert of lower priority, as in RFC 3768 section 6.4.3
	HigherAnswer bool // before it yields, a master sends one more advert, so that the new master announces itself again
	OwnerDeaf    bool // an address owner that is master yields to nobody

	DownAdverts int // missed adverts before a takeover, 1 to 100; 0: the RFCs' 3

	// ByPermission keeps the machine MASTER whatever other nodes say in their adverts. The machine reports
	// Challenged, and only Yield, SetFault and Stop end its being MASTER.
	ByPermission bool

	GARP GARP
}

// GARP says when and how often gratuitous ARP is sent. A count or time of 0 turns that burst off. Package
// config sets keepalived's defaults.
type GARP struct {
	Delay           time.Duration // from becoming MASTER to the second burst
	Repeat          int           // announcements in the first and second burst
	LowerPrioDelay  time.Duration // from an advert of lower priority to the second burst
	LowerPrioRepeat int           // announcements in each of the two bursts after such an advert
	Refresh         time.Duration // time between announcements while MASTER
	RefreshRepeat   int           // announcements each time
	Elsewhere       time.Duration // time between single announcements on the interfaces without adverts while MASTER
}

const (
	defaultDownAdverts = 3
	maxDownAdverts     = 100
)

// StartsAsMaster reports whether the machine wants to be MASTER as soon as it starts: see InitialMaster.
func (c Config) StartsAsMaster() bool { return c.InitialMaster && c.Priority == PriorityOwner }

// Fixed returns the part of c that cannot change while a machine runs. It leaves out the priority, except that
// of an address owner, and the settings for preemption, announcements, addresses and the rhythm of adverts.
func (c Config) Fixed() Config {
	if c.Priority != PriorityOwner {
		c.Priority = 0
	}
	c.Preempt, c.PreemptDelay, c.InitialMaster, c.GARP = false, 0, false, GARP{}
	c.Source, c.Addresses, c.AnyAddresses, c.Align = netip.Addr{}, nil, false, 0
	return c
}

// settled returns c with the defaults filled in, and with settings corrected that exclude each other.
func (c Config) settled() Config {
	if c.DownAdverts == 0 {
		c.DownAdverts = defaultDownAdverts
	}
	c.Addresses = slices.Clone(c.Addresses)
	// keepalived: "nopreempt will not work with initial state MASTER", "... preempt delay
	// will not work with ...", "nopreempt is incompatible with priority 255".
	if c.InitialMaster {
		c.PreemptDelay = 0
	}
	if c.InitialMaster || c.Priority == PriorityOwner {
		c.Preempt = true
	}
	return c
}

// check returns all mistakes in c.
func (c Config) check() error {
	p := Packet{
		Version: c.Version, VRID: c.VRID, Priority: c.Priority,
		AdvertInterval: c.AdvertInterval, Addresses: c.Addresses,
	}
	_, errWire := p.wireInterval()
	source, group := c.Source, Group()
	if len(c.Addresses) > 0 && c.Addresses[0].Is6() || source.Is6() {
		group = Group6()
	}
	if !source.IsValid() {
		source = group
	}
	errs := []error{errWire, p.encodable(source, group)}
	if c.VRID == 0 {
		errs = append(errs, errors.New("the VRID is 0, but must be between 1 and 255"))
	}
	if c.Priority == 0 {
		errs = append(errs, errors.New("the priority is 0, but must be between 1 and 255"))
	}
	if c.Version == V2 && len(c.AuthPass) > authLen {
		errs = append(errs, fmt.Errorf("the password is %d bytes long, but the limit is %d", len(c.AuthPass), authLen))
	}
	if group.Is6() && c.Version == V2 && (c.AuthPass != "" || c.AuthAH) {
		errs = append(errs, errors.New("authentication is not supported over IPv6"))
	}
	if c.DownAdverts < 0 || c.DownAdverts > maxDownAdverts {
		errs = append(errs, fmt.Errorf("the number of missed adverts before a failover is %d, but must be between 1 and %d",
			c.DownAdverts, maxDownAdverts))
	}
	g := c.GARP
	if min(c.PreemptDelay, g.Delay, g.LowerPrioDelay, g.Refresh, g.Elsewhere) < 0 || min(g.Repeat, g.LowerPrioRepeat, g.RefreshRepeat) < 0 {
		errs = append(errs, errors.New("preempt_delay and the delays, intervals and counts for gratuitous ARP must not be negative"))
	}
	return errors.Join(errs...)
}
