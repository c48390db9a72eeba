// Package preflight finds what a configuration needs and this host lacks, for `solovip config check`. It changes nothing.
//
// The checks cover the programs, users and groups of scripts; the key that encrypts the traffic between the members (the mesh key);
// certificates that are missing, expired or signed by a different CA; the watchdog; interfaces, and the source addresses of adverts and
// BFD; the namespace of net_namespace_ipvs; the directories of tracked files; the kernel's version; and control groups for guarded
// services.
//
// As root, the package also checks for CAP_NET_ADMIN and CAP_NET_RAW, and tests whether the kernel accepts solovip's nftables rules: those
// that block a VIP when the node may no longer hold it (the gate), and those for no_accept and use_vmac.
//
// Each result is a [config.Finding], which is an error or a warning with its remedy. Start reading at [Check].
package preflight
