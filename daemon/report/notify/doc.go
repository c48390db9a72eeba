// Package notify announces the states of instances and sync groups to other programs, in the same ways as keepalived: through notify
// scripts, FIFOs, mail, D-Bus and the log. It also runs startup_script and shutdown_script.
//
// A claim is a resource group: VIPs and services that move together.
//
// A "lane" is the work queue in which the scripts of one instance or sync group run, one after the other.
//
// The node decides when a state has changed. Start reading at [Notifier.Notify].
package notify
