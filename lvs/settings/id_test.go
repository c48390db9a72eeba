package settings

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/netip"
	"testing"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
)

// TestIDsStay: an ID has the hash of the whole checker. The results that another version has saved
// are found by it.
func TestIDsStay(t *testing.T) {
	page := func(u virtual.URL) virtual.Check { return virtual.HTTPCheck{URLs: []virtual.URL{u}} }
	for _, check := range []virtual.Check{
		virtual.TCPCheck{},
		virtual.PingCheck{},
		virtual.SMTPCheck{Helo: `,"Target":""`},
		virtual.SMTPCheck{},
		page(virtual.URL{}), page(virtual.URL{Path: "/"}), page(virtual.URL{}), page(virtual.URL{Host: "a"}),
		page(virtual.URL{}), page(virtual.URL{Digest: "a"}), page(virtual.URL{}), page(virtual.URL{Compliant: true}),
		page(virtual.URL{}), page(virtual.URL{Regex: &virtual.Regex{}}), page(virtual.URL{}), page(virtual.URL{Status: []virtual.StatusRange{{}}}),
		virtual.HTTPCheck{},
		virtual.HTTPCheck{Version: virtual.HTTP11},
		virtual.HTTPCheck{},
		virtual.HTTPCheck{FastRecovery: true},
		virtual.HTTPCheck{},
		virtual.HTTPCheck{TLS: &virtual.TLS{}},
		virtual.HTTPCheck{TLS: &virtual.TLS{SNI: true}},
	} {
		for _, target := range []string{"10.0.0.1:80", "[::1]:1", "[fe80::1%a<b]:80", "[::ffff:10.0.0.1]:80", "none"} {
			for _, port := range []uint16{0, 7, 0} {
				c := virtual.Checker{Check: check, Bind: netip.AddrPortFrom(netip.Addr{}, port)}
				c.Target, _ = netip.ParseAddrPort(target)
				text, err := json.Marshal(c)
				if err != nil {
					t.Fatal(err)
				}
				sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", check.Keyword(), text, port))
				c.Alpha = port == 0
				if got, want := ID(c), lvs.CheckID(fmt.Sprintf("%s %s #%x", check.Keyword(), about(c), sum[:4])); got != want {
					t.Errorf("%+v has the ID %s, want %s", c, got, want)
				}
			}
		}
	}
}
