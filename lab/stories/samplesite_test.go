package stories_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/solovip/solovip/internal/testing/authority"
)

// The addresses of a sample that a sampleSite runs. Its hosts end in 11, 12 and 13.
const (
	sampleNet = "10.0.0"
	sampleVIP = sampleNet + ".3"
)

// sampleSite is a site that runs a directory of deploy/examples as it is.
type sampleSite struct {
	*bootedSite
	dir string
	ca  *authority.Authority
}

// newSampleSite boots three hosts, and gives them what deploy/README.md asks for: the sample's configuration and scripts, a mesh key
// and certificates. members has the sample's names for n1, n2 and w1. The package is not installed yet: see enable.
func newSampleSite(tb testing.TB, sample string, members map[string]string) *sampleSite {
	tb.Helper()
	return sampleSiteOf(tb, filepath.Join("../../deploy/examples", sample), members)
}

// sampleSiteOf is newSampleSite for the sample in a directory, which may be that of a release.
func sampleSiteOf(tb testing.TB, dir string, members map[string]string) *sampleSite {
	tb.Helper()
	s := &sampleSite{bootSite(tb, sampleNet, sampleVIP), dir, authority.New(tb, tb.TempDir())}
	meshKey := textOf(tb, s.b.meshKey())
	for name, member := range members {
		cert, key := s.ca.Issue(tb, member, hostCertificate(member, s.addr(name)))
		s.put(name, "/etc/solovip/mesh.key", meshKey)
		for file, from := range map[string]string{"ca.pem": s.ca.File, "host.pem": cert, "host-key.pem": key} {
			s.put(name, "/etc/solovip/tls/"+file, textOf(tb, from))
		}
		if name == "w1" {
			s.copy(name, "cluster.conf", "/etc/solovip/solovip.conf")
			continue
		}
		s.copy(name, member+".conf", "/etc/solovip/solovip.conf")
		s.copy(name, "cluster.conf", "/etc/solovip/cluster.conf")
		scripts, _ := filepath.Glob(filepath.Join(s.dir, "scripts", "*")) // the pattern is well-formed
		for _, script := range scripts {
			file := filepath.Join("scripts", filepath.Base(script))
			s.copy(name, file, "/etc/solovip/"+file)
		}
	}
	return s
}

// copy installs a file of the sample on a host. Everybody may read it, and run it if it is a program.
func (s *sampleSite) copy(name, file, to string) {
	s.t.Helper()
	from := filepath.Join(s.dir, file)
	info, err := os.Stat(from)
	if err != nil {
		s.t.Fatal(err)
	}
	mode := "644"
	if info.Mode()&0o100 != 0 {
		mode = "755"
	}
	s.put(name, to, textOf(s.t, from))
	s.node(name).must("chmod", mode, to)
}
