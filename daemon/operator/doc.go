// Package operator connects the control socket to the node. It turns each command of an operator, such as `solovip handover`, into an event
// for the daemon's loop, waits for the node's answer, and returns that to the caller. Start reading at [Commands.Server].
//
// A claim is a resource group: VIPs and services that move together.
package operator
