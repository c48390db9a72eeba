// Package healthcheck schedules the checks of services by URL or command, and turns their results into states.
// Package checks/probe runs them.
//
// A node checks its own service, which gives a finding for the ranking. Each node may also try the VIP as a client would.
// No rule of docs/internals/safety.md rests on either: no permission waits for a check.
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
