// Package rpfilter lets clients reach addresses on a virtual MAC through a firewall that checks the reverse path strictly.
//
// Such a rule, as firewalld has for IPv6, drops a packet unless the answer would leave by the interface on which it came. Packets for
// the virtual MAC come by the macvlan, and the host's routes lead by the interface below. So the package computes routes and rules by
// which answers from the virtual addresses leave by the macvlan. The firewall stays as it is, and goes on dropping forged sources.
//
// It changes nothing itself. It sees neither the rules of iptables-legacy nor those in chains without a hook.
//
// Start at Finder.
package rpfilter
