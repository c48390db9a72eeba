package stories_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
)

// bootedSite is a site in mode lease whose nodes are hosts with systemd. Nobody takes the claim from a holder that is well.
type bootedSite struct {
	*mixedSite
	disks map[string]string
}

// newBootedSite returns a site whose witness runs. The nodes are booted and have their files, but not yet the package.
func newBootedSite(t *testing.T, fencing, more string) *bootedSite {
	t.Helper()
	s := &bootedSite{
		mixedSite: &mixedSite{t: t, b: newBench(t, siteNet), mode: arbiter.ModeLease, hosts: map[string]siteHost{}},
		disks:     map[string]string{"n1": disk(t), "n2": disk(t)},
	}
	files := siteFiles(t, s.mode, "", "clear_after 1\n"+fencing, more)
	w1 := &plainHost{s.b.machine("w1", siteOctets["w1"]), t}
	for file, text := range files["w1"] {
		w1.write(file, text, 0o600)
	}
	w1.install(underTest(t))
	s.hosts["w1"] = w1
	for name := range s.disks {
		s.boot(name)
		for file, text := range files[name] {
			s.put(name, "/etc/solovip/"+file, strings.NewReplacer("@DIR@", "/etc/solovip", " priority ", " nopreempt\n priority ").Replace(text))
		}
	}
	return s
}

func (s *bootedSite) node(name string) packageHost { return s.hosts[name].(packageHost) }

// boot boots a node from its disk. Nothing is started there.
func (s *bootedSite) boot(name string) packageHost {
	s.t.Helper()
	s.hosts[name] = packageHost{s.b.host(s.t, name, fmt.Sprintf("%s.%d", siteNet, siteOctets[name]), s.disks[name]), "solovip"}
	return s.node(name)
}

// put writes a file on a node, for root alone.
func (s *bootedSite) put(name, file, text string) {
	s.t.Helper()
	s.node(name).must("sh", "-c", `mkdir -p "${0%/*}"; umask 077; printf %s "$1" >"$0"`, file, text)
}

// written returns a file that a node has written. It reads the disk, so the node may be off.
func (s *bootedSite) written(name, file string) string {
	s.t.Helper()
	return textOf(s.t, filepath.Join(s.disks[name], "layer/changes", file))
}

func (s *bootedSite) pullPlug(name string) {
	s.t.Helper()
	s.b.run("ip", "-n", s.b.ns("sw"), "link", "set", "p"+name, "down")
	if err := syscall.Kill(s.node(name).pid, syscall.SIGKILL); err != nil {
		s.t.Fatal(err)
	}
}

// awaitReady waits until both nodes say that all is well.
func (s *bootedSite) awaitReady() {
	s.t.Helper()
	s.await("all is well", func() bool {
		return !slices.ContainsFunc([]string{"n1", "n2"}, func(name string) bool {
			snap := s.snapshot(name)
			return snap.Node == "" || snap.Verdict != health.OK
		})
	})
}
