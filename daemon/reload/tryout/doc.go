// Package tryout predicts what a reload would do to this node and its clients. It checks that the interfaces, units and programs of the
// next configuration exist on the host, and runs each new health check once. It must change nothing, so it never runs a vrrp_script: many
// of those restart a service.
//
// It reports three kinds of result. A "flaw" is something that would not work on this host, and a "loss" is something that clients would
// lose. An "effect" is any consequence, including the harmless ones. Only new faults count, so a fault that already exists never blocks a
// reload. The texts are sent to other nodes, so they never quote a command's arguments or output, which may contain secrets.
//
// A claim is a resource group: VIPs and services that move together. Start reading at [Change.Try].
package tryout
