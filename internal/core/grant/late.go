package grant

import "errors"

// ErrLate means that an effect came too late for the permission that it was meant for. The process was held up, and nothing on its host
// has failed.
var ErrLate = errors.New("too late for the deadline")
