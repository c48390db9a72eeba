// Package preflight finds what a configuration needs and this host lacks, for `solovip config check`. It changes nothing.
//
// It looks for the programs, users and groups of scripts; the mesh key, and certificates that are missing, expired or of
// another authority; the watchdog; interfaces, and the sources of adverts and BFD; the namespace of net_namespace_ipvs; the
// directories of tracked files; the kernel's release; and control groups for guards. As root it also checks CAP_NET_ADMIN and
// CAP_NET_RAW, and has the kernel try the tables of the gate, of no_accept and of use_vmac.
package preflight
