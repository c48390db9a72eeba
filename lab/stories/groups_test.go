package stories_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// grouped is a pair of nodes whose sync groups change. n1 has the higher priority. A layout has a word for each claim, and in it a digit
// for each instance. A group is named after its first instance; a word that ends in "alone" is an instance without a group. Instance 3
// has a virtual MAC.
type grouped struct {
	*bench
	n1, n2  *machine
	cluster string
}

func newGrouped(t *testing.T, mode, layout string) *grouped {
	t.Helper()
	b := newBench(t, "10.98.0")
	g := &grouped{bench: b, n1: b.machine("n1", 11), n2: b.machine("n2", 12)}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of %s:\n%s\nlog of %s:\n%s", g.n1.name, g.n1.tail(), g.n2.name, g.n2.tail())
		}
	})
	if mode == "lease" {
		g.cluster = leaseBlocks(b, g.n1, g.n2)
	}
	g.n1.solovip(g.write(g.n1, layout))
	g.settles(layout)
	g.n2.solovip(g.write(g.n2, layout))
	b.await(20*time.Second, "n2 is a backup", func() bool { return strings.Contains(g.n2.tail(), "Entering BACKUP STATE") }, g.n2)
	return g
}

func (g *grouped) write(m *machine, layout string) string {
	text := g.cluster
	for members := range strings.FieldsSeq(layout) {
		if !strings.HasSuffix(members, "alone") {
			text += fmt.Sprintf("vrrp_sync_group G%c {\n group {\n VI_%s\n }\n}\n", members[0], strings.Join(strings.Split(members, ""), "\n VI_"))
		}
		for _, d := range strings.TrimSuffix(members, "alone") {
			text += fmt.Sprintf("vrrp_instance VI_%c {\n interface eth0\n virtual_router_id 5%[1]c\n priority %d\n virtual_ipaddress {\n 10.98.0.10%[1]c/24\n }\n"+
				" virtual_routes {\n 10.99.%[1]c.0/24 dev eth0\n }\n%[3]s}\n", d, map[*machine]int{g.n1: 200, g.n2: 100}[m], map[rune]string{'3': " use_vmac\n"}[d])
		}
	}
	return m.write("a.conf", text, 0o644)
}

// reload gives both nodes a layout. Every other time n1 is first.
func (g *grouped) reload(turn int, layout string) {
	for _, m := range [][]*machine{{g.n2, g.n1}, {g.n1, g.n2}}[turn%2] {
		g.write(m, layout)
		bin, _ := binary()
		g.run("ip", "netns", "exec", g.ns(m.name), bin, "node", "--reload", "--run-dir", filepath.Join(m.dir, "run"))
	}
	g.settles(layout)
}

// settles waits until n1 has the addresses of a layout and no others, and n2 has none.
func (g *grouped) settles(layout string) {
	g.t.Helper()
	g.await(20*time.Second, "n1 holds "+layout, func() bool {
		on1, on2 := g.addresses(g.n1), g.addresses(g.n2)
		return !strings.ContainsFunc("1234", func(d rune) bool {
			vip := " 10.98.0.10" + string(d) + "/"
			return strings.Contains(on1, vip) != strings.ContainsRune(layout, d) || strings.Contains(on2, vip)
		})
	}, g.n1, g.n2)
}

// addresses lists the addresses on all interfaces of a node.
func (g *grouped) addresses(m *machine) string {
	out, err := exec.Command("ip", "-n", g.ns(m.name), "-4", "-o", "addr").Output()
	if err != nil {
		g.t.Errorf("addresses of %s: %v", m.name, err)
	}
	return string(out)
}

// logged returns the parts of a node's log that match.
func (g *grouped) logged(m *machine, pattern string) []string {
	g.t.Helper()
	log, err := os.ReadFile(filepath.Join(m.dir, "log"))
	if err != nil {
		g.t.Fatal(err)
	}
	return regexp.MustCompile(pattern).FindAllString(string(log), -1)
}

