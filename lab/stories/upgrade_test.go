package stories_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/load"
)

// eachOrder runs a story for one order in which three hosts can be upgraded, and in a search for each.
func eachOrder(t *testing.T, story func(t *testing.T, mode arbiter.Mode, order []string)) {
	t.Helper()
	eachMode(t, func(t *testing.T, mode arbiter.Mode) {
		for _, order := range load.Variants("w1-n2-n1", "w1-n1-n2", "n2-w1-n1", "n2-n1-w1", "n1-w1-n2", "n1-n2-w1") {
			t.Run(order, func(t *testing.T) {
				t.Parallel()
				story(t, mode, strings.Split(order, "-"))
			})
		}
	})
}

// begin starts all hosts with one program, and a client.
func (s *mixedSite) begin(p program) {
	s.t.Helper()
	for _, name := range []string{"w1", "n1", "n2"} {
		s.hosts[name].install(p)
	}
	s.awaitWell("the start")
	s.watch()
}

// startPause is how long the client is watched after each host has changed.
const startPause = 5 * time.Second

// change brings one host to another program. The client must not wait for longer than at a handover.
func (s *mixedSite) change(name string, p program) {
	s.t.Helper()
	what := fmt.Sprintf("%s has changed to %v", name, p)
	s.hosts[name].install(p)
	s.b.never(startPause, what+": the client waits", func() bool { return s.web.longest.Load() > int64(handoverGap) })
	s.awaitWell(what)
	s.web.most(s.t, what, handoverGap)
}

// thereAndBack upgrades the hosts in the order, and takes them back in the same one.
func (s *mixedSite) thereAndBack(order []string, old, next program) {
	s.t.Helper()
	for _, name := range order {
		s.change(name, next)
	}
	for _, name := range order {
		s.change(name, old)
	}
}

// TestUpgradeByRestart goes from the newest release to the program under test one host at a time, and back.
func TestUpgradeByRestart(t *testing.T) {
	t.Parallel()
	old, next := newestRelease(t), underTest(t)
	eachOrder(t, func(t *testing.T, mode arbiter.Mode, order []string) {
		s := plainSite(t, mode, siteFiles(t, mode, "", "", ""))
		s.begin(old)
		first := s.token
		s.thereAndBack(order, old, next)
		if s.token < first+4 { // each restart of n1 moves the claim twice
			t.Errorf("the token has gone from %d to %d", first, s.token)
		}
	})
}

// TestFaultsWhileMixed cuts the holder off, and later switches it off, while some hosts are upgraded and others are not.
func TestFaultsWhileMixed(t *testing.T) {
	t.Parallel()
	old, next := newestRelease(t), underTest(t)
	eachMode(t, func(t *testing.T, mode arbiter.Mode) {
		for _, upgraded := range load.Variants("w1-n2", "n2", "n1", "w1-n1") {
			t.Run(upgraded, func(t *testing.T) {
				t.Parallel()
				s := plainSite(t, mode, siteFiles(t, mode, "", "clear_after 1", ""))
				s.begin(old)
				for name := range strings.SplitSeq(upgraded, "-") {
					s.change(name, next)
				}
				mend := s.cut("n1")
				s.awaitHolder("n2")
				s.web.most(t, "the holder is cut off", failoverGap)
				mend()
				s.awaitWell("the cut")
				s.web.most(t, "it is back", handoverGap)
				s.powerOff("n1")
				s.awaitHolder("n2")
				s.web.most(t, "the holder is dead", failoverGap)
			})
		}
	})
}

// packageHost is a host with systemd. The package starts the new program in the place of a running node.
type packageHost struct {
	*systemd
	unit string
	vip  string
}

func (h packageHost) install(p program) {
	h.b.t.Helper()
	_, missing := h.in("test", "-e", "/usr/bin/solovip")
	command := "dpkg --force-unsafe-io -i /srv/1.1.0.deb"
	if p.release != nil {
		command = "dpkg --force-unsafe-io -i /srv/release.deb"
	}
	h.giveCPUWeight()
	said := h.must(strings.Fields(command)...)
	for _, failure := range []string{"previous version", "failed to start"} {
		if strings.Contains(said, failure) {
			h.b.t.Errorf("%s:\n%s", command, said)
		}
	}
	if missing != nil { // an upgrade has to leave the unit running by itself
		h.must("systemctl", "enable", "--now", h.unit)
	}
}

func (h packageHost) solovip(args ...string) (string, error) {
	return h.in(append([]string{"solovip"}, args...)...)
}

func (h packageHost) holds() bool { return h.has(h.vip) }

// TestUpgradeByPackage does what TestUpgradeByRestart does with dpkg and systemd. The claim never moves, and its guarded services,
// a unit and a command, are never restarted.
func TestUpgradeByPackage(t *testing.T) {
	t.Parallel()
	old, next := newestRelease(t), program{}
	deb := packageOf(t, old)
	const guards = "guard web {\n protects VI_1\n systemd nginx.service\n}\nguard job {\n protects VI_1\n start \"/bin/sleep 9999\"\n stop \"/usr/bin/pkill -x sleep\"\n}\n"
	eachOrder(t, func(t *testing.T, mode arbiter.Mode, order []string) {
		load.Take(t, load.BootedHosts)
		s := &mixedSite{t: t, b: newBench(t, siteNet), mode: mode, hosts: map[string]siteHost{}}
		for name, files := range siteFiles(t, mode, "", "", guards) {
			dir := disk(t)
			if err := os.WriteFile(filepath.Join(dir, "release.deb"), deb, 0o644); err != nil {
				t.Fatal(err)
			}
			h := packageHost{s.b.host(t, name, fmt.Sprintf("%s.%d", siteNet, siteOctets[name]), dir), "solovip", siteVIP}
			if name == "w1" {
				h.unit = "solovip-witness"
			}
			for file, text := range files {
				h.must("sh", "-c", `mkdir -p /etc/solovip; umask 077; printf %s "$1" >/etc/solovip/$0`, file, strings.ReplaceAll(text, "@DIR@", "/etc/solovip"))
			}
			s.hosts[name] = h
		}
		s.begin(old)
		services := func() string {
			return s.hosts["n1"].(packageHost).must("sh", "-ec", "pgrep -ox nginx; pgrep -xf '/bin/sleep 9999'")
		}
		token, processes := s.token, services()
		s.thereAndBack(order, old, next)
		if s.token != token || services() != processes {
			t.Errorf("the token has gone from %d to %d, and the services' processes from %q to %q", token, s.token, processes, services())
		}
	})
}

// TestWitnessSaysThatItDoesNotVoteYet: an operator who waits for OK does not stop a node while the majority needs it. With a new disk,
// and a node that it has not heard, the witness abstains for a minute.
func TestWitnessSaysThatItDoesNotVoteYet(t *testing.T) {
	t.Parallel()
	s := plainSite(t, arbiter.ModeQuorum, siteFiles(t, arbiter.ModeQuorum, "", "", ""))
	for _, name := range []string{"w1", "n1"} {
		s.hosts[name].install(underTest(t))
	}
	for _, name := range []string{"w1", "n1"} {
		s.await(name+" says so", func() bool {
			out, _ := s.hosts[name].solovip("status", "--json") // the exit code is the verdict
			return strings.Contains(out, "does not vote yet")
		})
	}
}
