// Package routing keeps everything on this host that comes besides virtual addresses: the routes and rules of a
// claim while it is held, and the host's static addresses, routes and rules while the program runs.
//
// The holder of a claim calls Hold, and Drop when it releases the claim. In between, Watch restores what others
// remove. What the host has by its own configuration is never changed or removed. A route that the kernel refuses
// is logged and tried again when something changes on the host; it never keeps an address from being held.
//
// Routes and rules have no lifetime in the kernel. EndAt sees to it that a stopped process goes on in time to remove them.
//
// Start at Keeper.
package routing
