package routing

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/vrrp/holding"
)

// When the kernel looks for a rule, a selector that the request leaves out matches any value. So it refuses a broad rule as a
// duplicate of a narrower one with the same preference, and removes the narrower one in its place. The netlink package has no way
// around that. This file has, at the cost of listing all rules.

// addRule adds a rule. It returns errThere if exactly this rule exists.
func (k *Keeper) addRule(r holding.Rule) error {
	err := k.kernel.addRule(r)
	if !errors.Is(err, errThere) || !k.hasNarrower(r, nil) {
		return err
	}
	want := rawOf(r)
	there, err := want.siblings()
	if err != nil || slices.ContainsFunc(there, want.equal) {
		return cmp.Or(err, errThere)
	}
	if len(there) == 0 { // kernels before 4.17 list no protocol
		return errThere
	}
	return explain(want.send(unix.RTM_NEWRULE, 0))
}

// removeRule removes exactly this rule. A missing one is no error. leaving are rules that no claim has, and that may still be there.
func (k *Keeper) removeRule(r holding.Rule, leaving []holding.Rule) error {
	if !k.hasNarrower(r, leaving) {
		return k.kernel.removeRule(r)
	}
	unwanted := rawOf(r)
	there, err := unwanted.siblings()
	if len(there) == 0 { // as in addRule
		return k.kernel.removeRule(r)
	}
	if err != nil || !slices.ContainsFunc(there, unwanted.equal) {
		return err
	}
	// Only the first rule cannot be mistaken. So append copies of those that stay, and remove the originals from the front.
	for _, stays := range slices.DeleteFunc(slices.Clone(there), unwanted.equal) {
		err = errors.Join(err, stays.send(unix.RTM_NEWRULE, 0))
	}
	for _, original := range there {
		err = errors.Join(err, gone(original.send(unix.RTM_DELRULE, 0)))
	}
	return err
}

// hasNarrower reports whether the kernel may mistake r for a rule of some claim, or for one of more.
func (k *Keeper) hasNarrower(r holding.Rule, more []holding.Rule) bool {
	// The kernel or the netlink package may drop or change these settings. Such a rule would not be found in the list.
	if r.Realm != 0 || r.Type == "" && r.Table == 0 || r.SuppressLength+r.SuppressGroup != 0 && (r.Table == 0 || r.Table > math.MaxUint8) {
		return false
	}
	narrower := func(o holding.Rule) bool {
		return o.Priority == r.Priority && o.Table == r.Table && o.IPv6 == r.IPv6 && o != r &&
			(r.From.Bits() <= 0 || r.From.Masked() == o.From.Masked()) && (r.To.Bits() <= 0 || r.To.Masked() == o.To.Masked()) &&
			(r.Mark == 0 || r.Mark == o.Mark) && (r.In == "" || r.In == o.In) && (r.Out == "" || r.Out == o.Out)
	}
	for _, h := range k.on {
		if slices.ContainsFunc(h.Rules, narrower) {
			return true
		}
	}
	return slices.ContainsFunc(more, narrower)
}

// rawRule is a rule as the kernel lists it.
type rawRule struct {
	head       unix.RtMsg     // without the table, which is an attribute, too
	attributes map[int][]byte // nil as a value: the rule does not have it
}

