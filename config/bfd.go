package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// BFDInstance is a bfd_instance: a BFD session with a neighbour. Instances can track it, and BFD_CHECK can use it.
type BFDInstance struct {
	Name       string
	Neighbor   netip.Addr
	Source     netip.Addr    // invalid: the kernel chooses
	MinRx      time.Duration // default 10 ms
	MinTx      time.Duration // default 10 ms
	IdleTx     time.Duration // default 1 s
	Multiplier uint8         // default 5
	Passive    bool
	TTL        int  // of sent packets; default 255
	LeastTTL   int  // minimum TTL of received packets: ttl or hoplimit, less max_hops
	Multihop   bool // port 4784 instead of 3784
	Weight     int  // -253..253; 0: if the session is down, the instance is in FAULT
	Reverse    bool // weight W reverse
	// NoVRRP means that no instance may track the session, because it is only for BFD_CHECK. NoChecker means
	// that BFD_CHECK may not use it, because it is only for instances.
	NoVRRP, NoChecker bool
	Pos               syntax.Pos
}

const (
	mostBFDWeight = 253
	// mostBFDMillis is the longest interval that fits into a packet: 32 bits of microseconds (RFC 5880, section 4.1).
	mostBFDMillis = 4294967
	originTTL     = 255
	// hopLimit6 is keepalived's default hop limit over IPv6, although RFC 5881, section 5, requires 255. So
	// packets with this hop limit must be accepted.
	hopLimit6 = 64
)

// readBFDInstance reads a bfd_instance. Like keepalived, it drops an instance that has no neighbour or the
// same neighbour as an earlier one.
func (l *loader) readBFDInstance(block *syntax.Node) {
	name := block.Args()[0]
	if slices.ContainsFunc(l.cfg.BFDInstances, func(b BFDInstance) bool { return b.Name == name.Text }) {
		l.Warn(name, "rename one of the two, or remove it", "bfd_instance %s is defined twice: the first one is used", quote(name.Text))
		return
	}
	b := BFDInstance{Name: name.Text, MinRx: 10 * time.Millisecond, MinTx: 10 * time.Millisecond, IdleTx: time.Second, Multiplier: 5, Pos: name.Pos}
	hops, vrrp, checker := 0, false, false
	for _, n := range l.Good(block) {
		switch n.Keyword() {
		case "passive":
			b.Passive = true
		case "vrrp":
			vrrp = true
		case "checker":
			checker = true
		case "multihop":
			if on, ok := l.Boolean(n); ok {
				b.Multihop = on
			}
		case "weight":
			l.Weight(n, mostBFDWeight, &b.Weight, &b.Reverse)
		case "max_hops":
			if v, ok := l.WholeNumber(Warning, "max_hops", n.Args()[0], -1, originTTL, "it is ignored"); ok {
				hops = v
			}
		default:
			l.bfdKeyword(&b, n)
		}
	}
	b.NoVRRP, b.NoChecker = checker && !vrrp, vrrp && !checker
	l.finishHops(&b, hops)
	switch {
	case !b.Neighbor.IsValid():
		given := slices.ContainsFunc(block.Children, func(n *syntax.Node) bool { return slices.Contains(neighbors, n.Keyword()) })
		if !given && !l.AnyBad(block, neighbors...) { // otherwise the mistake was already reported
			l.Warn(name, "set neighbor_ip to the address of the BFD neighbour",
				"bfd_instance %s has no neighbor_ip: the block is ignored", quote(name.Text))
		}
		return
	case b.Source.IsValid() && b.Source.Is6() != b.Neighbor.Is6():
		l.Warn(name, "use a source_ip of the same family as neighbor_ip",
			"source_ip %v and neighbor_ip %v of bfd_instance %s are of different address families: the block is ignored", b.Source,
			b.Neighbor, quote(name.Text))
		return
	}
	for _, o := range l.cfg.BFDInstances {
		if o.Neighbor == b.Neighbor {
			l.Warn(name, "track "+o.Name+" instead",
				"bfd_instance %s is ignored, because it has the same neighbour as %s", quote(name.Text), quote(o.Name))
			return
		}
	}
	l.cfg.BFDInstances = append(l.cfg.BFDInstances, b)
}

// neighbors are the spellings of neighbor_ip.
var neighbors = []string{"neighbor_ip", "neighbour_ip"} //nolint:gochecknoglobals // a table

