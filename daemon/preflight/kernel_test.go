package preflight

import (
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/needs"
)

// TestCheckWarnsOfAnOldKernel: releases are compared as numbers, however a distribution goes on after them.
func TestCheckWarnsOfAnOldKernel(t *testing.T) {
	const gue = "virtual_server 10.0.0.3 80 {\nprotocol TCP\nlvs_method TUN type gue port 6080\nreal_server 10.0.0.4 80 {\n}\n}\n"
	for _, tt := range []struct{ release, text, want string }{ // want: part of the only finding; empty: none
		{"3.10.0-1160.el7.x86_64", "", "supports 4.18 and newer"},
		{"4.9.0-19-amd64", "", "supports 4.18 and newer"},
		{"4.18.0-553.el8_10.x86_64", "", ""},
		{"5.4.0-216-generic", gue, ""},
		{"10.1", gue, ""},
		{"4.19.0-27-amd64", gue, "ipip instead of gue"},
	} {
		found := checkRelease(siteOf(t, "global_defs {\n}\n"+tt.text).Config, tt.release)
		if tt.want == "" && len(found) > 0 || tt.want != "" && (len(found) != 1 || !strings.Contains(found[0].String(), tt.want)) {
			t.Errorf("%s: got %v, want %q", tt.release, found, tt.want)
		}
	}
}

// TestCheckWarnsOfAGuardWithoutControlGroup: the check says so where control groups are not mounted, and only there.
func TestCheckWarnsOfAGuardWithoutControlGroup(t *testing.T) {
	needs.Namespaces(t)
	site := siteOf(t, "vrrp_instance V {\ninterface "+hostInterface(t)+"\nvirtual_router_id 5\nno_accept\nuse_vmac\nvirtual_ipaddress {\n192.0.2.77\n}\n}\n"+
		"guard web {\nprotects V\nstart /bin/true\nstop /bin/true\n}\n")
	if found := Check(site, ""); len(found) > 0 {
		t.Errorf("with control groups: %v", found)
	}
	runtime.LockOSThread() // only this thread is changed, and it ends with the test
	err := unix.Unshare(unix.CLONE_NEWNS)
	if err == nil {
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
	}
	if err == nil {
		err = unix.Mount("none", "/sys/fs/cgroup", "tmpfs", 0, "")
	}
	if err != nil {
		t.Fatal(err)
	}
	found := Check(site, "")
	if len(found) != 1 || !strings.Contains(found[0].String(), "warning: guard web gets no cgroup") || !strings.Contains(found[0].Remedy, "/sys/fs/cgroup") {
		t.Errorf("without: %v", found)
	}
}
