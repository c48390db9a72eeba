package stories_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/release"
)

var freeze = flag.Bool("freeze", false, "let each release without frozen state in testdata/releases write it")

// frozenBlocks is what the nodes of the frozen cluster have besides VI_1.
var frozenBlocks = siteInstance("VI_2", 101, 120) +
	"virtual_server " + siteVIP + " 81 {\n lb_algo wrr\n lb_kind DR\n protocol TCP\n real_server " + siteNet + ".201 81 {\n  weight 1\n }\n}\n"

// frozenToken is the least token with which n1 has held VI_1 while n2 was off.
const frozenToken = 4

// frozenSite returns the cluster whose state is frozen. Releases of format 1 accepted any name in a certificate.
func frozenSite(t *testing.T, r release.Release, mode arbiter.Mode) *mixedSite {
	t.Helper()
	domain := ""
	if r.Format == 1 {
		domain = ".lan"
	}
	return plainSite(t, mode, siteFiles(t, mode, domain, "clear_after manual", frozenBlocks))
}

// freezeState lets a release store something of each kind, and packs the state directories of all hosts into an archive.
func freezeState(t *testing.T, r release.Release, mode arbiter.Mode, archive string) {
	t.Helper()
	s, old := frozenSite(t, r, mode), released(t, r)
	for _, h := range s.hosts {
		h.install(old)
	}
	s.awaitHolder("n1")
	s.await("the operator's commands are accepted", func() bool {
		_, err := s.hosts["n2"].solovip("lvs", "drain", siteNet+".201:81", "-y")
		return err == nil
	})
	s.must("n2", "fence", "now", "VI_2", "--yes")
	s.must("n2", "standby", "on", "--yes")
	s.plain("n2").stop()
	for s.token < frozenToken {
		s.hosts["n1"].install(old)
		s.awaitHolder("n1")
	}
	s.plain("n1").stop()
	s.plain("w1").stop()
	s.b.run("tar", "-C", s.b.dir, "--sparse", "--owner=0", "--group=0", "-cJf", archive, "n1/state", "n2/state", "w1/state")
}

// TestStateOfReleases opens what each release has stored. The last holder is away, so n2 has its token only from the witness.
//
// After a line was added to RELEASES: go test ./lab/stories -run TestStateOfReleases -freeze.
func TestStateOfReleases(t *testing.T) {
	t.Parallel()
	all, err := release.All()
	if err != nil {
		t.Fatal(err)
	}
	eachMode(t, func(t *testing.T, mode arbiter.Mode) {
		for _, r := range all {
			t.Run(r.Short(), func(t *testing.T) {
				t.Parallel()
				archive := fmt.Sprintf("testdata/releases/%s-%v.tar.xz", r.Short(), mode)
				if _, err := os.Stat(archive); err != nil && *freeze {
					freezeState(t, r, mode, archive)
				}
				s := frozenSite(t, r, mode)
				s.b.run("tar", "-C", s.b.dir, "-xf", archive)
				s.opensFrozenState(r, underTest(t))
			})
		}
	})
}

func (s *mixedSite) opensFrozenState(r release.Release, next program) {
	t := s.t
	var n1 struct{ Tokens map[string]arbiter.Token }
	if err := json.Unmarshal([]byte(textOf(t, s.plain("n1").path("state/node.json"))), &n1); err != nil || n1.Tokens["VI_1"] < frozenToken {
		t.Fatalf("the frozen tokens of n1: %v, %v", n1.Tokens, err)
	}
	s.token, s.by = n1.Tokens["VI_1"], "n1"
	s.hosts["w1"].install(next)
	s.hosts["n2"].install(next)
	s.await("n2 is in standby, and banned from VI_2", func() bool {
		snap := s.snapshot("n2")
		return snap.Standby && claimIn(snap, "VI_2").Fenced != nil
	})
	s.await("the real server is drained", func() bool {
		out, _ := s.hosts["n2"].solovip("lvs", "list") // it fails until the worker for virtual servers runs
		return strings.Contains(out, "drain")
	})
	s.must("n2", "standby", "off")
	if leftAVote := release.Compare(r.Number, "0.4.0") >= 0; leftAVote {
		s.await("n2 keeps to its parting vote, and waits for n1", func() bool {
			out, _ := s.hosts["n2"].solovip("status", "--json") // the exit code is the verdict
			return strings.Contains(out, "may still hold the VIP with the vote")
		})
		s.b.never(failoverGap, "n2 holds in spite of its vote", s.hosts["n2"].holds)
		s.must("n2", "take", "VI_1", "--yes")
	}
	s.awaitHolder("n2")
	s.hosts["n1"].install(next)
	s.awaitHolder("n1")
	if ban := claimIn(s.snapshot("n2"), "VI_2").Fenced; ban == nil {
		t.Error("the ban has ended without an operator")
	}
	s.must("n2", "fence", "clear")
	s.await("the ban is cleared", func() bool { c := claimIn(s.snapshot("n2"), "VI_2"); return c.Name != "" && c.Fenced == nil })
	for name := range s.hosts {
		log := textOf(t, s.plain(name).path("log"))
		if strings.Contains(log, "damaged") || strings.Contains(log, "saved state is lost") {
			t.Errorf("%s has lost something", name)
		}
	}
}

// TestStateOfANewerRelease: a node and a witness refuse to start, say why, and leave the file as it is.
func TestStateOfANewerRelease(t *testing.T) {
	t.Parallel()
	const newer = `{"format":99,"tokens":"elsewhere"}`
	s := plainSite(t, arbiter.ModeQuorum, siteFiles(t, arbiter.ModeQuorum, "", "", ""))
	for name, file := range map[string]string{"n1": "state/node.json", "n2": "run/claims.json", "w1": "state/node.json"} {
		h := s.plain(name)
		if err := os.Mkdir(filepath.Dir(h.path(file)), 0o700); err != nil {
			t.Fatal(err)
		}
		h.write(file, newer, 0o600)
		h.install(underTest(t))
		h.ended()
		said := strings.Contains(h.tail(), file+": the data has format 99, but this release of solovip reads only formats up to")
		if code := h.cmd.ProcessState.ExitCode(); code != 2 || !said || textOf(t, h.path(file)) != newer {
			t.Errorf("%s ends with %d, and %s has %s", name, code, file, textOf(t, h.path(file)))
		}
	}
}