// TestGroupChangesItsMembers reloads two nodes, one after the other, with other instances in their sync groups. The instances that
// stay in their group stay on the holder all the time, and the addresses of the others follow.
func TestGroupChangesItsMembers(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"vrrp", "lease"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			g := newGrouped(t, mode, "1 4")
			for i, layout := range []string{"12 4", "123 4", "13 42", "12 43", "1 43 2alone", "12 43", "12 4", "1 4"} {
				g.reload(i, layout)
			}
			if found := append(g.logged(g.n1, `"releasing the VIP" claim=G.*`), g.logged(g.n2,
				`-> MASTER" claim=VI_[14].*`)...); len(found) > 0 {
				t.Errorf("logged: %q\n%s\n%s", found, g.n1.tail(), g.n2.tail())
			}
		})
	}
}

// TestInstancesStayMasterInOtherClaims makes a sync group of held instances, moves instances in and out, renames the group and dissolves
// it. No address and no route is ever off, and no instance changes its state on the holder. The standby takes over in the end.
func TestInstancesStayMasterInOtherClaims(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"vrrp", "lease"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			g := newGrouped(t, mode, "1alone 2alone 3alone")
			changes := g.monitor(g.n1)
			moved := 0
			for i, step := range []struct {
				layout string
				moves  int
			}{{"12 3alone", 2}, {"123", 1}, {"13 2alone", 1}, {"31 2alone", 2}, {"3 21", 2}, {"32 1alone", 2}, {"1alone 2alone 3alone", 2}} {
				g.reload(i, step.layout)
				moved += step.moves
				g.await(20*time.Second, "the instances have moved to "+step.layout, func() bool { return len(g.logged(g.n1, `"moved from resource group`)) == moved }, g.n1, g.n2)
			}
			if text := changes(); strings.Contains(text, "Deleted") || !strings.Contains(text, "10.98.0.101") {
				t.Errorf("the kernel of n1 has reported:\n%s", text)
			}
			if found := append(g.logged(g.n1, `MASTER -> .*|level=ERROR.*`), g.logged(g.n2, `-> MASTER.*|level=ERROR.*`)...); len(found) > 0 {
				t.Errorf("logged: %q\n%s\n%s", found, g.n1.tail(), g.n2.tail())
			}
			g.n1.stop()
			g.n1, g.n2 = g.n2, g.n1
			g.settles("123")
		})
	}
}

// TestReloadsOvertakeMoves reloads the holder again while an instance is still on its way to another claim. All instances are master in
// the end, and nothing of the moves is left that would refuse a take-over.
func TestReloadsOvertakeMoves(t *testing.T) {
	t.Parallel()
	g := newGrouped(t, "lease", "12")
	bin, _ := binary()
	for _, layouts := range [][]string{{"1 2alone", "1 2"}, {"12", "1 2"}, {"12", "21"}, {"1alone 2alone", "21", "12"}} {
		for _, m := range []*machine{g.n1, g.n2} {
			for _, layout := range layouts {
				g.write(m, layout)
				g.run("ip", "netns", "exec", g.ns(m.name), bin, "node", "--reload", "--run-dir", filepath.Join(m.dir, "run"))
			}
		}
		g.await(30*time.Second, fmt.Sprint("all is well after ", layouts), func() bool {
			out, err := exec.Command(bin, "status", "--run-dir", filepath.Join(g.n1.dir, "run")).Output()
			return err == nil && !strings.Contains(string(out), "INIT") && strings.Count(g.addresses(g.n1), " 10.98.0.10") == 2
		}, g.n1, g.n2)
	}
	g.run("ip", "netns", "exec", g.ns(g.n1.name), bin, "node", "--take-over", "--run-dir", filepath.Join(g.n1.dir, "run"))
	g.settles("12")
}

// monitor records the changes of a machine's IPv4 addresses and routes. The result ends that, and returns them.
func (g *grouped) monitor(m *machine) (end func() string) {
	var text strings.Builder
	cmd := exec.CommandContext(g.t.Context(), "ip", "-n", g.ns(m.name), "-4", "monitor", "address", "route")
	cmd.Stdout = &text
	if err := cmd.Start(); err != nil {
		g.t.Fatal(err)
	}
	return func() string {
		_ = cmd.Process.Kill() // Wait tells nothing else
		_ = cmd.Wait()
		return text.String()
	}
}
