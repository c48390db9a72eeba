package mesh

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/await"
)

// armed is a pair whose configured path is on eth0, with cables between their eth1 and their eth2.
type armed struct {
	lb01, lb02 *labHost
	claims     map[string][]string
	whole      bool
	asked      uint64
}

func newArmed(t *testing.T, l *lab, claims map[string][]string) *armed {
	t.Helper()
	l.boot(t, "lb01", "lb02")
	a := &armed{lb01: l.hosts["lb01"], lb02: l.hosts["lb02"], claims: claims}
	for i := 1; i <= 2; i++ {
		if err := shell(fmt.Sprintf("ip link add eth%d netns %s type veth peer name eth%[1]d netns %[3]s", i, a.lb01.pid(), a.lb02.pid())); err != nil {
			t.Fatal(err)
		}
	}
	for _, h := range l.hosts {
		for _, n := range a.networks(h).Added {
			h.do(t, order{Shell: fmt.Sprintf("ip addr add %s dev %s; ip link set %[2]s up", n.Own, n.Interface)})
		}
	}
	return a
}

func (a *armed) networks(h *labHost) *Networks {
	n := &Networks{Configured: "eth0", Claims: a.claims, Whole: a.whole}
	for i := range byte(2) {
		own := netip.AddrFrom4([4]byte{10, i + 1, 0, h.addr.As4()[3]})
		n.Added = append(n.Added, Network{Interface: fmt.Sprint("eth", i+1), Own: netip.PrefixFrom(own, 24)})
	}
	return n
}

func (a *armed) use(t *testing.T) {
	t.Helper()
	a.lb01.do(t, order{Use: a.networks(a.lb01)})
	a.lb02.do(t, order{Use: a.networks(a.lb02)})
}

// await waits until both hosts have these states of the paths by eth0, eth1 and eth2.
func (a *armed) await(t *testing.T, want ...PathState) {
	t.Helper()
	a.lb01.awaitPaths(t, want...)
	a.lb02.awaitPaths(t, want...)
}

func (h *labHost) awaitPaths(t *testing.T, want ...PathState) {
	t.Helper()
	await.That(t, fmt.Sprintf("%s has paths in the states %d", h.name, want), func() bool {
		paths := await.Seen(t, h.do(t, order{Paths: true}).Paths)
		return slices.EqualFunc(paths, want, func(p Path, s PathState) bool { return p.State == s })
	})
}

// deafen drops what the host receives by an interface.
func (h *labHost) deafen(t *testing.T, iface string) {
	t.Helper()
	h.do(t, order{Shell: "nft 'table inet cut { chain " + iface + " { type filter hook input priority 0; iif " + iface + " drop; }; }'"})
}

// votes lets lb01 ask for promises for the refused claims and then for the granted one, until it gets the last. It fails if it
// gets another. It returns the claims about which lb02 was asked.
func (a *armed) votes(t *testing.T, granted string, refused ...string) (asked []string) {
	t.Helper()
	mark1, mark2 := a.lb01.mark(), a.lb02.mark()
	await.That(t, "a promise for "+granted, func() (got bool) {
		for _, claim := range append(refused, granted) {
			a.asked++
			a.lb01.do(t, order{Ask: &arbiter.Request{ID: a.asked, Kind: arbiter.RequestPromise, To: "lb02", Claim: claim, Bind: time.Second}})
		}
		for _, n := range a.lb01.since(mark1) {
			if e, is := n.Event.(Answered); is && slices.Contains(refused, e.Answer.Claim) {
				t.Fatalf("lb01 has got a promise for %s", e.Answer.Claim)
			} else if is {
				got = true
			}
		}
		return got
	})
	for _, n := range a.lb02.since(mark2) {
		if e, is := n.Event.(Asked); is {
			asked = append(asked, e.Request.Claim)
		}
	}
	return asked
}

