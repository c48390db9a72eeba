// Package power contains the daemon's two means of power fencing. [Agents] switches a peer off through its fence agents, which the code
// calls a "shot", and tests those agents regularly. [Watchdog] operates the hardware watchdog, which resets this host if the daemon stops
// petting it.
//
// The node decides when to use either of them.
package power
