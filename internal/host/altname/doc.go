// Package altname finds the interfaces behind alternative names, as `ip link property add` and udev give them.
//
// The kernel reports changes under an interface's name alone, and nftables, routing rules and /proc/sys know no other. So an
// altname is translated once, when the configuration is read. The package does not follow changes. Start at List.
package altname
