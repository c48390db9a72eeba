// Package power switches hosts off: a peer by its fence agents, and this host by its watchdog.
package power
