// Package keepalived lets solovip replace keepalived when it is run under that name. It provides keepalived's command line, the names of
// its pid files, its fork into the background, its log destinations and its version text. The daemon that then runs is the same as for
// `solovip node`.
//
// The package also has [Host], which keeps the real keepalived from starting on a host that is a node of a solovip cluster.
//
// Start reading at [Flags].
package keepalived
