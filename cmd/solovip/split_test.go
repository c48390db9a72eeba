package main

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/solovip/solovip/cmd/internal/split"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/status"
)

// alone moves the calling goroutine into a new network namespace that has a route to 192.0.2.0/24.
func alone(t *testing.T) {
	t.Helper()
	needs.Namespaces(t)
	runtime.LockOSThread() // never unlocked: the thread ends with the test
	ns, err := netns.New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ns.Close() })
	link := &netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: "eth0"}, PeerName: "far"}
	if err := netlink.LinkAdd(link); err != nil {
		t.Fatal(err)
	}
	addr, err := netlink.ParseAddr("192.0.2.1/24")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"eth0", "far", "lo"} {
		found, err := netlink.LinkByName(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := netlink.LinkSetUp(found); err != nil {
			t.Fatal(err)
		}
	}
	if err := netlink.AddrAdd(link, addr); err != nil {
		t.Fatal(err)
	}
}

func TestSplitRefuses(t *testing.T) {
	alone(t)
	t.Setenv("SSH_CONNECTION", "192.0.2.2 51000 192.0.2.1 22")
	for _, c := range []struct{ args, err string }{
		{"", "specify the traffic to drop, for example --block vrrp,mesh,witness"},
		{"--block vrrp --for 5s", "specify the other host: --peer HOST"},
		{"--block vrrp --peer 192.0.2.2", "set a time limit: --for 30s"},
		{"--block vrrp --peer 192.0.2.2 --for 0s", "but 0s was requested"},
		{"--block vrrp --peer 192.0.2.2 --for 11m", "add --long"},
		{"--block vrrp --peer 192.0.2.2 --for 25h --long", "but 25h"},
		{"--block carp --peer 192.0.2.2 --for 5s", "use one of: vrrp, mesh, witness, ip, arp, all"},
		{"--block vrrp --peer 192.0.2.2 --for 5s --direction up", "use one of: both, in, out"},
		{"--block vrrp --peer 192.0.2.1 --for 5s", "192.0.2.1 is this host itself"},
		{"--block vrrp --peer nobody.invalid --for 5s", "not an address or a name in the configuration"},
		{"--block all --peer 192.0.2.2 --for 5s", "use ip instead of all"}, // the operator's session comes from there
		{"--block vrrp --peer 192.0.2.2 --for 5s -f /nowhere/x.conf", "/nowhere/x.conf has errors"},
		{"--block vrrp,mesh --peer 192.0.2.2 --for 5s", "Nothing was done: add --yes"}, // there is no terminal to ask on
	} {
		code, _, errOut := solovip(t, append([]string{"split", "--run-dir", t.TempDir()}, strings.Fields(c.args)...)...)
		if code != exitUsage || !strings.Contains(errOut, c.err) {
			t.Errorf("split %s: exit code %d, %q; want %d and %q", c.args, code, errOut, exitUsage, c.err)
		}
	}
	if left, err := split.InForce(); left != 0 || err != nil {
		t.Errorf("something is cut all the same, for %v (%v)", left, err)
	}
}

// The configuration names the ports to block and the peer.
func TestSplitDryRun(t *testing.T) {
	alone(t)
	file := filepath.Join(t.TempDir(), "solovip.conf")
	const conf = `vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {
        192.0.2.100/24 dev eth0
    }
}
cluster edge {
    node lb01 192.0.2.1
    node lb02 192.0.2.2
    mesh_port 7000
    key_file /etc/solovip/mesh.key
}
witness {
    endpoints http://192.0.2.3:2400 http://192.0.2.4:2400
}
`
	if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, errOut := solovip(t, strings.Fields("split --block mesh,witness --direction in --peer lb02 --peer fd00::2 --for 90s --dry-run -f "+file)...)
	want := `table inet solovip_split {
	set from4 {
		type ipv4_addr
		flags timeout
		elements = { 192.0.2.2 timeout 1m30s }
	}

	set from6 {
		type ipv6_addr
		flags timeout
		elements = { fd00::2 timeout 1m30s }
	}

	chain input {
		type filter hook input priority -500; policy accept;
		tcp dport 22 accept
		tcp sport 22 accept
		ip saddr @from4 tcp sport 7000 drop
		ip6 saddr @from6 tcp sport 7000 drop
		ip saddr @from4 tcp dport 7000 drop
		ip6 saddr @from6 tcp dport 7000 drop
		ip saddr @from4 udp sport 7000 drop
		ip6 saddr @from6 udp sport 7000 drop
		ip saddr @from4 udp dport 7000 drop
		ip6 saddr @from6 udp dport 7000 drop
		ip saddr @from4 tcp sport 2400 drop
		ip6 saddr @from6 tcp sport 2400 drop
		ip saddr @from4 tcp dport 2400 drop
		ip6 saddr @from6 tcp dport 2400 drop
	}
}
`
	const warning = "warning: --block witness has no effect, because no --peer is the witness: add --peer 192.0.2.3 --peer 192.0.2.4\n"
	if code != 0 || errOut != warning || out != want {
		t.Errorf("exit code %d, stderr %q, stdout:\n%s", code, errOut, out)
	}
	if left, err := split.InForce(); left != 0 || err != nil {
		t.Errorf("something is cut all the same, for %v (%v)", left, err)
	}
}