func TestAddedPathOutlastsTheConfiguredOne(t *testing.T) {
	t.Parallel()
	inLab(t, func(t *testing.T, l *lab) {
		a := newArmed(t, l, map[string][]string{"VI_1": {"eth1"}})
		a.use(t)
		a.await(t, PathUp, PathUp, PathUp)
		a.lb02.deafen(t, "eth0") // lb01 still hears it there, and has to be told
		a.lb02.awaitPaths(t, PathDown, PathUp, PathUp)
		mark := a.lb02.mark()
		a.lb02.awaitEvent(t, mark, "a report", report("lb01", ""))
		a.votes(t, "VI_1")

		a.lb01.deafen(t, "eth0")
		a.await(t, PathDown, PathUp, PathUp)
		long := reportOf("lb01", 100).Report
		a.lb01.do(t, order{Publish: &long})
		a.lb02.awaitEvent(t, mark, "a report that needs a stream", func(e Event) bool {
			s, is := e.(ReportSeen)
			return is && len(s.Report.Claims) == 100
		})

		a.lb02.do(t, order{Stop: true})
		a.lb01.awaitPaths(t, PathSilent, PathSilent, PathSilent)
		mark = a.lb02.mark()
		a.lb02.startMesh(t) // it knows no added address of lb01
		a.use(t)
		a.lb02.awaitEvent(t, mark, "lb01 is alive", alive("lb01", true))
		a.votes(t, "VI_1")
	})
}

func TestNoVoteForANodeWithoutItsClients(t *testing.T) {
	t.Parallel()
	inLab(t, func(t *testing.T, l *lab) {
		a := newArmed(t, l, map[string][]string{"both": {"eth1", "eth2"}, "servers": {"eth2"}, "mesh": {"eth0", "eth2"}})
		a.use(t)
		a.await(t, PathUp, PathUp, PathUp)
		a.lb01.deafen(t, "eth0") // its requests still arrive
		a.lb01.awaitPaths(t, PathDown, PathUp, PathUp)
		if slices.Contains(a.votes(t, "both", "mesh"), "mesh") {
			t.Error("lb02 is bound by a promise that cannot reach lb01")
		}
		a.lb02.do(t, order{Advert: &[2]string{"both", "eth1"}}) // adverts do not show that lb01 hears anything
		a.lb01.deafen(t, "eth1")
		a.lb01.awaitPaths(t, PathDown, PathDown, PathUp)
		a.votes(t, "servers", "both", "mesh")

		mark := a.lb01.mark()
		a.whole = true
		a.use(t)
		a.lb01.awaitEvent(t, mark, "lb02 is dead, as without added paths", alive("lb02", false))
	})
}

func TestAdvertsStandInForABlockedPath(t *testing.T) {
	t.Parallel()
	inLab(t, func(t *testing.T, l *lab) {
		a := newArmed(t, l, map[string][]string{"heard": {"eth1"}, "unheard": {"eth1"}})
		a.lb02.deafen(t, "eth1")
		a.use(t)
		a.await(t, PathUp, PathUnheard, PathUp)
		mark := a.lb02.mark()
		a.lb01.isolate(t)
		a.lb02.awaitEvent(t, mark, "lb01 is dead", alive("lb01", false))
		a.await(t, PathDown, PathUnheard, PathUp)
		a.lb02.do(t, order{Advert: &[2]string{"heard", "eth1"}})
		a.votes(t, "heard", "unheard")
	})
}

// A member without added networks is like one of an older release.
func TestMemberWithoutAddedNetworks(t *testing.T) {
	t.Parallel()
	inLab(t, func(t *testing.T, l *lab) {
		a := newArmed(t, l, map[string][]string{"VI_1": {"eth1"}})
		a.use(t)
		a.await(t, PathUp, PathUp, PathUp)
		a.lb02.do(t, order{Stop: true})
		a.lb02.startMesh(t)
		a.await(t, PathUp)
		if c := *a.lb02.do(t, order{Counts: true}).Counts; c.OtherCluster+c.NotMember+c.Malformed+c.Newer > 0 {
			t.Errorf("lb02 has dropped something: %+v", c)
		}
	})
}

func TestWhichOffersBecomePaths(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02", "w1")
	m, err := New(configOf(peers, 0))
	if err != nil {
		t.Fatal(err)
	}
	m.links = []*link{{Network: Network{Interface: "eth1", Own: netip.MustParsePrefix("172.17.0.1/16")}}}
	for text, want := range map[string]bool{
		"ens4 172.17.0.2": true, "eth1 10.5.0.2": true, "ens4 10.5.0.2": false, "eth1 fd00::2": false,
		"eth1 172.17.0.1": false, "eth1 " + peers[2].Addr.String(): false,
	} {
		iface, addr, _ := strings.Cut(text, " ")
		p := m.peer("lb02")
		if m.offered(p, []offer{{iface, netip.MustParseAddr(addr)}}); len(p.ways.added) > 0 != want {
			t.Errorf("%s: %d paths", text, len(p.ways.added))
		}
	}
}

