// Package bus publishes the states of VRRP instances on the system's D-Bus, under keepalived's names: an object for
// each instance with its Name and State, and the signal VrrpStatusChange.
//
// Nothing here waits for the bus. If it is not running, the package keeps trying to connect, and then shows each
// instance in its present state.
//
// Start reading at [Bus].
package bus
