package stories_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
)

const installByApt = "apt-get install -y -o Dpkg::Options::=--force-unsafe-io solovip"

// useRepository makes the release's repository a host's only source of packages.
func (s *bootedSite) useRepository(name, dist string) {
	s.t.Helper()
	s.copyTo(name, filepath.Join(dist, "solovip-apt_1.1.0.tar.gz"), "/srv/solovip-apt_VERSION.tar.gz")
	s.copyTo(name, filepath.Join(dist, "solovip-key.asc"), "/srv/solovip-key.asc")
	s.shell(name, "rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/*")
	s.shell(name, "cd /srv\n"+installingStep(s.t, "mkdir -p /srv/solovip "))
}

// apt upgrades a running cluster from the newest release, one host after another. The VIP stays where it is, and no request fails.
func TestDownloadedRepositoryUpgradesACluster(t *testing.T) {
	t.Parallel()
	dist := downloadsFor(t, load.BootedHosts)
	old := filepath.Join(t.TempDir(), "release.deb")
	if err := os.WriteFile(old, packageOf(t, newestRelease(t)), 0o600); err != nil {
		t.Fatal(err)
	}
	s := servingSite{bootedSite: bootSite(t, siteNet, siteVIP)}
	for name := range siteOctets {
		s.copyTo(name, old, "/srv/release.deb")
		s.shell(name, "dpkg --force-unsafe-io -i /srv/release.deb")
		s.useRepository(name, dist)
	}
	s.client = s.addClient()
	token := tokenIn(s.must("w1", "init", "--vip", s.vip, "--check", "http://127.0.0.1/", "n1="+s.addr("n1"), "n2="+s.addr("n2")))
	for _, name := range siteNodes {
		s.shell(name, "echo "+name+" >/var/www/html/index.html; systemctl start nginx")
		s.must(name, "join", "--yes", token)
		s.awaitServed(name+" has joined", "n1")
	}
	s.awaitReady()

	requests := s.keepRequesting("n1")
	for _, name := range []string{"w1", "n2", "n1"} {
		s.node(name).giveCPUWeight()
		s.shell(name, "apt-get update --error-on=any; "+installByApt)
		s.await(name+" runs the new version", func() bool { return s.snapshot(name).Version == "1.1.0" })
		s.awaitReady()
	}
	if count := requests(); count.good == 0 || count.failed > 0 {
		t.Errorf("during the upgrade n1 has answered %d requests, and %d have failed", count.good, count.failed)
	}
}

type requestCount struct{ good, failed int }

// keepRequesting sends one request after another to the VIP, and expects each answer from this node. The returned function ends that.
func (s servingSite) keepRequesting(node string) (end func() requestCount) {
	done := make(chan requestCount, 1)
	ctx, cancel := context.WithCancel(s.t.Context())
	go func() {
		var count requestCount
		for pace := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-pace {
			if s.page(s.vip) == node {
				count.good++
			} else {
				count.failed++
			}
		}
		done <- count
	}()
	return func() requestCount {
		cancel()
		return <-done
	}
}

// apt refuses a package that was changed after the signing, and an index that was changed to match such a package. With the original
// files the same commands install solovip.
func TestDownloadedRepositoryRefusesTampering(t *testing.T) {
	t.Parallel()
	dist := downloadsFor(t, load.BootedHosts)
	s := bootSite(t, siteNet, siteVIP)
	// The byte at offset 24 begins a time stamp in the package's header. The package stays valid, so only its checksum
	// can expose the change.
	const changePackage = "cd /srv/solovip/apt; printf 7 | dd of=solovip_1.1.0_amd64.deb bs=1 seek=24 conv=notrunc; " +
		"dpkg --info solovip_1.1.0_amd64.deb; "
	for name, tampering := range map[string]string{
		"n1": changePackage,
		"n2": changePackage + "apt-ftparchive packages . >Packages",
	} {
		s.useRepository(name, dist)
		s.shell(name, tampering)
		said, err := s.node(name).in("sh", "-ec", "apt-get update --error-on=any; "+installByApt)
		if err == nil || !strings.Contains(said, "Hash Sum mismatch") {
			t.Errorf("after %q apt says (error: %v):\n%s", tampering, err, said)
		}
		s.shell(name, "test ! -e /usr/bin/solovip")
	}
	s.useRepository("w1", dist)
	s.shell("w1", "apt-get update --error-on=any; "+installByApt)
	if said := s.must("w1", "version"); !strings.HasPrefix(said, "solovip 1.1.0 ") {
		t.Errorf("the installed program says %q", said)
	}
}
