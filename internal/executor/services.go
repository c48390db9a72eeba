package executor

import (
	"errors"

	"github.com/solovip/solovip/node"
)

// Services drives the guarded services of all claims. No method may block. Each result comes later, as an event for the loop.
type Services interface {
	Start(a node.StartGuards)
	Stop(a node.StopGuards)
	Hurry(a node.HurryGuards)
	Rejoin(a node.Rejoin)
}

// ErrTooLate is the result of a start that would have begun after the end of the permission.
var ErrTooLate = errors.New("this node's permission expired before the service could be started")

var errNoAddresses = errors.New("the service was not started, because the VIPs are not on this host")

// start starts services in their place among the resources. Those that run only on the holder need the permission, and all resources
// unless they come before the address. A stop is never held back.
func (x *Executor) start(a node.StartGuards) {
	var err error
	switch {
	case a.Always:
	case Late(a.Until, x.Clock.Now()):
		err = ErrTooLate
	case !a.Before && !x.Claims.Claim(a.Claim).Held:
		err = errNoAddresses
	default:
		x.Journal.Settle(a.Claim)
	}
	if err != nil {
		x.Post(node.GuardsDone{Claim: a.Claim, On: true, Err: err})
		return
	}
	x.Services.Start(a)
}
