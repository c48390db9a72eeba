// Package keepalived has what the program needs to stand in for keepalived under that name: its command line, the names of its pid files,
// the fork, its log and its version. The daemon itself is that of `solovip node`. [Host] keeps the real keepalived from starting on a
// member of a cluster.
//
// Start reading at [Flags].
package keepalived
