// Package routing keeps everything on this host that comes besides virtual addresses: the routes and rules of a
// claim while it is held, and the host's static addresses, routes and rules while the program runs.
//
// The holder of a claim calls Hold, and Drop when it releases the claim. In between, Watch restores what others
// remove. What the host has by its own configuration is never changed or removed. A route that the kernel refuses
// is logged and tried again when something changes on the host; it never keeps an address from being held.
//
// Routes and rules have no lifetime in the kernel. EndAt sees to it that a stopped process goes on in time to remove them.
//
// Details that operators seldom meet:
//
//   - An IPv6 route that has lost its src while that address was away is restored.
//   - If the gateway's subnet or the name after dev moves to another interface, the entry follows, and is removed from the
//     former one. A route with several next hops is not removed there.
//   - Rules may share a preference. They then count in the order in which they were added.
//   - A static address that was found behind one of the host's own is no source of unicast adverts, unless unicast_src_ip names
//     it. If it comes back first after a restart of the network, it is put behind the host's own. Any other static address that
//     was there first counts as the host's.
//
// Start at Keeper.
package routing
