package probe

import (
	"bytes"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/internal/testing/port"
)

func TestUDP(t *testing.T) {
	say := func(packets ...string) func([]byte) [][]byte {
		return func([]byte) [][]byte {
			var all [][]byte
			for _, p := range packets {
				all = append(all, []byte(p))
			}
			return all
		}
	}
	ones := bytes.Repeat([]byte{0xff}, 4)
	for _, row := range []struct {
		name   string
		check  virtual.UDPCheck
		answer func([]byte) [][]byte
		limit  time.Duration
		why    string // empty: success
	}{
		{"no reply, and none required", virtual.UDPCheck{MaxReply: 255}, say(), shortly, ""},
		{"a reply that is not required", virtual.UDPCheck{MaxReply: 1}, say("anything"), time.Minute, ""},
		{"no reply", virtual.UDPCheck{MaxReply: 255, RequireReply: true}, say(), shortly, "no answer in time"},
		{"any reply", virtual.UDPCheck{MaxReply: 255, RequireReply: true}, say("x"), time.Minute, ""},
		{"an empty reply", virtual.UDPCheck{MaxReply: 255, RequireReply: true}, say(""), time.Minute, ""},
		{"as long as can be", virtual.UDPCheck{MaxReply: 5, RequireReply: true}, say("12345"), time.Minute, ""},
		{
			"too long",
			virtual.UDPCheck{MaxReply: 5, RequireReply: true},
			say("123456"), time.Minute,
			"the reply is longer than the maximum of 5 bytes",
		},
		{
			"too short",
			virtual.UDPCheck{MinReply: 3, MaxReply: 5, RequireReply: true},
			say("12"), time.Minute,
			"the reply is 2 bytes long, but must be at least 3",
		},
		{"the reply", virtual.UDPCheck{MaxReply: 255, RequireReply: true, Reply: []byte("pong"), Mask: ones}, say("pong"), time.Minute, ""},
		{"the beginning", virtual.UDPCheck{MaxReply: 255, RequireReply: true, Reply: []byte("pong"), Mask: ones}, say("po"), time.Minute, ""},
		{"more behind it", virtual.UDPCheck{MaxReply: 255, RequireReply: true, Reply: []byte("pong"), Mask: ones}, say("pong!"), time.Minute, ""},
		{
			"another reply",
			virtual.UDPCheck{MaxReply: 255, RequireReply: true, Reply: []byte("pong"), Mask: ones},
			say("ping"), time.Minute,
			"the reply has 69 instead of 6f in byte 2",
		},
		{
			"half a byte that is not looked at",
			virtual.UDPCheck{MaxReply: 255, RequireReply: true, Reply: []byte{0x10}, Mask: []byte{0xf0}},
			say("\x1f"), time.Minute, "",
		},
		{
			"the other half",
			virtual.UDPCheck{MaxReply: 255, RequireReply: true, Reply: []byte{0x10}, Mask: []byte{0xf0}},
			say("\x2f"), time.Minute, "the reply has 2f instead of 10 in byte 1",
		},
		{
			"a payload of its own",
			virtual.UDPCheck{MaxReply: 255, RequireReply: true, Reply: []byte("keepalived"), Mask: bytes.Repeat(ones, 3)},
			func(heard []byte) [][]byte { return [][]byte{heard} }, time.Minute, "",
		},
		{
			"the payload",
			virtual.UDPCheck{MaxReply: 255, RequireReply: true, Payload: []byte("ping"), Reply: []byte("ping"), Mask: ones},
			func(heard []byte) [][]byte { return [][]byte{heard} }, time.Minute, "",
		},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			target := answers(t, "127.0.0.1", row.answer, nil)
			got := soon(t, virtual.Checker{Check: row.check, Target: target}, row.limit)
			verdict(t, got, "udp "+target.String(), row.why)
		})
	}
	for _, addr := range []string{"127.0.0.1", "::1"} {
		target := port.Hold(t, addr)
		got := attempt(t, virtual.Checker{Check: virtual.UDPCheck{MaxReply: 255}, Target: target})
		verdict(t, got, "udp "+target.String(), "connection refused")
	}
}

