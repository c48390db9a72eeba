// Package urgent marks the packets on which a permission depends, so that they can pass the queue of a full link.
//
// They get two marks. The socket priority counts in this host's own queues, and all of them have it. The DSCP counts in switches, too.
// Only packets to a host on the same link have it, because a border router may drop network control that comes from outside.
//
// Nothing here needs a capability. If the kernel refuses a mark, packets go without it: they only lose their precedence. The package
// sets up no queues.
//
// The package also keeps TCP packets small enough to pass a path with a wrong MTU: see [LimitSegments].
//
// Start reading at [Mark]. [Sender] is for a UDP socket with many destinations.
//
//	conn, err := listener.Accept()
//	...
//	urgent.MarkConn(conn, urgent.Of(conn))
package urgent
