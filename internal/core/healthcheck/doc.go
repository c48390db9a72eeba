// Package healthcheck schedules health checks, which test a service by a URL or a command, and turns their results into states. Package
// checks/probe runs them.
//
// Each node checks its own copy of the service, and a failure lowers the node in the ranking. With try_vip, each node also sends the
// check to the VIP, as a client would. The "holder" is the node that has the VIP, and the others are backups. No permission to hold
// waits for a check, so a mistake here cannot cause a split brain.
//
// The states of a [Monitor]. A state changes for good only after Fall results in a row.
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
// The two states in between keep a fault that all nodes share from moving the VIP. When the holder is Down, a backup with the same fault
// is at least Doubted. When that backup is Passing again, the holder is at least Recovering.
package healthcheck
