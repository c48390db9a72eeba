package stories_test

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/checks/bfd"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/rawip"
)

// neighbour is a machine's only neighbour. It notes what the machine sends, and answers.
type neighbour struct {
	*machine
	lines *pipeLines // the notify FIFO
	state []string   // of the host, at the end
	until time.Time  // the end of the observation

	mu     sync.Mutex // guards the others
	heard  []heard
	spoken map[uint8]bool // instances that have sent an advert
}

// heard is something that the neighbour has heard.
type heard struct {
	at   time.Time
	what string // advert, arp or echo
	id   uint8  // of an advert
	text string
}

// newNeighbour returns the neighbour of a new machine. It says what the effects want.
func newNeighbour(t *testing.T, effects []effect) *neighbour {
	t.Helper()
	b := newBench(t, "192.168.69")
	n := &neighbour{machine: b.machine("m", 11), spoken: map[uint8]bool{}}
	n.prepare()
	n.lines = readPipe(t, n.dir+"/fifo")
	var voice *rawip.Conn
	var echo net.PacketConn
	var ears []*packet.Conn
	b.inside("sw", func() {
		for _, name := range []string{"pm", "x1"} {
			link, err := net.InterfaceByName(name)
			if err != nil {
				t.Error(err)
				return
			}
			ear, err := packet.Listen(link, packet.Raw, unix.ETH_P_ALL, nil)
			if err != nil {
				t.Error(err)
				return
			}
			ears = append(ears, ear)
		}
		var err, err2 error
		voice, err = rawip.Open(rawip.Config{Interface: "br0", Source: netip.MustParseAddr(b.net + ".200"), VRID: 254})
		echo, err2 = net.ListenPacket("ip4:icmp", "0.0.0.0")
		if err := errors.Join(err, err2); err != nil {
			t.Error(err)
		}
	})
	if t.Failed() {
		t.FailNow()
	}
	var macs []string
	n.inside(func() {
		links, _ := net.Interfaces()
		for _, link := range links {
			macs = append(macs, link.HardwareAddr.String())
		}
	})
	var wg sync.WaitGroup
	for i, ear := range ears {
		wg.Go(func() { n.listen(ear, voice.Source(), macs, []string{"", " on eth1"}[i]) })
	}
	stop := make(chan struct{})
	wg.Go(func() { n.talk(voice, echo, effects, stop) })
	t.Cleanup(func() {
		close(stop)
		for _, ear := range ears {
			_ = ear.Close()
		}
		wg.Wait()
		_, _ = voice.Close(), echo.Close()
	})
	return n
}

// listen notes what the machine sends, until the socket is closed.
func (n *neighbour) listen(ear *packet.Conn, voice netip.Addr, macs []string, where string) {
	frame := make([]byte, 2000)
	for {
		size, _, err := ear.ReadFrom(frame)
		if err != nil {
			return
		}
		if size < 42 {
			continue
		}
		h := heard{at: time.Now()}
		from := net.HardwareAddr(frame[6:12]).String()
		if slices.Contains(macs, from) {
			from = "its own MAC"
		}
		data := frame[14:size]
		number := func(b []byte) int { return int(b[0])<<8 | int(b[1]) }
		kind, protocol, ttl, head := number(frame[12:]), byte(0), byte(0), 0
		var src, dst netip.Addr
		switch kind {
		case unix.ETH_P_ARP:
			src, dst = netip.AddrFrom4([4]byte(data[14:])), netip.AddrFrom4([4]byte(data[24:]))
		case unix.ETH_P_IP:
			src, dst = netip.AddrFrom4([4]byte(data[12:])), netip.AddrFrom4([4]byte(data[16:]))
			data, ttl, protocol, head = data[:number(data[2:])], data[8], data[9], 20
		case unix.ETH_P_IPV6:
			src, dst = netip.AddrFrom16([16]byte(data[8:])), netip.AddrFrom16([16]byte(data[24:]))
			data, ttl, protocol, head = data[:40+number(data[4:])], data[7], data[6], 40
		default:
			continue
		}
		if src == voice {
			continue
		}
		way := fmt.Sprintf("%v -> %v, TTL %d, from %s%s", src, dst, ttl, from, where)
		way = regexp.MustCompile(`fe80::[0-9a-f:]+ ->`).ReplaceAllString(way, "its own address ->")
		switch {
		case kind == unix.ETH_P_ARP && src == dst:
			h.what, h.text = "arp", fmt.Sprintf("neighbours hear that %v is at %s%s, kind %d", src, from, where, data[7])
		case protocol == vrrp.Protocol:
			p, err := vrrp.Parse(data[head:], src, dst)
			h.what, h.id, h.text = "advert", data[head+1], fmt.Sprintf("%+v %v, error %v", p, way, err)
		case protocol == 51: // AH
			h.what, h.id, h.text = "advert", data[head+25], "AH "+way
		case protocol == 17 && (number(data[head+2:]) == 3784 || number(data[head+2:]) == 4784):
			p, err := bfd.Parse(data[head+8:])
			p.Mine = 0
			h.what, h.text = "advert", fmt.Sprintf("BFD on port %d: %+v, %v, error %v", number(data[head+2:]), p, way, err)
		case protocol == 58 && data[head] == 136:
			h.what, h.text = "arp", fmt.Sprintf("neighbours hear that %v is at %s%s", netip.AddrFrom16([16]byte(data[head+8:])), from, where)
		case protocol == 1 && data[head] == 0:
			h.what, h.text = "echo", src.String()+" answers"
		default:
			continue
		}
		n.mu.Lock()
		n.heard = append(n.heard, h)
		n.spoken[h.id] = true
		n.mu.Unlock()
	}
}

