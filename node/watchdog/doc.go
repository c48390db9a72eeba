// Package watchdog decides which timeout the hardware watchdog gets, and when it may be petted. The watchdog resets the host unless it is
// "petted" before its timeout runs out, so it resets a host that hangs. A claim is a group of VIPs and services that move together, and its
// holder is the node that has it.
//
// A holder's services must have stopped before the next holder starts its own. If the holder hangs, a packet filter in its kernel (the
// gate) silences its VIPs when its permission expires, but only a reset stops its services. So that reset has to come in time, yet not
// while a working node may still be stopping its services by itself. docs/reference/fencing.md has the operator's side.
//
// These times are involved:
//
//   - P is the time between two renewals of the holder's permission.
//   - R is how long a renewal permits the holder to serve.
//   - X is by how much the holder may overrun the end of its permission.
//   - G is the longest time that the services take to stop.
//   - L is how long the other nodes wait after the last renewal before they take over. It is at least R + X.
//
// After a last renewal that was sent at s, the next holder starts its services no sooner than s + L + G. So this host may run until
// s + R + X + G, and must not be petted if the reset would then come later. A healthy holder has to be able to pet until its next
// renewal, at s + P. That limits the device's timeout T:
//
//	T <= R + X + G - P
//
// A [Machine] pets an open device regularly. It "starves" the device, by not petting it, while a pet would put the reset too late. A
// renewal or a verified stop of the services ends that. Otherwise the device resets the host.
package watchdog
