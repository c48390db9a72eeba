package gate

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// With br_netfilter the hooks of IP also see the frames that this host only bridges, as a hypervisor does for its guests. A gate that
// is shut would cut the guests off from the next holder. Two rules let such frames pass. What this host sends or routes with a VIP as
// its source is dropped as before, so it answers nothing.

// OpenSparingBridges is Open with those rules. It leaves them out without br_netfilter, and on a kernel that cannot tell such frames.
func OpenSparingBridges(table string, log *slog.Logger) (*Gate, error) {
	return Resume(table, log, nil)
}

// layoutSparingBridges returns the layout with those rules, or nil if this host does not need them or cannot use them.
func layoutSparingBridges(table string) *layout {
	if _, err := os.Stat("/proc/sys/net/bridge"); err != nil || !routedHaveInput() {
		return nil
	}
	l := newLayout(table)
	l.spareBridges()
	return l
}

// routedHaveInput reports whether postrouting knows the interface on which a routed packet came in. It does since Linux 5.5.
func routedHaveInput() bool {
	var name unix.Utsname
	var major, minor int
	if unix.Uname(&name) != nil {
		return false
	}
	_, err := fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &major, &minor)
	return err == nil && cmp.Or(cmp.Compare(major, 5), cmp.Compare(minor, 5)) >= 0
}

// The meta keys for the kind of an interface, and the place of the type in an Ethernet header.
const (
	metaInputKind, metaOutputKind expr.MetaKey = 26, 27
	etherType, etherTypeBytes                  = 12, 2
)

func (l *layout) spareBridges() {
	isBridge := func(key expr.MetaKey) []expr.Any {
		kind := make([]byte, nameBytes)
		copy(kind, "bridge")
		return []expr.Any{&expr.Meta{Key: key, Register: 1}, equals(kind...)}
	}
	accept := &expr.Verdict{Kind: expr.VerdictAccept}
	first := map[*nftables.ChainHook][]expr.Any{
		// Nothing says here where the frame will go. So it passes once the address has left this kernel.
		nftables.ChainHookPrerouting: append(isBridge(metaInputKind),
			&expr.Fib{Register: 1, FlagDADDR: true, ResultADDRTYPE: true},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: binaryutil.NativeEndian.PutUint32(unix.RTN_LOCAL)}, accept),
		// A routed packet has an input interface, and one of this host has no Ethernet header yet.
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