// FuzzUDPReply: an accepted reply has a valid length and matches all required bytes.
func FuzzUDPReply(f *testing.F) {
	f.Add([]byte("pong"), []byte("ping"), []byte{0xff, 0xf0, 0x0f, 0}, 0, 4)
	f.Fuzz(func(t *testing.T, want, reply, mask []byte, least, most int) {
		n := min(len(want), len(mask))
		check := virtual.UDPCheck{RequireReply: true, Reply: want[:n], Mask: mask[:n], MinReply: least, MaxReply: most}
		fits := len(reply) >= least && len(reply) <= most
		for i := range min(n, len(reply)) {
			fits = fits && want[i]&mask[i] == reply[i]&mask[i]
		}
		if err := udpReply(check, reply); (err == nil) != fits {
			t.Errorf("%v, and it fits: %v", err, fits)
		}
	})
}

// ownNetwork moves the test into a new network namespace and runs these commands in it. Only
// this goroutine is in the namespace.
func ownNetwork(t *testing.T, commands ...string) {
	t.Helper()
	ip := program(t, "ip")
	needs.Namespaces(t)
	runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	for _, c := range append([]string{"link set lo up"}, commands...) {
		if out, err := exec.Command(ip, strings.Fields(c)...).CombinedOutput(); err != nil {
			t.Fatalf("ip %s: %v: %s", c, err, out)
		}
	}
	for _, c := range commands {
		// The kernel adds the routes to IPv6 addresses with a delay.
		if words := strings.Fields(c); words[0] == "address" && strings.Contains(words[2], ":") {
			addr := netip.MustParsePrefix(words[2]).Addr().String()
			await.That(t, "a route to "+addr, func() bool {
				out, err := exec.Command(ip, "-6", "route", "get", addr).Output()
				return await.Seen(t, err) == nil && strings.HasPrefix(await.Seen(t, string(out)), "local ")
			})
		}
	}
}

// sysctl sets a value in the goroutine's network namespace.
func sysctl(t *testing.T, name, value string) {
	t.Helper()
	if err := os.WriteFile("/proc/sys/net/"+name, []byte(value), 0); err != nil {
		t.Fatal(err)
	}
}

// TestUnreachable: if the kernel reports that the target is unreachable, the attempt fails at once, without
// waiting for the timeout. This includes errors that the kernel considers temporary.
func TestUnreachable(t *testing.T) {
	ownNetwork(t, "link add v0 type veth peer name v1", "link set v0 up", "link set v1 up", "address add 10.0.0.1/24 dev v0",
		"route add unreachable 10.1.0.0/16", "link add d0 type veth peer name d1", "link set d0 up", "link set d1 up", "address add 10.2.0.1/24 dev d0")
	sysctl(t, "ipv4/neigh/v0/mcast_solicit", "1")
	sysctl(t, "ipv4/neigh/v0/retrans_time_ms", "20")
	for _, check := range []virtual.Check{
		virtual.UDPCheck{MaxReply: 255}, virtual.DNSCheck{Type: "SOA", Name: "."}, virtual.PingCheck{},
	} {
		for target, why := range map[string]string{
			"10.0.0.9:7": "no route to host", // no host has the address
			"10.1.0.9:7": "no route to host",
			"10.9.0.9:7": "network is unreachable",
		} {
			c := virtual.Checker{Check: check, Target: netip.MustParseAddrPort(target)}
			if got := soon(t, c, time.Minute); got.OK || !strings.HasSuffix(got.Why, ": "+why) {
				t.Errorf("%s of %s: %+v, want %q", check.Keyword(), target, got, why)
			}
		}
	}
}
