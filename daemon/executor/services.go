package executor

import (
	"errors"

	"github.com/solovip/solovip/node"
)

// Services starts and stops the guarded services of all claims. No method may block, so each result arrives later as an event for the
// daemon's loop. The actions in package node say what each method has to do.
type Services interface {
	Start(a node.StartGuards)
	Stop(a node.StopGuards)
	Hurry(a node.HurryGuards)
	Rejoin(a node.Rejoin)
}

// ErrTooLate is the result of a start that would have begun after the end of the permission.
var ErrTooLate = errors.New("this node's permission expired before the service could be started")

var errNoAddresses = errors.New("the service was not started, because the VIPs are not on this host")

// start passes a start on to Services, unless it is no longer safe. The node has decided on the start, but this process may have been
// frozen since, and another node may be running the services by now (S8). A stop needs no such check, and is always passed on.
func (x *Executor) start(a node.StartGuards) {
	var err error
	switch {
	case a.Always: // these services run on every node, and need no permission
	case Late(a.Until, x.Clock.Now()):
		err = ErrTooLate
	case !a.Before && !x.Claims.Claim(a.Claim).Held: // only services with before_address may start without the VIPs
		err = errNoAddresses
	default:
		x.Journal.Settle(a.Claim) // the node orders a start only when it need not wait for the previous holder's services
	}
	if err != nil {
		x.Post(node.GuardsDone{Claim: a.Claim, On: true, Err: err})
		return
	}
	x.Services.Start(a)
}
