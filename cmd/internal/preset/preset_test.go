package preset

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func withVIPs(t *testing.T, texts string) (p Preset) {
	t.Helper()
	for text := range strings.FieldsSeq(texts) {
		vip, err := ParseVIP(text)
		if err != nil {
			t.Fatal(err)
		}
		p.VIPs = append(p.VIPs, vip)
	}
	return p
}

func TestPlace(t *testing.T) {
	t.Parallel()
	var networks []Network
	for _, text := range []string{
		"wlan0 10.0.0.9/24", "eth0 10.0.0.11/24", "eth0 fd00::11/64", "vpn 10.9.0.1/8", "a 192.0.2.1/24", "b 192.0.2.2/24",
	} {
		name, prefix, _ := strings.Cut(text, " ")
		networks = append(networks, Network{name, netip.MustParsePrefix(prefix)})
	}
	for vips, want := range map[string]string{
		"10.0.0.100":                         "[{eth0 [10.0.0.100/24] []}]",
		"10.0.0.100/32 fd00::1 10.0.0.99/24": "[{eth0 [10.0.0.100/32 10.0.0.99/24] []} {eth0 [fd00::1/64] []}]",
		"10.0.0.100 10.1.0.1":                "[{eth0 [10.0.0.100/24] []} {vpn [10.1.0.1/8] []}]",
		"10.0.0.100/16":                      "omit the /16",
		"10.0.0.255":                         "is the network or broadcast address",
		"10.0.0.0":                           "is the network or broadcast address",
		"10.0.0.9":                           "already has the VIP 10.0.0.9 on wlan0",
		"172.16.0.1":                         "no interface",
		"192.0.2.100":                        "both a and b",
	} {
		instances, err := withVIPs(t, vips).Place(networks, netip.MustParseAddr("10.0.0.11"))
		if got := fmt.Sprint(instances, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", vips, got, want)
		}
	}
}

func TestAddressesThatAreNoVIPs(t *testing.T) {
	t.Parallel()
	for _, vips := range []string{"127.0.0.1", "0.0.0.0", "224.0.0.18", "fe80::1", "fd00::1%}", "::ffff:10.0.0.1", "10.0.0.1 10.0.0.1/24"} {
		if withVIPs(t, vips).Validate() == nil {
			t.Errorf("%s is accepted", vips)
		}
	}
}

func TestPickRouterID(t *testing.T) {
	t.Parallel()
	for vip, want := range map[string]uint8{"10.0.0.100": 100, "10.0.0.51": 53, "10.0.1.255": 1, "fd00::100": 1} {
		if got := withVIPs(t, vip).PickRouterID([]uint8{51, 52, 255}); got != want {
			t.Errorf("%s gets %d, want %d", vip, got, want)
		}
	}
}

func TestOnlyTCPTriesNoVIP(t *testing.T) {
	t.Parallel()
	for check, want := range map[string]bool{"http://127.0.0.1/": true, "dns://127.0.0.1/a": true, "TCP://127.0.0.1:3306": false} {
		if guard := (Preset{Check: check}).Guard("", UndecidedVIPCheck); strings.Contains(guard, "try_vip") != want {
			t.Errorf("%s gives%s", check, guard)
		}
	}
}
