// Package neighbour talks to the other hosts on the local links, using ARP and IPv6 neighbour discovery. The code calls such a host a
// "station", and identifies it by its MAC address.
//
// A claim is a resource group: VIPs and services that move together.
//
// [Announcer] announces the VIPs that this node holds. [Prober] asks whether another station has a VIP, listens for address conflicts, and
// pings the reference address of the fencing block. Both only report to the node, which draws the conclusions.
package neighbour
