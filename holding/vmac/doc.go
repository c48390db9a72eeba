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
// Start at Keeper.
package vmac
