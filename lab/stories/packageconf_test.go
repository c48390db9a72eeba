package stories_test

import (
	"path/filepath"
	"strings"
	"testing"
)

// The packages of 0.7.0 and earlier contained solovip.conf, and later ones do not. Whatever the operator does with them, nothing asks a
// question, and the operator's file stays where it is. The commands have no terminal, so a question makes them fail.
func TestPackageKeepsTheConfiguration(t *testing.T) {
	t.Parallel()
	dist := packagesOf(t, newestRelease(t))
	eachManager(t, func(t *testing.T, m manager) {
		t.Helper()
		keepsTheConfiguration(t, m, dist)
	})
}

// packagesWithTheFile returns a directory with a .deb and an .rpm that own solovip.conf in the way that those of 0.7.0 did.
func packagesWithTheFile(t *testing.T) string {
	t.Helper()
	const script = `for kind in deb rpm; do ../../bin/nfpm package -f testdata/with-conffile.yaml -p $kind -t "$0" || exit; done`
	return builtBy(t, "with-conffile", script) // `make package` has installed nfpm
}

// keepsTheConfiguration takes a host through the life of an installation. dist has the packages of the last release.
func keepsTheConfiguration(t *testing.T, m manager, dist string) {
	t.Helper()
	h := platformHost{boot(t, installScript, withPackages(t))}
	h.sh("mkdir /srv/old")
	old := operator{systemd: h.systemd}.file("/srv/old")
	h.b.run("cp", filepath.Join(dist, "solovip_1.0.0_amd64.deb"), filepath.Join(dist, "solovip-1.0.0-1.x86_64.rpm"), old)
	h.b.run("cp", "-r", packagesWithTheFile(t), operator{systemd: h.systemd}.file("/srv/with-file"))

	docs := readDocuments(t)
	upgrade := strings.Join(m.installs("1.1.0"), " ")
	installOld, goBack := "dpkg -i /srv/with-file/*.deb", docs.find(t, "dpkg -i solovip_VERSION_amd64.deb", "VERSION", "1.0.0")
	reinstall, remove := upgrade, "dpkg --remove solovip"
	if m.kind == ".rpm" {
		installOld, goBack = "rpm -U /srv/with-file/*.rpm", docs.find(t, "rpm -U --oldpackage...")
		reinstall, remove = "rpm --reinstall /srv/1.1.0.rpm", "rpm -e solovip"
	}
	goBack = "cd /srv/old; " + goBack

	const describe = "cd /etc/solovip; stat -c '%a %U' solovip.conf; cat solovip.conf; ls | grep -v -e rpmnew -e dpkg-dist"
	configureAndRun := func(commands ...string) {
		t.Helper()
		h.write(balancerConf, packageConf)
		want := h.sh("chmod 600 " + balancerConf + "; " + describe)
		for _, command := range commands {
			said := h.sh(command)
			if got, _ := h.in("sh", "-c", describe); got != want {
				t.Fatalf("%s says:\n%s\nand has left:\n%s\nwant:\n%s", command, said, got, want)
			}
		}
	}
	h.sh(installOld)
	configureAndRun(upgrade, reinstall, remove, upgrade, goBack, upgrade)

	h.sh(strings.Join(m.remove, " ") + " solovip")
	if m.kind == ".rpm" {
		h.sh("rm -r /etc/solovip") // as the manual says
	}
	h.sh("test ! -e /etc/solovip; " + upgrade)
	configureAndRun(goBack, upgrade, goBack)
}
