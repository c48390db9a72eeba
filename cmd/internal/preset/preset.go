package preset

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// A preset is what an operator gives to `solovip init`: the first VIPs of a new cluster, and a health check for their service. It is sent
// to each node that joins, and written into that node's configuration. This file defines and validates it. The validation is strict because
// the values come from another host, and must not be able to inject lines into the file.

const (
	maxVIPs = 20 // keepalived's adverts carry no more
	maxURL  = 1000
	// urlLetters are the characters allowed in the check's URL. It omits those with a meaning in a configuration file, such as blanks,
	// quotes, braces, # ! $ and @.
	urlLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._:/?&=%+,[]"
)

// Preset describes the first resource group of a cluster, which is a set of VIPs that move together. A Preset without VIPs means that none
// was given.
type Preset struct {
	VIPs     []VIP  `json:"vips"`
	RouterID uint8  `json:"router_id"`       // the VRRP router ID; 0 if it has not been picked yet
	Check    string `json:"check,omitempty"` // a health URL; empty if there is no check
}

// Offer is what a joining host receives: the preset, and how it compares with a node that is already running. The preset may be out of
// date. If an operator has added a VIP on n1 since `solovip init`, and n2 then wrote its configuration from the preset, that VIP would be
// lost at the first failover. So the joining host writes no blocks from a preset unless Change is Unchanged.
type Offer struct {
	Preset

	Peer string `json:"peer,omitempty"` // a node that is already running; empty if there is none
	// Change says how the configuration of that node differs from the preset.
	Change Change `json:"change,omitempty"`
	// VIPCheck says whether that node has try_vip, so that the files of both nodes agree.
	VIPCheck VIPCheck `json:"vip_check,omitempty"`
}

// VIPCheck says whether a preset's health line has the option try_vip, with which the check is also sent to the VIP.
type VIPCheck string

// The values of VIPCheck.
const (
	UndecidedVIPCheck VIPCheck = "" // no node runs yet
	WithVIPCheck      VIPCheck = "on"
	WithoutVIPCheck   VIPCheck = "off"
)

// Change is a kind of difference between a preset and a running node.
type Change string

// The changes.
const (
	Unchanged     Change = ""
	Untold        Change = "untold" // the node has not answered
	OtherVIPs     Change = "vips"
	OtherCheck    Change = "check"
	OtherRouterID Change = "router-id"
)

// VIP is an address, and the length of its prefix if the operator has written one.
type VIP struct {
	Addr netip.Addr `json:"address"`
	Bits int        `json:"bits,omitempty"` // 0 means the length of the interface's network
}

// ParseVIP reads ADDRESS or ADDRESS/LENGTH.
func ParseVIP(text string) (VIP, error) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return VIP{Addr: addr}, nil
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil || prefix.Bits() == 0 {
		return VIP{}, fmt.Errorf("--vip %.60q is not an IP address: use an address such as 10.0.0.100 or 2001:db8::100", text)
	}
	return VIP{Addr: prefix.Addr(), Bits: prefix.Bits()}, nil
}

// IsSet reports whether there is a preset.
func (p Preset) IsSet() bool { return len(p.VIPs) > 0 }

// Addrs returns the addresses of the VIPs.
func (p Preset) Addrs() (all []netip.Addr) {
	for _, v := range p.VIPs {
		all = append(all, v.Addr)
	}
	return all
}

// Validate returns an error if a value must not go into a configuration file. It never quotes the URL, which may have a password.
func (p Preset) Validate() error {
	if len(p.VIPs) > maxVIPs {
		return fmt.Errorf("--vip accepts at most %d addresses: add the others to solovip.conf afterwards", maxVIPs)
	}
	addrs := p.Addrs()
	for i, addr := range addrs {
		isOrdinary := addr.IsGlobalUnicast() && addr.Zone() == "" && !addr.Is4In6()
		if !isOrdinary {
			return fmt.Errorf("--vip %.60q cannot be a VIP: choose a free address in the nodes' network", addr)
		}
		if slices.Contains(addrs[:i], addr) {
			return fmt.Errorf("--vip %v is given twice: list each address only once", addr)
		}
	}
	if p.Check == "" {
		return nil
	}
	return validateCheck(p.Check)
}

func validateCheck(text string) error {
	const later = "add such a check to solovip.conf afterwards, as described in docs/tasks/health.md"
	if len(text) > maxURL {
		return fmt.Errorf("--check is too long: the limit is %d bytes", maxURL)
	}
	if strings.Contains(text, "@") {
		return errors.New("--check does not accept a URL with a user name or password: " + later)
	}
	if strings.Trim(text, urlLetters) != "" {
		return errors.New("--check accepts one URL without spaces, options or special characters: " +
			"encode special characters as %XX, or " + later)
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme == "" || !isLoopback(u.Hostname()) {
		return errors.New("--check needs a complete URL such as http://127.0.0.1/, with the host 127.0.0.1 or [::1], " +
			"because each node checks its own service")
	}
	return nil
}

func isLoopback(host string) bool {
	addr, _ := netip.ParseAddr(host) // the zero address is no loopback
	return strings.EqualFold(host, "localhost") || (addr.IsLoopback() && addr.Zone() == "")
}

// PickRouterID returns a VRRP router ID that is not in used, or 0 if all are taken. The search begins at the last byte of the first VIP, so
// that two clusters in one network usually get different IDs even if one is switched off and cannot be detected.
func (p Preset) PickRouterID(used []uint8) uint8 {
	const ids = 256
	bytes := p.VIPs[0].Addr.As16()
	id := bytes[len(bytes)-1]
	for range ids {
		if id != 0 && !slices.Contains(used, id) {
			return id
		}
		id++
	}
	return 0
}
