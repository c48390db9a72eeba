// Package firewall lists the traffic that the hosts of a cluster have to let in, and writes it as commands for firewalld, ufw and
// nftables. It changes no firewall.
//
// Start reading at [ToBalancer], [ToWitness] and [Advice].
package firewall
