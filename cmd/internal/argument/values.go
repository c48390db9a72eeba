package argument

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
)

// Number reads a whole number that is not negative. Leading zeros do not make it octal: 051 is 51. The prefixes 0x, 0o and 0b work.
func Number(text string) (uint64, error) {
	base := 0
	if strings.Trim(text, "0123456789") == "" {
		base = 10
	}
	number, err := strconv.ParseUint(strings.TrimPrefix(text, "+"), base, 64)
	if errors.Is(err, strconv.ErrRange) {
		return 0, fmt.Errorf("%.60q is too large", text)
	}
	if err != nil {
		return 0, fmt.Errorf("%.60q is not a whole number: use only digits, such as 51", text)
	}
	return number, nil
}

// Address reads the IP address of one host. An IPv6 address may be in brackets, as in a URL.
func Address(text string) (netip.Addr, error) {
	bare := strings.TrimSpace(text)
	if strings.HasPrefix(bare, "[") && strings.HasSuffix(bare, "]") {
		bare = bare[1 : len(bare)-1]
	}
	if addr, err := netip.ParseAddr(bare); err == nil {
		return addr, nil
	}
	if prefix, err := netip.ParsePrefix(bare); err == nil {
		return netip.Addr{}, fmt.Errorf("%.60q includes a prefix length: specify only the address, %v", text, prefix.Addr())
	}
	if withPort, err := netip.ParseAddrPort(bare); err == nil {
		return netip.Addr{}, fmt.Errorf("%.60q includes a port: specify only the address, %v", text, withPort.Addr())
	}
	if strings.ContainsFunc(bare, unicode.IsLetter) && !strings.Contains(bare, ":") {
		return netip.Addr{}, fmt.Errorf("%.60q looks like a host name: use the host's IP address, which works without DNS", text)
	}
	return netip.Addr{}, fmt.Errorf("%.60q is not an IP address: use an address such as 10.0.0.12 or 2001:db8::12", text)
}

// CheckName returns an error if the name of a member or a cluster would be read as syntax in a configuration file.
func CheckName(name string) error {
	isSyntax := func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || strings.ContainsRune(`#!{}"\`, r)
	}
	if strings.ContainsFunc(name, isSyntax) {
		return fmt.Errorf("the name %.60q cannot be written into a configuration file: use only letters, digits, dots, - and _", name)
	}
	return nil
}

// Member reads NAME=ADDRESS.
func Member(text string) (name string, addr netip.Addr, err error) {
	name, at, found := strings.Cut(text, "=")
	if !found || name == "" || at == "" {
		return "", addr, fmt.Errorf("%.60q is not NAME=ADDRESS: specify a name and an address, such as lb02=10.0.0.12", text)
	}
	if err := CheckName(name); err != nil {
		return "", addr, err
	}
	addr, err = Address(at)
	if err != nil {
		return "", addr, fmt.Errorf("%.60q is not NAME=ADDRESS, because %w", text, err)
	}
	return name, addr, nil
}
