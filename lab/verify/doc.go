// Package verify judges a run of the lab by what was recorded from outside: who answered ARP for the VIP, whose kernel
// had the address, whose service answered.
//
// It does not know the system under test, and believes nothing that a daemon says: told.go holds that against the rest. It is pure: a Recorder turns
// single observations into a History, and Measure and Judge turn a History into figures and a verdict. The History may
// also come from a file.
//
// Observations are points in time. A Span reaches from the first to the last observation of an unbroken row, so it
// covers only what was seen. Two nodes held at the same time if their spans overlap: then each of them was seen before
// and after, or at, an instant at which the other one was seen. So a handover between two observations is never
// mistaken for two holders.
//
//	asked     |   |   |   |   |   |   |   |
//	n1        *   *   *   .   .   .   .   .     span n1 [0, 2]
//	n2        .   .   .   .   .   *   *   *     span n2 [5, 7], gap [3, 5]
//
// A run is inconclusive if a source was blind for 300 ms. So is one that fails only by a time limit, if the lab was delayed by
// 50 ms, or some process waited for a processor during a quarter of the run (/proc/pressure/cpu).
//
// Start at History, then Measure.
package verify