// A complete split, with a node that notices it.
func TestSplitTellsWhatTheNodeMakesOfIt(t *testing.T) {
	alone(t)
	var said, errOut await.Log
	dir := noticing(t, &said)
	args := strings.Fields("solovip split --yes --block vrrp --peer 192.0.2.2 --for 2s --run-dir " + dir)
	if code := run(t.Context(), args, &said, &errOut); code != 0 || errOut.String() != "" {
		t.Errorf("exit code %d, stderr %q", code, &errOut)
	}
	out := said.String()
	_, rest, _ := strings.Cut(out, "\nover after ")
	word, _, _ := strings.Cut(rest, "\n")
	if took, err := time.ParseDuration(strings.ReplaceAll(word, " ", "")); err != nil || took < 2*time.Second ||
		took > 2*time.Second+deadline {
		t.Errorf("a cut of 2s is over after %q", word)
	}
	for _, want := range []string{
		"--- before\nOK", "\ntraffic is now blocked; the kernel will restore it at ", "s\nDEGRADED", "\nover after ",
		"s\nOK", "--- after\nOK", "--- summary", "The worst status was DEGRADED, and the cluster is back in its state before the cut.",
	} {
		at := strings.Index(out, want)
		if at < 0 {
			t.Fatalf("%q does not come, or not in its place, in what is left of the output:\n%s", want, out)
		}
		out = out[at:]
	}
}

func TestSplitEndsAtOnce(t *testing.T) {
	alone(t)
	cut := split.Cut{
		Block: []split.Traffic{split.VRRP}, Way: split.Both, For: time.Minute, Peers: []netip.Addr{netip.MustParseAddr("192.0.2.2")},
	}
	if err := cut.Apply(); err != nil {
		t.Fatal(err)
	}
	code, _, errOut := solovip(t, strings.Fields("split --yes --block vrrp --peer 192.0.2.2 --for 1s --run-dir "+t.TempDir())...)
	if code != exitFailed || !strings.Contains(errOut, "'solovip split --end'") {
		t.Errorf("a second cut: exit code %d, %q", code, errOut)
	}
	code, out, errOut := solovip(t, "split", "--end")
	word, ended := strings.CutPrefix(strings.TrimSuffix(out, "\n"), "traffic is restored; the cut would have lasted another ")
	if left, err := time.ParseDuration(strings.ReplaceAll(word, " ", "")); code != 0 || errOut != "" || !ended || err != nil ||
		left > cut.For || left < cut.For-deadline {
		t.Errorf("exit code %d, %q, %q; want nearly all of %v to be left", code, out, errOut, cut.For)
	}
	const none = "`solovip split` is not blocking any traffic on this host\n"
	if code, out, errOut := solovip(t, "split", "--end"); code != 0 || out != none || errOut != "" {
		t.Errorf("exit code %d, %q, %q; want %q", code, out, errOut, none)
	}
}

// noticing runs the control socket of a node that notices the beginning of a cut at the first look after the
// command has reported it, and its end likewise.
func noticing(t *testing.T, said *await.Log) (dir string) {
	t.Helper()
	snap := lease()
	noticed := false
	s := control.Server{Snapshot: func() status.Snapshot { // never called twice at the same time
		now := *snap.Load()
		if noticed {
			now.Verdict = health.Degraded
		}
		noticed = strings.Contains(said.String(), "\ntraffic is now blocked") && !strings.Contains(said.String(), "\nover")
		return now
	}}
	dir = t.TempDir()
	serveAs(t, dir, s)
	return dir
}

func TestSplitSummary(t *testing.T) {
	var c course
	at := time.Now()
	for _, holder := range []string{"lb01", "lb01", "", "", "192.0.2.12", "lb02"} {
		c.note(at, status.Snapshot{Members: &status.Members{List: []status.Member{{Name: "lb02", Address: "192.0.2.12"}}}, Claims: []status.Claim{{Name: "web", Holder: holder}, {Name: "db", Holder: "lb02"}}})
		at = at.Add(time.Second)
	}
	const want = "--- summary, as this node saw it\ndb: lb02 all the time\nweb: lb01, then no known holder for 2.0 s, then lb02\n" +
		"The worst status was OK, and the cluster has not returned to its state before the cut.\n"
	if got := c.summary(at, false); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}

const neighbourMAC = "02:00:00:00:00:02"

// besideNeighbour is as alone, with a host that has 192.0.2.2, 192.0.2.254 and fe80::77. This host then runs the commands of ip.
func besideNeighbour(t *testing.T, commands string) {
	t.Helper()
	alone(t)
	here, err := netns.Get()
	if err != nil {
		t.Fatal(err)
	}
	defer here.Close()
	there, err := netns.New()
	if err = errors.Join(err, netns.Set(here)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = there.Close() })
	ip := func(in netns.NsHandle, commands string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "ip", "-batch", "-")
		cmd.Stdin = strings.NewReader(commands)
		if err := netns.Set(in); err != nil {
			t.Fatal(err)
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	ip(here, fmt.Sprintf("link set far netns /proc/%d/fd/%d\naddress add fe80::1/64 dev eth0 nodad\n", os.Getpid(), int(there)))
	ip(there, "link set far address "+neighbourMAC+"\naddress add 192.0.2.254/32 dev far\n")
	ip(there, "link set far addrgenmode none\nlink set far up\naddress add 192.0.2.2/24 dev far\naddress add fe80::77/64 dev far nodad\n")
	ip(here, commands)
	await.That(t, "the link is up", func() bool {
		mac, _ := split.MACOf(netip.MustParseAddr("192.0.2.2"))
		return mac != nil
	})
}

// Adverts over IPv6 come from a link-local address, which the operator does not name.
func TestSplitCutsBothFamilies(t *testing.T) {
	besideNeighbour(t, "")
	await.That(t, "the link is up, and the cut has both addresses", func() bool {
		_, out, _ := solovip(t, strings.Fields("split --block vrrp --peer 192.0.2.2 --for 5s --dry-run")...)
		return strings.Contains(await.Seen(t, out), " 192.0.2.2 timeout 5s") && strings.Contains(await.Seen(t, out), " fe80::77 timeout 5s")
	})
}
