package gate

import (
	"context"
	"net/netip"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/vmtest"
)

// If others change the gate's tables, they are repaired without waiting for a renewal. Each repair is counted, and each kind of damage is logged once.
// Changes in other tables are ignored. A VIP that was shut stays shut, and an armed one keeps its deadline.
func TestWatchRepairs(t *testing.T) {
	l := newLink(t)
	said := &await.Log{}
	g, err := Open("solovip_test", said.Logger())
	check(t, err)
	check(t, g.Guard([]netip.Addr{vip, vip2}))
	deadline := boottime.Now().Add(time.Minute)
	check(t, g.Arm(deadline, []netip.Addr{vip}))
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	here, err := netns.Get()
	check(t, err)
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, because the thread is in another namespace
		if err := netns.Set(here); err != nil {
			t.Error(err)
			return
		}
		if err := g.Watch(ctx); err != nil {
			t.Error(err)
		}
	}()
	defer func() { stop(); <-done; _ = here.Close() }()

	damage := [][]string{
		{"flush", "ruleset"},
		{"delete", "table", "inet", "solovip_test"},
		{"delete", "table", "arp", "solovip_test"},
		{"flush", "table", "inet", "solovip_test"},
		{"flush", "set", "inet", "solovip_test", "vips"},
	}
	for i, cmd := range damage {
		nft(t, cmd...)
		await.That(t, strings.Join(cmd, " ")+" is repaired", func() bool { return await.Seen(t, g.Mended()) == i+1 })
		check(t, g.Check())
	}
	nft(t, "add", "table", "inet", "theirs")
	for range 20 {
		check(t, g.Arm(deadline, []netip.Addr{vip}))
	}
	await.That(t, "the change of others is seen", func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		now, err := g.gen.now()
		return await.Seen(t, err) == nil && await.Seen(t, now) == g.gen.checked+g.gen.own
	})
	noSubscription(t)
	if n := g.Mended(); n != len(damage) {
		t.Errorf("%d repairs of %d", n, len(damage))
	}
	for _, found := range []string{"table solovip_test is missing", "set vips contains "} {
		if n := strings.Count(said.String(), found); n == 0 {
			t.Errorf("nothing is logged about %q:\n%s", found, said)
		}
	}
	told := map[string]bool{}
	for line := range strings.Lines(said.String()) {
		_, text, _ := strings.Cut(line, " ") // without the time
		if told[text] {
			t.Errorf("logged again: %s", text)
		}
		told[text] = true
	}
	l.hold(vip)
	l.hold(vip2)
	l.listen()
	l.ask(vip, vip2)
	l.waitFor("ping 10.9.0.100", time.Time{})
	if n := len(l.answers("ping 10.9.0.101")); n > 0 {
		t.Errorf("the VIP that was shut answered %d times", n)
	}
}

// Watch looks less often while nothing is armed. The first VIP that is armed does not wait for the end of that interval.
func TestWatchHurriesWhenArmed(t *testing.T) {
	newLink(t)
	g, err := Open("solovip_test", (&await.Log{}).Logger())
	check(t, err)
	check(t, g.Guard([]netip.Addr{vip}))
	if lookInterval(g) != idleLookEvery || len(g.nudged) > 0 {
		t.Errorf("nothing is armed: the interval is %v, and %d nudges wait", lookInterval(g), len(g.nudged))
	}
	check(t, g.Arm(boottime.Now().Add(time.Minute), []netip.Addr{vip}))
	if lookInterval(g) != lookEvery || len(g.nudged) == 0 {
		t.Errorf("a VIP is armed: the interval is %v, and %d nudges wait", lookInterval(g), len(g.nudged))
	}
}

// Changes that leave the number of rules and the guarded VIPs as they were are repaired, too. Then the gate is intact,
// whatever else changes in nftables.
func TestSubtleDamage(t *testing.T) { subtleDamage(t) }

// Another kernel lists rules and elements in its own way.
func TestVMSubtleDamage(t *testing.T) {
	load.Take(t, load.Emulator)
	vmtest.Test(t, &balancer, subtleDamage)
}

func subtleDamage(t *testing.T) {
	t.Helper()
	load.Take(t, load.Exclusive)
	cable.New(t)
	g := open(t)
	local := netip.MustParseAddr("fe80::100%eth0")
	check(t, g.Guard([]netip.Addr{vip, vip2, vip6, local}))
	check(t, g.Arm(boottime.Now().Add(5*time.Minute), []netip.Addr{vip, local}))
	check(t, g.Prolong(boottime.Now().Add(5*time.Minute), []netip.Addr{vip6}))
	const again = "delete element inet solovip_test armed { 10.9.0.100 }; add element inet solovip_test armed "
	for i, damage := range []string{
		"replace rule inet solovip_test prerouting handle FIRST counter",
		"replace rule inet solovip_test prerouting handle FIRST ip daddr @vips ip daddr != @armed ip daddr != @shared accept",
		"add chain inet solovip_test input { policy drop; }",
		"add element inet solovip_test armed { 10.9.0.101 }",
		"add element arp solovip_test armed { 10.9.0.101 timeout 1m }",
		"add element inet solovip_test armed6 { fd09::100 }",
		again + "{ 10.9.0.100 }",
		again + "{ 10.9.0.100 timeout 1h }",
	} {
		rules, err := new(nftables.Conn).GetRules(g.layout.tables[0], g.layout.chains[0].chain)
		check(t, err)
		nft(t, strings.Replace(damage, "FIRST", strconv.FormatUint(rules[0].Handle, 10), 1))
		check(t, g.look())
		if g.Mended() != i+1 {
			t.Fatalf("not repaired: %s", damage)
		}
		nft(t, "add", "table", "inet", "theirs"+strconv.Itoa(i))
		check(t, g.look())
		if g.Mended() != i+1 {
			t.Fatalf("repaired twice: %s", damage)
		}
	}
}

// noSubscription fails if a socket in this thread's namespace subscribes to netfilter. The kernel would then make a message for each
// element of a large set that somebody loads, and renewals would wait for that.
func noSubscription(t *testing.T) {
	t.Helper()
	text, err := os.ReadFile("/proc/thread-self/net/netlink")
	check(t, err)
	sockets := 0
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); f[1] == strconv.Itoa(unix.NETLINK_NETFILTER) { // address, protocol, port, groups
			if sockets++; f[3] != "00000000" {
				t.Errorf("a socket subscribes to the groups %s of netfilter", f[3])
			}
		}
	}
	if sockets < 2 { // the kernel has one
		t.Errorf("the gate's sockets are not among\n%s", text)
	}
}

// The kernel does not count a transaction that changes nothing. If the gate did, it would take the next change for its own.
func TestFlushAfterAnEmptyTransaction(t *testing.T) {
	newLink(t)
	g, err := Open("solovip_test", (&await.Log{}).Logger())
	check(t, err)
	check(t, g.Guard([]netip.Addr{vip}))
	check(t, g.look())
	check(t, g.Unguard(nil))
	nft(t, "flush", "ruleset")
	check(t, g.look())
	check(t, g.Check())
}
