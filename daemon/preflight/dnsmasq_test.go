package preflight

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestConstructorsOfDnsmasq(t *testing.T) {
	dir := t.TempDir()
	text := "#dhcp-range=::,constructor:eth9\ndhcp-range = ::1, constructor:lan0, ra-only\nconf-dir=" + dir
	if err := os.WriteFile(dir+"/lan.conf", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	for arguments, want := range map[string][]string{
		"-C /dev/null --dhcp-range=::,constructor:eth*": {"eth*"},
		"-C /dev/null -F 2001:db8::,ra-only":            nil,
		"-C /dev/null -7 " + dir + ",.dpkg-old":         {"lan0"},
		"--conf-file=" + dir + "/lan.conf":              {"lan0"},
		"-C":                                            nil,
	} {
		got := constructors(strings.Fields("dnsmasq " + arguments))
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", arguments, got, want)
		}
	}
}
