package rawip

// InterfaceIndex returns the index of the interface that the Conn is bound to; 0: it is bound to none.
//
// Deprecated: To learn whether the interface was replaced, use [Sender.Stands].
func (c *Conn) InterfaceIndex() int { return c.index }

// Buffered returns false.
//
// Deprecated: Next takes one packet at a time from the kernel.
func (l *Listener) Buffered() bool { return false }
