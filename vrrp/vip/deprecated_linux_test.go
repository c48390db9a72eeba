package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"

	"github.com/solovip/solovip/internal/cable"
)

func TestTheFirstReleasesQuestionsAboutAddresses(t *testing.T) {
	cable.Pair6(t)
	k := openKernel(t)
	must(t, k.Add(Address{Prefix: netip.MustParsePrefix("10.8.0.100/24"), Interface: "veth0"}, 0))
	if got, err := k.AddressesOn("veth0"); err != nil || fmt.Sprint(got) != "[10.9.0.1/24 10.8.0.100/24]" {
		t.Errorf("AddressesOn: %v, %v", got, err)
	}
	if _, err := k.AddressesOn("missing"); !errors.Is(err, ErrInterface) {
		t.Errorf("AddressesOn a missing interface: %v", err)
	}
	var except []netip.Addr
	for _, want := range []string{"10.9.0.1", "10.8.0.100"} {
		got, err := PrimaryIPv4("veth0", except...)
		if err != nil || got.String() != want {
			t.Errorf("PrimaryIPv4 except %v: %v, %v; want %s", except, got, err, want)
		}
		except = append(except, got)
	}
	if got, err := PrimaryIPv4("veth0", except...); !errors.Is(err, ErrInterface) {
		t.Errorf("PrimaryIPv4 except all: %v, %v", got, err)
	}
}
