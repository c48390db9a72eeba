package arbiter

import "errors"

// ErrLate means that an action, such as adding an address, was reached only after the deadline of its permission. The process was
// delayed or frozen, so the error does not indicate a fault of the host.
var ErrLate = errors.New("solovip missed the deadline of this node's permission to hold the VIP")