// talk says what the effects want, and pings their addresses.
func (n *neighbour) talk(voice *rawip.Conn, echo net.PacketConn, effects []effect, stop chan struct{}) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	answered := map[int]bool{}
	for i := 0; ; i++ {
		select {
		case <-stop:
			return
		case <-tick.C:
		}
		begun := !n.begin().IsZero()
		for _, e := range effects {
			how := speech.FindStringSubmatch(e.says)
			if how != nil && (how[1] != "" || i%3 == 0) {
				n.say(voice, e, how, begun, answered)
			}
			if begun {
				ask := []byte{8, 0, 0xf7, 0xff, 0, 0, 0, 0}
				_, _ = echo.WriteTo(ask, &net.IPAddr{IP: net.IPv4(10, byte(e.id), 0, 1)})
			}
		}
	}
}

// speech is what a neighbour says: [then] PRIORITY[, unicast][, other addresses].
var speech = regexp.MustCompile(`^(then )?(\d+)(,.*)?$`)

// say sends an advert, if the effect wants one now. A neighbour of low priority is silent as soon as the instance is
// master. With "then" it does not speak before that, and answers the first advert once.
func (n *neighbour) say(voice *rawip.Conn, e effect, how []string, begun bool, answered map[int]bool) {
	priority, _ := strconv.Atoi(how[2]) // the pattern wants digits
	n.mu.Lock()
	spoken := n.spoken[uint8(e.id)]
	n.mu.Unlock()
	low, then := priority < 100, how[1] != ""
	if then && !spoken || low && spoken && (!then || answered[e.id]) {
		return
	}
	answered[e.id] = spoken
	p := vrrp.Packet{
		Version: vrrp.V3, VRID: vrrp.VRID(e.id), Priority: uint8(priority), AdvertInterval: 500 * time.Millisecond,
		Addresses: []netip.Addr{netip.AddrFrom4([4]byte{10, byte(e.id), 0, 1})},
	}
	if strings.Contains(how[3], "other addresses") && begun {
		p.Addresses[0] = netip.AddrFrom4([4]byte{10, byte(e.id), 0, 9})
	}
	dst := vrrp.Group()
	if strings.Contains(how[3], "unicast") {
		dst = netip.MustParseAddr(n.addr)
	}
	if b, err := p.Append(nil, voice.Source(), dst); err == nil {
		_ = voice.Send(b, dst)
	}
}

// view returns what an effect has shown: the states of its instance, then what the neighbour has heard until quiet after
// the last state, then what there is on the host.
func (n *neighbour) view(e effect) []string {
	own := regexp.MustCompile(fmt.Sprintf(`(^|[^.\d])(10|172\.18)\.%[1]d\.|\bfd00:%[1]d:|[a-zA-Z]\d?[._]%[1]d([^.\d]|$)|(table|lookup) 20%[1]d( |$)`, e.id))
	last := n.until.Add(-quiet)
	states := map[string][]string{} // by instance or group
	lines, at := n.lines.timed()
	var before time.Time
	for i, l := range lines {
		if !own.MatchString(l) || e.says == "50" && strings.Contains(l, "RX_LOWER") {
			continue // a neighbour may speak once more before it hears the new master
		}
		switch {
		case at[i].After(n.until):
			l += " at the end"
		case e.timed && !before.IsZero() && at[i].Sub(before) > late:
			l += " late"
			fallthrough
		default:
			before, last = at[i], at[i]
		}
		subject := l[:strings.LastIndex(l, `"`)]
		states[subject] = append(states[subject], l)
	}
	var view []string
	for _, subject := range slices.Sorted(maps.Keys(states)) {
		view = append(view, states[subject]...)
	}
	heard := map[string][]time.Time{}
	n.mu.Lock()
	for _, h := range n.heard {
		if h.at.Sub(last) < quiet && (h.id == uint8(e.id) || own.MatchString(h.text)) {
			heard[h.text] = append(heard[h.text], h.at)
		}
	}
	n.mu.Unlock()
	for _, text := range slices.Sorted(maps.Keys(heard)) {
		times := len(heard[text])
		if strings.Contains(text, "neighbour") && heard[text][times-1].Sub(heard[text][0]) > late {
			text += ", slowly"
		}
		// Adverts count only as answers. How many periodic ones fit into the observation depends on when its end is noticed.
		if strings.Contains(text, "neighbour") || e.timed && strings.HasPrefix(e.says, "then") && strings.Contains(text, "Priority") {
			text += fmt.Sprintf(", times %d", times)
		}
		view = append(view, text)
	}
	for _, s := range n.state {
		if own.MatchString(s) {
			view = append(view, volatile.ReplaceAllString(s, "$1"))
		}
	}
	return view
}

// quiet is how long no instance has had a new state when the observation ends.
const quiet = 2600 * time.Millisecond

// late is the limit between what happens at once, or after the 0.9 s in which an instance becomes master, and what has
// been delayed. All delays are longer by a second, because the machine may be busy.
const late = 1750 * time.Millisecond

// volatile is what differs from host to host, and what solovip alone does with all addresses: it limits their lifetimes,
// and deprecates those of IPv6.
var volatile = regexp.MustCompile(`metric (?:256|1024) |expires \S+ |nodad |deprecated |^ \d+: (eth|[a-z]+\d?\.)|@if\d+|dynamic |\\ *valid_lft .*`)
