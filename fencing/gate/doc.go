// Package gate silences a VIP in the kernel when the permission to hold it ends, whether or not the daemon
// still runs. Even if the daemon is frozen, killed or starved of CPU, the VIP falls silent at its deadline.
//
// A Gate consists of two nftables tables of the same name, for the families inet and arp. The sets "vips"
// contain the guarded VIPs. The sets "armed" contain the VIPs that may speak, each with a timeout. A guarded
// VIP that is not armed can neither receive packets (inet prerouting) nor send them (inet output; postrouting
// for packets that are translated to the VIP), and ARP and neighbour discovery do not answer for it. The
// kernel checks the timeouts at every lookup, so no process has to run for the gate to close.
//
//	  Arm(until)                      renewals                         until
//	----|-----------------|-----------------|------------------------|--|-------> boot clock
//	    VIP may speak ........................................ closes ^  ^ deadline
//	                                                           at most slack
//	                                                           and two ticks earlier
//
// Many VIPs whose permissions are renewed together share one deadline: they are in the sets "shared", and the element of the
// unspecified address in "armed" stands for all of them. See Gate.Prolong.
//
// VIPs can also be hushed: unless such a VIP is armed, this host does not answer ARP or neighbour discovery
// for it. A standby hushes all VIPs that it might hold, in case an operator, a script or another program adds
// one of them to this host.
//
// Routed is a separate table for no_accept: VIPs that accept no connections even while this node holds them.
//
// Call Hush at startup, Guard before the VIP is added to an interface, Arm with each renewal of the
// permission, Shut to silence the VIP at once, and Unguard after the VIP was verified to be removed. Open
// takes over the tables of a daemon that died: its VIPs stay guarded, and all of them are shut. Resume takes
// them over in a live upgrade, and keeps the adopted VIPs open. Watch runs in parallel and restores what
// others change or remove.
//
// Limits: The package decides nothing; deadlines come from the arbiter. The gate does not filter packet
// sockets, so it does not affect our own gratuitous ARP, nor packets that a flowtable, XDP or tc forwards. It
// supports ARP on Ethernet only. The kernel's timeouts stop while the machine is suspended, but the boot
// clock does not: after a resume the daemon must call Restore before anything else.
//
// The shared deadline is used when a lease renews 16 addresses or more. Addresses of claims with guarded services keep a
// deadline each. So do all addresses in mode quorum and while the witness is silent: 500 of them take 3 to 5 ms.
//
// IPVS picks packets up in input or output, after prerouting, so it never sees what the gate drops. Answers that it translates
// leave by postrouting. Tunnels and direct routing only carry packets that came in.
//
// Start reading at Gate.Arm. The rules are in rules_linux.go, and those that only save time in shortcuts_linux.go.
package gate
