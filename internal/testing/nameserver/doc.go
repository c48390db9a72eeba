// Package nameserver is a name server for tests, which gives every name the same IPv4 addresses, and can fall silent.
//
// Start reading at [Start].
package nameserver
