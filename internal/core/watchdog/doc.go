// Package watchdog decides which timeout the hardware watchdog gets, and when it may be petted. The watchdog resets a host that hangs. A
// claim is a group of VIPs and services that move together, and its holder is the node that has it.
//
// By docs/internals/safety.md a holder's guarded services have stopped before the next holder starts its own. The gate silences the
// addresses of a machine that hangs, but only a reset stops its services. So that reset has to come in time. docs/reference/fencing.md
// has the operator's side.
//
// The device resets the machine T after it was last petted. It must not do so while this node still works, and may be stopping its own
// services. R is how long a renewal permits, L how long the others wait, X how late the kernel may act, and G the longest time that
// the services take to stop:
//
//	sent       permission ends       stopped      others start theirs
//	 |----- R ------|------- G + X ------|             |
//	 |---------------- L ----------------|------ G ----|
//
// So after a renewal that was sent at s, the machine may run until s + R + G + X. The device must not be petted if the machine could run
// longer. The next renewal comes P later, and the device has to be petted until then:
//
//	T <= R + X + G - P
//
// The states of a [Machine]:
//
//	         the device opens           a pet would put the reset too late
//	closed <-----------------> petted <------------------------------------> starved ---> reset
//	          it fails                   a renewal, or the services stop
package watchdog
