package stories_test

import (
	"os"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/needs"
)

// Conditions about the unit keepalived.service, for a shell.
const (
	unitMain       = "$(systemctl show --value -p MainPID keepalived)"
	runsSolovip    = "[ /proc/" + unitMain + "/exe -ef /usr/bin/solovip ] && keepalived -v 2>&1 | grep -q solovip"
	runsKeepalived = "[ /proc/" + unitMain + "/exe -ef /usr/sbin/keepalived ] && [ ! -L /usr/sbin/keepalived ]"
	hasSwapAddress = "ip -o addr | grep -q 192.168.61.30/"
)

// installer is a package manager that resolves dependencies.
type installer struct {
	name, kind string // kind is how the names of its files end
	command    string
	remove     string // the arguments with which the manual removes solovip-keepalived
	replacing  string // the flag that lets it remove a package that is in the way
	intact     string // succeeds if the package keepalived is installed, and its program is its own
	needs      []string
}

// eachInstaller runs a test with apt and with dnf, on a host on which keepalived holds an address.
func eachInstaller(t *testing.T, test func(*testing.T, installer, platformHost)) {
	t.Helper()
	for _, i := range []installer{
		{
			name: "apt", kind: ".deb", command: "apt -y", remove: "remove", needs: []string{"apt"},
			intact: `dpkg -s keepalived | grep -q "ok installed" && [ -z "$(dpkg-divert --list '*keepalived*')" ]`,
		},
		{
			name: "dnf", kind: ".rpm", command: "dnf -y", remove: "remove --noautoremove", needs: []string{"dnf", "createrepo_c"},
			replacing: "--allowerasing", intact: "rpm -V keepalived",
		},
	} {
		t.Run(i.name, func(t *testing.T) {
			t.Parallel()
			needs.Programs(t, i.needs...)
			h := platformHost{boot(t, installScript, withPackages(t))}
			if err := os.CopyFS(operator{systemd: h.systemd}.file("/srv"), os.DirFS("testdata/swap")); err != nil {
				t.Fatal(err)
			}
			h.sh(". /srv/" + i.name + ".sh")
			h.write("/etc/keepalived/keepalived.conf", strings.Replace(platformConf, "advert_int 0.1", "advert_int 2", 1)) // a live upgrade has two intervals
			h.sh("systemctl enable --now keepalived")
			h.await(runsKeepalived + " && " + hasSwapAddress)
			test(t, i, h)
		})
	}
}

// installs returns the command that installs both packages in a version, or upgrades to it.
func (i installer) installs(version string) string {
	return i.command + " install /srv/" + version + i.kind + " /srv/" + version + "-keepalived" + i.kind
}

// undisturbed runs a script, after which the same process has to run solovip, and to have held the address all the time.
func (h platformHost) undisturbed(script string) {
	h.b.t.Helper()
	h.await(hasSwapAddress)
	main := h.sh("echo " + unitMain)
	lost := watchAddress(func() bool { _, err := h.in("sh", "-c", hasSwapAddress); return err == nil })
	said, err := h.in("sh", "-ec", script)
	if now := h.sh("echo " + unitMain); lost() || err != nil || now != main {
		h.b.t.Fatalf("%s fails (%v), lets go of the address, or restarts the unit (process %s, before %s):\n%s", script, err, now, main, said)
	}
	h.await(runsSolovip)
}

// goesBack removes solovip-keepalived, which has to be all that the way back takes.
func (h platformHost) goesBack(i installer) {
	h.b.t.Helper()
	h.sh(i.command + " " + i.remove + " solovip-keepalived")
	h.await(runsKeepalived + " && " + hasSwapAddress)
	h.sh(i.intact + " && systemctl is-enabled keepalived && [ ! -e /usr/sbin/keepalived.distrib ]")
}

// TestPackageSwapLasts: solovip stays in keepalived's place when a role installs keepalived, and when either is updated.
func TestPackageSwapLasts(t *testing.T) {
	t.Parallel()
	eachInstaller(t, func(_ *testing.T, i installer, h platformHost) {
		h.sh(i.installs("1.0.0"))
		h.await(runsSolovip)
		h.undisturbed(i.command + " install keepalived; systemctl enable --now keepalived; systemctl reload keepalived")

		h.sh("mkdir -p /etc/systemd/system/keepalived.service.d")
		h.write("/etc/systemd/system/keepalived.service.d/override.conf", "[Service]\nCPUWeight=7\n")
		h.sh(i.command + " install /srv/next/*")
		h.await(runsSolovip + " && systemctl show -p CPUWeight keepalived | grep -qx CPUWeight=7")

		h.undisturbed(i.installs("1.1.0"))
		h.goesBack(i)

		h.write("/etc/systemd/system/keepalived.service", "[Service]\nExecStart=/usr/sbin/keepalived -n --config-id own\n[Install]\nWantedBy=multi-user.target\n")
		h.sh("systemctl reenable keepalived; " + i.installs("1.1.0"))
		h.await(runsSolovip + " && grep -q config-id /proc/" + unitMain + "/cmdline && " + hasSwapAddress)
		h.goesBack(i)
	})
}
