package preset

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

const (
	maxVIPs = 20 // keepalived's adverts carry no more
	maxURL  = 1000
	// urlLetters lacks all that means something in a configuration file, such as blanks, quotes, braces, # ! $ and @.
	urlLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._:/?&=%+,[]"
)

// Preset is the first resource group of a cluster. Without VIPs there is none.
type Preset struct {
	VIPs     []VIP  `json:"vips"`
	RouterID uint8  `json:"router_id"`       // 0: not picked yet
	Check    string `json:"check,omitempty"` // a health URL; empty: none
}

// Offer is what a host gets when it joins.
type Offer struct {
	Preset

	Peer string `json:"peer,omitempty"` // a node that runs already; empty: none does
	// Change says how the configuration of that node differs from the preset.
	Change Change `json:"change,omitempty"`
	// VIPCheck says whether that node has try_vip, so that the files of both nodes agree.
	VIPCheck VIPCheck `json:"vip_check,omitempty"`
}

// VIPCheck says whether the health line of a preset has try_vip.
type VIPCheck string

// The values of VIPCheck.
const (
	UndecidedVIPCheck VIPCheck = "" // no node runs yet, or the inviting host is of an earlier release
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
	Bits int        `json:"bits,omitempty"` // 0: that of the interface's network
}

// ParseVIP reads ADDRESS or ADDRESS/LENGTH.
func ParseVIP(text string) (VIP, error) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return VIP{Addr: addr}, nil
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil || prefix.Bits() == 0 {
		return VIP{}, fmt.Errorf("--vip %.60q is not an address: write one such as 10.0.0.100 or 2001:db8::100", text)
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
		return fmt.Errorf("--vip takes at most %d addresses: write the others into solovip.conf afterwards", maxVIPs)
	}
	addrs := p.Addrs()
	for i, addr := range addrs {
		isOrdinary := addr.IsGlobalUnicast() && addr.Zone() == "" && !addr.Is4In6()
		if !isOrdinary {
			return fmt.Errorf("--vip %.60q cannot be a VIP: choose a free address in the nodes' network", addr)
		}
		if slices.Contains(addrs[:i], addr) {
			return fmt.Errorf("--vip %v is given twice: name each address once", addr)
		}
	}
	if p.Check == "" {
		return nil
	}
	return validateCheck(p.Check)
}

func validateCheck(text string) error {
	const later = "write such a check into solovip.conf afterwards, as docs/tasks/health.md says"
	if len(text) > maxURL {
		return fmt.Errorf("--check is too long: write at most %d bytes", maxURL)
	}
	if strings.Contains(text, "@") {
		return errors.New("--check takes no user or password: " + later)
	}
	if strings.Trim(text, urlLetters) != "" {
		return errors.New("--check takes one URL without spaces, options or special characters: encode them as %XX, or " + later)
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme == "" || !isLoopback(u.Hostname()) {
		return errors.New("--check takes a URL with 127.0.0.1 or [::1], since each node checks its own service: for example, " +
			"http://127.0.0.1/")
	}
	return nil
}

func isLoopback(host string) bool {
	addr, _ := netip.ParseAddr(host) // the zero address is no loopback
	return strings.EqualFold(host, "localhost") || (addr.IsLoopback() && addr.Zone() == "")
}

// PickRouterID returns a router ID that is not in use; 0: all are. It begins at the last byte of the first VIP, so that the clusters
// of one network differ even while they are switched off.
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
