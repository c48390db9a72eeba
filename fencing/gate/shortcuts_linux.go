package gate

import (
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// Every packet of the host passes the gate's chains, and pays for each rule and each lookup on its way. The rules here end that way
// early. None changes a verdict: the rules that they skip would give the same one.

// chainShared judges the packets of IPv4 VIPs that share a deadline.
const chainShared = "shared_deadline"

// shortcuts returns the rules that go before those of drop, for IPv4. A VIP that may speak takes two lookups instead of up to five.
// The shared deadline comes first, because it counts whatever else is armed.
func shortcuts(v4 pair, address *expr.Payload) [][]expr.Any {
	rule := func(lookup *expr.Lookup, verdict expr.Verdict) []expr.Any {
		return append(isFamily(unix.NFPROTO_IPV4), address, lookup, &verdict)
	}
	return [][]expr.Any{
		rule(isIn(v4.shared), expr.Verdict{Kind: expr.VerdictGoto, Chain: chainShared}),
		rule(isIn(v4.armed), expr.Verdict{Kind: expr.VerdictAccept}),
		rule(notIn(v4.vips), expr.Verdict{Kind: expr.VerdictAccept}),
	}
}

// sharedDeadline returns the chain chainShared. What it does not drop is accepted, by the policy of the chain that it came from.
func sharedDeadline(v4 pair) chain {
	rule := slices.Concat(isFamily(unix.NFPROTO_IPV4), dropAfterSharedDeadline(v4, *network(ip4Dest, ip4Bytes)))
	return chain{&nftables.Chain{Table: v4.shared.Table, Name: chainShared}, [][]expr.Any{rule}}
}

// onlyICMPv6 returns the rule that accepts all other packets. Only rules for neighbour discovery may follow it.
func onlyICMPv6() [][]expr.Any {
	return [][]expr.Any{{
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: []byte{unix.IPPROTO_ICMPV6}},
		&expr.Verdict{Kind: expr.VerdictAccept},
	}}
}
