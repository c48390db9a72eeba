// Package provision sets up the hosts of a cluster and maintains their keys, certificates and cluster blocks. It
// implements the commands init, invite, enrolment, join, leave and renew.
//
// It writes the files in a [Dir], runs systemctl, and queries the local daemons. It parses no flags, reads no terminal
// and chooses no exit code. The protocol between the hosts is in package enrol. Start reading at [Host.Init].
package provision
