// Package processes counts the processes on this host that match a pattern, like keepalived's vrrp_track_process.
//
// It reads /proc for each count. The kernel can report new and ended processes, but only in the initial network
// namespace, so not in a container.
//
//	n, err := processes.Pattern{Command: "nginx"}.Count()
//
// Ending tells a process that was killed and cannot end from one that lives.
//
// Start reading at [Pattern].
package processes
