package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/internal/testing/tooltest"
)

// Parts of the files around the statements of testdata/config-test.txt.
const (
	beginGlobal   = "global_defs {|enable_script_security|script_user root|"
	beginInstance = "vrrp_instance V {|interface eth0|virtual_router_id 1|virtual_ipaddress {|10.9.9.100|"
	beginServer   = beginGlobal + "}|virtual_server 10.9.9.100 80 {|protocol TCP|lb_algo rr|lb_kind NAT|real_server 10.9.9.2 80 {|"
	inInstance    = beginGlobal + "}|" + beginInstance + "}|"
)

// around has the file for each place. @ stands for the statements.
var around = map[string]string{
	"top":      inInstance + "}|@",
	"global":   beginGlobal + "@|}|" + beginInstance + "}|}",
	"instance": inInstance + "@|}",
	"address":  beginGlobal + "}|" + beginInstance + "@|}|}",
	"route":    inInstance + "virtual_routes {|@|}|}",
	"rule":     inInstance + "virtual_rules {|@|}|}",
	"script":   beginGlobal + "}|vrrp_script s {|@|}|" + beginInstance + "}|track_script {|s|}|}",
	"server":   beginServer + "}|@|}",
	"real":     beginServer + "@|}|}",
}

// TestConfigTestAsKeepalived: -t fails where that of the real keepalived does, and nowhere else, but for the listed reasons.
func TestConfigTestAsKeepalived(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "keepalived", "ip", "prlimit")
	needs.Namespaces(t)
	runtime.LockOSThread() // for good: the thread ends with the test, and so do its namespaces. Subtests would run elsewhere
	if err := syscall.Unshare(syscall.CLONE_NEWNET | syscall.CLONE_NEWNS); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("sh", "-ec", `mount --make-rprivate /; mount -t sysfs sysfs /sys; ip link add eth0 type veth peer name eth1
		for link in lo eth0 eth1; do ip link set $link up; done; ip address add 10.9.9.1/24 dev eth0`).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	samples, err := filepath.Glob("../../config/testdata/*.conf")
	if err != nil || len(samples) == 0 {
		t.Fatal(samples, err)
	}
	since23 := tooltest.KeepalivedIsAtLeast(t, "keepalived", 2, 3)
	for _, file := range samples {
		if name := filepath.Base(file); name != "track.conf" { // on that one keepalived's test never ends
			want := expectation{spins: since23 && name == "virtual-servers.conf"}
			compareTests(t, name, want, "--config-id=node1", "-f", file)
		}
	}

	changedIn23, err := os.ReadFile("testdata/config-test-2.3.txt")
	if err != nil {
		t.Fatal(err)
	}
	table, err := os.ReadFile("testdata/config-test.txt")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "k.conf")
	for line := range strings.Lines(string(table)) {
		if line[0] == '#' {
			continue
		}
		row, reason, _ := strings.Cut(strings.TrimSpace(line), " => ")
		text, flags, _ := strings.Cut(row, " WITH ")
		place, statements, _ := strings.Cut(text, " ")
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(strings.Replace(around[place], "@", statements, 1)+"|", "|", "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		want := expectation{reason: reason, reversed: since23 && strings.Contains(string(changedIn23), "\n"+row+"\n")}
		compareTests(t, row, want, append(strings.Fields(flags), "-f", file)...)
	}
}

// expectation says how the installed keepalived's test compares with solovip's. The zero value means that both agree.
type expectation struct {
	reason   string // why solovip disagrees with keepalived 2.2
	reversed bool   // the installed keepalived disagrees with 2.2
	spins    bool   // the installed keepalived loops forever, on a file that 2.2 reads
}

// compareTests runs both tests, and checks that their verdicts compare as expected.
func compareTests(t *testing.T, what string, want expectation, args ...string) {
	t.Helper()
	theirs, spins := tooltest.KeepalivedConfigTest(t, "keepalived", args...)
	if spins != want.spins {
		t.Errorf("%s: keepalived loops forever: %t, want %t", what, spins, want.spins)
	}
	if spins {
		return
	}
	ours := child(t, "solovip", append(args, "-t")...)
	ours.Args[0] = "keepalived"
	weSay, ourErr := ours.CombinedOutput()
	passesIn22 := (theirs.Code == 0) != want.reversed
	if differ := passesIn22 != (ourErr == nil); differ != (want.reason != "") {
		t.Errorf("%s (expected: %+v)\nkeepalived: exit code %d\n%s\nsolovip: %v\n%s",
			what, want, theirs.Code, theirs.Output(), ourErr, weSay)
	}
}
