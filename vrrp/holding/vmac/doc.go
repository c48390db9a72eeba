// Package vmac keeps the interfaces that virtual routers have for themselves, each with its virtual MAC (RFC 9568
// section 7.3), as configured by use_vmac.
//
// They exist while the program runs, whether the claim is held or not. Without an address such an interface answers
// nobody, and it sends nothing that would make a switch look for the virtual MAC here. The settings of the base
// interface that have to be changed for that are restored at the end. An interface that somebody removes or renames,
// or that disappears with its base, is created again. Its MAC, its ARP settings and those of its base are restored. It follows
// the MTU and the link-local addresses of its base.
//
// With IPVLAN, as configured by use_ipvlan, the interface shares the hardware address of its base, and no other
// setting has to be changed.
//
// Details that operators seldom meet:
//
//   - Lowered ARP settings of the base, and a removed table solovip_vmac, are restored within 2 s. The old settings come back
//     at the end, also if the base was renamed.
//   - A strict rp_filter would drop what clients send, so it is loose on the new interface. That interface ignores router
//     advertisements.
//   - A reload that changes the MAC creates the interface anew.
//   - While the interface for adverts is down or lacks its link-local address, the instance is in FAULT.
//   - Of instances with one VRID the later ones get vrrp6.VRID (IPv6), vrrp1.VRID and so on. A reload or an upgrade renames
//     none; after a restart the names follow the file again.
//   - For an owner's IPv6 link-local address only the base answers.
//
// Start at Keeper.
package vmac
