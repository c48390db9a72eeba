package vip

import (
	"slices"
	"testing"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

func FuzzParseLostSubnet(f *testing.F) {
	head := nl.RtMsg{RtMsg: unix.RtMsg{Family: unix.AF_INET, Dst_len: 24, Protocol: unix.RTPROT_KERNEL, Type: unix.RTN_UNICAST}}
	f.Add(slices.Concat(head.Serialize(), nl.NewRtAttr(unix.RTA_OIF, nl.Uint32Attr(2)).Serialize(), nl.NewRtAttr(unix.RTA_PREFSRC, []byte{10, 0, 0, 1}).Serialize()))
	f.Fuzz(func(t *testing.T, data []byte) {
		if on, ok := parseLostSubnet(unix.RTM_DELROUTE, data); ok && (!on.prefix.Addr().Is4() || on.prefix.Bits() != int(data[1])) {
			t.Errorf("%x is read as %v", data, on.prefix)
		}
	})
}
