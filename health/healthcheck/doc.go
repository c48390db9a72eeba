// Package healthcheck schedules health checks, which test a service by a URL or a command, and turns their results into states. Package
// checks/probe runs them.
//
// A claim is a resource group: VIPs and services that move together.
//
// Each node checks its own copy of the service, and a failure lowers the node in the ranking. With try_vip, each node also sends the
// check to the VIP, as a client would. The "holder" is the node that has the VIP, and the others are backups. No permission to hold
// waits for a check, so a mistake here cannot cause a split brain.
//
// The states of a [Monitor]. It takes Fall results in a row, a number from the configuration, to get from Passing to Down or back.
//
//	           passes              fails
//	Pending ----------> Passing <--------> Doubted
//	   |                   ^      passes      |
//	   | Fall failures     | Fall passes      | Fall failures
//	   |                   |       fails      v
//	   |               Recovering <--------> Down
//	   |                           passes     ^
//	   +--------------------------------------+
//
// The states Doubted and Recovering keep a fault that all nodes share from moving the VIP, although the nodes do not check at the same
// instant. By the time that the holder is Down, a backup with the same fault is at least Doubted, and so is not handed the VIP. By the time
// that this backup is Passing again, the holder is at least Recovering, and so does not hand over.
package healthcheck
