package rawip

// InterfaceIndex returns the index of the interface that the Conn is bound to; 0: it is bound to none.
//
// Deprecated: To learn whether the interface was replaced, use [Sender.Stands].
func (c *Conn) InterfaceIndex() int { return c.index }