// bfdKeyword reads the keywords whose value is an address, a time or a number.
func (l *loader) bfdKeyword(b *BFDInstance, n *syntax.Node) {
	w := n.Args()[0]
	switch n.Keyword() {
	case "neighbor_ip", "neighbour_ip", "source_ip":
		a, err := reading.HostAddress(w.Text)
		if err != nil || a.IsUnspecified() || a.IsMulticast() {
			what := "the bfd_instance"
			if n.Keyword() == "source_ip" {
				what = "it"
			}
			l.Warn(w, "use a unicast host address", "%s %s is not the address of a host: %s is ignored", n.Keyword(), quote(w.Text), what)
			return
		}
		if n.Keyword() == "source_ip" {
			b.Source = a
			return
		}
		b.Neighbor = a
	case "min_rx":
		l.milliseconds(n, 1, &b.MinRx)
	case "min_tx":
		l.milliseconds(n, 1, &b.MinTx)
	case "idle_tx":
		l.milliseconds(n, 1000, &b.IdleTx)
	case "multiplier":
		if v, ok := l.WholeNumber(Warning, "multiplier", w, 1, 255, "it is ignored"); ok {
			b.Multiplier = uint8(v)
		}
	case "ttl", "hoplimit":
		if v, ok := l.WholeNumber(Warning, n.Keyword(), w, 1, originTTL, "it is ignored"); ok {
			b.TTL = v
		}
	}
}

// finishHops sets the TTL of sent packets and the minimum TTL of received ones.
func (l *loader) finishHops(b *BFDInstance, hops int) {
	from := b.TTL
	if b.TTL == 0 {
		b.TTL, from = originTTL, originTTL
		if b.Neighbor.Is6() {
			from = hopLimit6
		}
	}
	if b.LeastTTL = max(from-hops, 0); hops < 0 {
		b.LeastTTL = 0 // -1: any TTL is accepted
	}
}

// milliseconds reads a time in milliseconds, with up to three decimals. least is the minimum, in milliseconds.
func (l *loader) milliseconds(n *syntax.Node, least int, to *time.Duration) {
	w := n.Args()[0]
	remedy := fmt.Sprintf("use a number of milliseconds from %d to %d", least, mostBFDMillis)
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(w.Text, "+"), ".")
	if whole+fraction == "" || len(whole) > 7 || strings.Trim(whole+fraction, "0123456789") != "" {
		if d, err := time.ParseDuration(w.Text); err == nil && d > 0 {
			remedy = fmt.Sprintf("change it to %g (the value is in milliseconds)", float64(d)/float64(time.Millisecond))
		}
		l.Warn(w, remedy, "%s %s is not a time in milliseconds: it is ignored", n.Keyword(), quote(w.Text))
		return
	}
	var micros int64
	for _, d := range whole + (fraction + "000")[:3] {
		micros = micros*10 + int64(d-'0')
	}
	if micros < int64(least)*1000 || micros > mostBFDMillis*1000 {
		l.Warn(w, remedy, "%s %s is not between %d and %d milliseconds: it is ignored", n.Keyword(), w.Text, least, mostBFDMillis)
		return
	}
	*to = time.Duration(micros) * time.Microsecond
}

// finishBFDTracks keeps the entries whose bfd_instance exists and can be used for VRRP.
func (l *loader) finishBFDTracks(d *draft, list []trackDraft) {
	for _, t := range list {
		i := tracked(l, d, t, "bfd_instance", l.cfg.BFDInstances, func(b BFDInstance) (string, Pos) { return b.Name, b.Pos })
		if i < 0 {
			continue
		}
		b := l.cfg.BFDInstances[i]
		if !t.HasWeight {
			t.Weight, t.Reverse = b.Weight, b.Reverse
		}
		switch fixed := l.fixed(d, t); {
		case b.NoVRRP:
			l.Warn(t.word, `add the line "vrrp" to the bfd_instance, or remove its line "checker"`,
				"bfd_instance %s is restricted to BFD_CHECK: this track_bfd entry is ignored", quote(t.Name))
		case t.Weight != 0 && fixed != "":
			l.Warn(t.word, "add weight 0 to this entry, so that a failure puts the instance into FAULT",
				"the BFD session %s has no effect: its weight cannot change the priority of %s", quote(t.Name), fixed)
		default:
			d.TrackBFD = append(d.TrackBFD, t.Track)
		}
	}
}
