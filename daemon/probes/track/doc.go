// Package track runs the checks whose results the node needs, in the background, and posts those results to the daemon's loop. There are
// two kinds:
//
//   - Trackers follow the scripts, files, processes, BFD sessions and static items that instances track, as in keepalived. Start reading at
//     [Trackers.Configure].
//   - A health check runs once each time that the node asks for it. Start reading at [Trackers.RunCheck].
//
// The package does not decide what a result means for a priority or for a VIP.
//
// A claim is a resource group: VIPs and services that move together.
package track
