// Package loss finds out whether a member's network port loses packets. It needs no packets of its own, because every member already
// sends every other one five reports a second.
//
// A member numbers the packets for each peer, and the peer counts the gaps in those numbers. A path between two members cannot show which
// end is at fault. But with three members there are three paths, and a bad port spoils two of them:
//
//	n1 ---- 40 gaps ---- n2        Both paths of n1 are much worse than the path
//	  \                 /          between the others, so n1 doubts its own port.
//	 38 gaps       0 gaps          A switch that loses everybody's packets would
//	    \             /            spoil all three paths, and nobody would be named.
//	     '---- w1 ---'
//
// Each member judges only itself, and reports the result as a problem. A full link looks the same as a bad one, and a link is full because
// it has the VIP. So the [Verdict] only postpones a failback, and never moves a VIP away.
//
// The package does no I/O and reads no clock. Start reading at [Meter.Judge].
package loss
