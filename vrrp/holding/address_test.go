package holding

import (
	"net/netip"
	"testing"
)

func TestAddressCheck(t *testing.T) {
	good := Address{Prefix: netip.MustParsePrefix("10.0.0.10/24"), Interface: "eth0"}
	if err := good.Check(); err != nil {
		t.Errorf("good address: %v", err)
	}
	if err := (Address{Prefix: netip.MustParsePrefix("2001:db8::10/64"), Interface: "eth0"}).Check(); err != nil {
		t.Errorf("IPv6: %v", err)
	}
	good.Scope = "200" // as it may be in the configuration
	if err := good.Check(); err != nil {
		t.Errorf("a scope's number: %v", err)
	}
	tests := []struct {
		name   string
		change func(*Address)
	}{
		{"no address", func(a *Address) { a.Prefix = netip.Prefix{} }},
		{"IPv4 in IPv6", func(a *Address) { a.Prefix = netip.MustParsePrefix("::ffff:10.0.0.10/120") }},
		{"no interface", func(a *Address) { a.Interface = "" }},
		{"label too long", func(a *Address) { a.Label = "eth0:0123456789a" }},
		{"IPv6 broadcast", func(a *Address) { a.Broadcast = netip.MustParseAddr("::1") }},
		{"scope out of range", func(a *Address) { a.Scope = "256" }},
		{"unknown scope", func(a *Address) { a.Scope = "universe" }},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			a := good
			test.change(&a)
			if err := a.Check(); err == nil {
				t.Errorf("accepted %+v", a)
			}
		})
	}
}
