// Package dnat finds out whether this host may redirect the packets that arrive for a port. The host's own requests do not pass those
// rules, so they say nothing about clients then.
package dnat