func TestWithoutAKeyOnlyOfferedAddressesCount(t *testing.T) {
	cfg := configOf(loopbackPeers(t, "lb01", "lb02"), 0)
	cfg.Keys, cfg.Insecure = Keys{}, true
	m, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l, addr := &link{Network: Network{Interface: "eth1", Own: netip.MustParsePrefix("10.1.0.1/24")}}, netip.MustParseAddr("10.1.0.2")
	m.links = []*link{l}
	e := envelope{contents: hello, body: []byte(`{"from":"lb02","offers":[{"interface":"eth1","addr":"10.1.0.2"}]}`)}
	e.proof.Echo = m.book.Prove("lb02", boottime.Now()).Made
	e.proof.Made.Run = 5
	if reply := m.judgeHello(l, addr, e); reply != nil || len(m.Paths()) != 1 {
		t.Errorf("an unknown address gets %d bytes; paths: %+v", len(reply), m.Paths())
	}
	m.helloFrom(m.peer("lb02"), e.body)
	if reply := m.judgeHello(l, addr, e); reply == nil {
		t.Error("an offered address gets no reply")
	}
}

// Whatever comes by an added network without the key is no evidence, and is not logged: the network may be public.
func TestStrangersOnAnAddedNetwork(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02", "added")
	lb01 := start(t, configOf(peers[:2], 0))
	lb01.UseNetworks(Networks{Added: []Network{{Interface: "lo", Own: netip.PrefixFrom(peers[2].Addr, 8)}}})
	await.That(t, "it listens", func() bool { return strings.Contains(await.Seen(t, lb01.logged()), "uses an additional network") })
	at := netip.AddrPortFrom(peers[2].Addr, meshPort)
	conn, err := net.DialUDP("udp", &net.UDPAddr{IP: peers[1].Addr.AsSlice()}, net.UDPAddrFromAddrPort(at))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	other, err := newSeal("edge", OneKey(make([]byte, keyBytes)))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range [][]byte{[]byte("junk"), {envelopeMagic, envelopeVersion + 1, 0}, other.close(envelope{contents: hello})} {
		if _, err := conn.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	stream, err := net.DialTCP("tcp", &net.TCPAddr{IP: peers[1].Addr.AsSlice()}, net.TCPAddrFromAddrPort(at))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	if got, _ := io.ReadAll(stream); len(got) > 0 {
		t.Errorf("a stream gets %q", got)
	}
	await.That(t, "all is counted", func() bool {
		c := lb01.Counts()
		return await.Seen(t, c.OtherCluster) == 3 && await.Seen(t, c.Refused) == 1
	})
	if events := lb01.since(0); len(events) > 0 || strings.Contains(lb01.logged(), "WARN") {
		t.Errorf("events: %v; log:\n%s", events, lb01.logged())
	}
}

func FuzzParseHello(f *testing.F) {
	f.Add([]byte(`{"from":"lb02","offers":[{"interface":"eth1","addr":"10.1.0.2"}],"misses":true}`))
	f.Add([]byte(`{"offers":[{"addr":"fe80::1%eth0"},{}]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, ok := parseHello(b); ok && slices.ContainsFunc(h.Offers, func(o offer) bool { return checkAddr(o.Addr) != nil }) {
			t.Errorf("accepted: %+v", h)
		}
	})
}

// A host that still hears its peer by a path notices that the peer does not hear it there.
func TestOneWayPathDoesNotWork(t *testing.T) {
	t.Parallel()
	inLab(t, func(t *testing.T, l *lab) {
		a := newArmed(t, l, map[string][]string{"VI_1": {"eth1"}})
		a.use(t)
		awaitWorking := func(want ...bool) {
			t.Helper()
			matches := func(p Path, works bool) bool { return lately(p.Worked, boottime.Now()) == works }
			await.That(t, fmt.Sprint("the paths work: ", want), func() bool {
				return slices.EqualFunc(await.Seen(t, a.lb01.do(t, order{Paths: true}).Paths), want, matches)
			})
		}
		awaitWorking(true, true, true)
		a.lb02.deafen(t, "eth0")
		a.lb02.deafen(t, "eth2")
		awaitWorking(false, true, false)
	})
}