// rawOf converts a rule. The result has a key for each attribute that a holding.Rule can have.
func rawOf(r holding.Rule) rawRule {
	out := rawRule{attributes: map[int][]byte{}, head: unix.RtMsg{
		Family: unix.AF_INET, Src_len: uint8(max(r.From.Bits(), 0)), Dst_len: uint8(max(r.To.Bits(), 0)), Tos: uint8(r.TOS), Type: actions[r.Type],
	}}
	if r.IPv6 {
		out.head.Family = unix.AF_INET6
	}
	if r.Not {
		out.head.Flags = unix.FIB_RULE_INVERT
	}
	set := func(kind int, given bool, value ...[]byte) {
		if out.attributes[kind] = nil; given {
			out.attributes[kind] = slices.Concat(value...)
		}
	}
	set(unix.FRA_SRC, r.From.Bits() > 0, r.From.Masked().Addr().AsSlice())
	set(unix.FRA_DST, r.To.Bits() > 0, r.To.Masked().Addr().AsSlice())
	set(unix.FRA_IIFNAME, r.In != "", nl.ZeroTerminated(r.In))
	set(unix.FRA_OIFNAME, r.Out != "", nl.ZeroTerminated(r.Out))
	set(unix.FRA_FWMARK, r.Mark != 0, nl.Uint32Attr(r.Mark))
	set(unix.FRA_FWMASK, r.Mark != 0 || r.Mask != 0, nl.Uint32Attr(cmp.Or(r.Mask, math.MaxUint32)))
	set(unix.FRA_IP_PROTO, r.IPProto != 0, []byte{byte(r.IPProto)})
	set(unix.FRA_SPORT_RANGE, r.Sport.Given, nl.Uint16Attr(uint16(r.Sport.First)), nl.Uint16Attr(uint16(r.Sport.Last)))
	set(unix.FRA_DPORT_RANGE, r.Dport.Given, nl.Uint16Attr(uint16(r.Dport.First)), nl.Uint16Attr(uint16(r.Dport.Last)))
	set(unix.FRA_UID_RANGE, r.UIDs.Given, nl.Uint32Attr(r.UIDs.First), nl.Uint32Attr(r.UIDs.Last))
	set(unix.FRA_PRIORITY, true, number(r.Priority))
	set(unix.FRA_TABLE, true, number(r.Table))
	set(unix.FRA_L3MDEV, r.L3MDev, []byte{1})
	set(unix.FRA_GOTO, r.Type == "goto", number(r.Goto))
	set(unix.FRA_PROTOCOL, true, []byte{byte(r.Protocol)})
	set(unix.FRA_FLOW, r.Realm != 0, number(r.Realm))
	set(unix.FRA_SUPPRESS_PREFIXLEN, true, number(r.SuppressLength-1))
	set(unix.FRA_SUPPRESS_IFGROUP, r.SuppressGroup != 0, number(r.SuppressGroup-1))
	return out
}

// equal reports whether a listed rule is r.
func (r rawRule) equal(listed rawRule) bool {
	return r.head == listed.head && r.agrees(listed, slices.Collect(maps.Keys(r.attributes))...)
}

// agrees reports whether both have the same values for these attributes.
func (r rawRule) agrees(o rawRule, kinds ...int) bool {
	return !slices.ContainsFunc(kinds, func(kind int) bool { return !bytes.Equal(r.attributes[kind], o.attributes[kind]) })
}

// siblings lists the rules with the family, preference and protocol of r, in the kernel's order.
func (r rawRule) siblings() (all []rawRule, err error) {
	request := nl.NewNetlinkRequest(unix.RTM_GETRULE, unix.NLM_F_DUMP)
	request.AddData(&nl.RtMsg{RtMsg: unix.RtMsg{Family: r.head.Family}})
	messages, err := request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWRULE)
	for _, data := range messages {
		o := rawRule{nl.DeserializeRtMsg(data).RtMsg, map[int][]byte{unix.FRA_PRIORITY: nl.Uint32Attr(0)}} // 0 is not listed
		o.head.Table, o.head.Flags = 0, o.head.Flags&unix.FIB_RULE_INVERT
		attributes, _ := nl.ParseRouteAttr(data[unix.SizeofRtMsg:]) // without any it is no sibling
		for _, a := range attributes {
			o.attributes[int(a.Attr.Type)] = a.Value
		}
		if r.agrees(o, unix.FRA_PRIORITY, unix.FRA_PROTOCOL) {
			all = append(all, o)
		}
	}
	return all, err
}

// send removes the first rule that matches, or adds the rule: without NLM_F_EXCL even if it exists.
func (r rawRule) send(kind, flags int) error {
	request := nl.NewNetlinkRequest(kind, flags|unix.NLM_F_ACK)
	request.AddData(&nl.RtMsg{RtMsg: r.head})
	for attribute, value := range r.attributes {
		if value != nil {
			request.AddData(nl.NewRtAttr(attribute, value))
		}
	}
	_, err := request.Execute(unix.NETLINK_ROUTE, 0)
	return err
}
