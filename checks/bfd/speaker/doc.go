// Package speaker runs the BFD sessions of a host. It has their sockets and timers; package bfd decides.
//
// Packets are sent to UDP port 3784 (RFC 5881 section 4), or to 4784 over several hops (RFC 5883 section 5).
// Each session has its own source port. If this process was stopped for a while, it first reads the packets
// that waited in the kernel, and only then looks at the time that has passed. So a neighbour does not count as
// lost because of a pause on this side.
//
// Start reading at Speaker.
package speaker
