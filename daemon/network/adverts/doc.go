// Package adverts owns the daemon's VRRP sockets, one for each running instance. It sends the adverts that the node asks for, and posts the
// adverts that arrive to the daemon's loop as events. It also tells the mesh which of the host's networks the mesh may use.
//
// A claim is a resource group: VIPs and services that move together.
//
// Package vrrp/speaker does the socket work itself, and the node decides when to send. Start reading at [Sockets].
package adverts
