package gate

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// This file keeps the gate from blocking traffic that this host only bridges, as a hypervisor does for its guests.
//
// With the module br_netfilter, the kernel passes bridged frames through the same hooks as this host's own IP packets. Suppose that the
// daemon on a hypervisor freezes, its gate shuts, and another node takes the VIP. The gate would then drop the guests' packets to and from
// the new holder. Two extra rules let such frames pass. Packets that this host itself sends or routes with a VIP as their source are still
// dropped, so this host does not answer for the VIP.

// layoutSparingBridges returns a layout with the rules for bridged frames, or nil if this host does not need them or cannot use them. The
// directory /proc/sys/net/bridge exists only while br_netfilter is loaded.
func layoutSparingBridges(table string) *layout {
	if _, err := os.Stat("/proc/sys/net/bridge"); err != nil || !routedHaveInput() {
		return nil
	}
	l := newLayout(table)
	l.spareBridges()
	return l
}

// routedHaveInput reports whether the hook postrouting knows the interface on which a routed packet came in, as it does since Linux 5.5.
// On an older kernel a routed packet could look like a bridged frame, and would get past the gate.
func routedHaveInput() bool {
	var name unix.Utsname
	var major, minor int
	if unix.Uname(&name) != nil {
		return false
	}
	_, err := fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &major, &minor)
	return err == nil && cmp.Or(cmp.Compare(major, 5), cmp.Compare(minor, 5)) >= 0
}

// The keys with which a rule loads the kind of the input or output interface, such as "bridge". And the offset and length of the field
// EtherType in an Ethernet header.
const (
	metaInputKind, metaOutputKind expr.MetaKey = 26, 27
	etherType, etherTypeBytes                  = 12, 2
)

// spareBridges puts a rule that accepts bridged frames at the start of the chains for prerouting and postrouting.
func (l *layout) spareBridges() {
	isBridge := func(key expr.MetaKey) []expr.Any {
		kind := make([]byte, nameBytes)
		copy(kind, "bridge")
		return []expr.Any{&expr.Meta{Key: key, Register: 1}, equals(kind...)}
	}
	accept := &expr.Verdict{Kind: expr.VerdictAccept}
	first := map[*nftables.ChainHook][]expr.Any{
		// In prerouting, it is not known yet whether a frame from a bridge is for this host or will be bridged on. So the frame is accepted
		// only if its destination is not a local address, which for a VIP means that the address has left this kernel.
		nftables.ChainHookPrerouting: append(isBridge(metaInputKind),
			&expr.Fib{Register: 1, FlagDADDR: true, ResultADDRTYPE: true},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: binaryutil.NativeEndian.PutUint32(unix.RTN_LOCAL)}, accept),
		// In postrouting, a bridged frame is one that has no input interface, but has an Ethernet header. A routed packet has an input
		// interface, and this host's own packets have no Ethernet header yet.
		nftables.ChainHookPostrouting: append(isBridge(metaOutputKind),
			&expr.Meta{Key: expr.MetaKeyIIF, Register: 1}, equals(0, 0, 0, 0),
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseLLHeader, Offset: etherType, Len: etherTypeBytes},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: make([]byte, etherTypeBytes)}, accept),
	}
	for i, ch := range l.chains {
		if rule := first[ch.chain.Hooknum]; rule != nil {
			l.chains[i].rules = slices.Concat([][]expr.Any{rule}, ch.rules)
		}
	}
}
