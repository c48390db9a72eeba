package node

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/status"
)

// Phase says how far a claim is on its way in or out. The zero Phase is Idle.
type Phase uint8

// The phases, in their usual order.
const (
	Idle      Phase = iota // not held; nothing of the claim is on this host
	Storing                // permission granted; the token is being stored. In plain VRRP a preempted master lets go
	Adding                 // guards that come before the address are being started; then the gate is armed, and addresses are added
	Held                   // addresses are on, adverts are sent
	Leaving                // gate shut; addresses are being removed, guarded services stopped
	Releasing              // all verified off; waiting for the witness to confirm the release
)

// String returns the phase in lower case.
func (p Phase) String() string {
	names := [...]string{status.Idle, "storing", status.Adding, status.Held, "leaving", "releasing"}
	if int(p) < len(names) {
		return names[p]
	}
	return fmt.Sprintf("Phase(%d)", uint8(p))
}

// phase is the present phase of a claim, with the state that matters in this phase only. Each entry creates a new
// one.
//
//	idle -> storing -> (preparing ->) adding -> held -> leaving -> releasing -> idle
//
// A take that has to ask for a higher token goes from storing straight back to idle.
//
// idle.go, taking.go, preparing.go, held.go and leaving.go have one or two phases each, and the transitions out of them.
type phase interface {
	is() Phase
	// settle acts on the claim's verdict.
	settle(now time.Time, c *claim)
}

func (*idle) is() Phase      { return Idle }
func (*storing) is() Phase   { return Storing }
func (*adding) is() Phase    { return Adding }
func (*held) is() Phase      { return Held }
func (*leaving) is() Phase   { return Leaving }
func (*releasing) is() Phase { return Releasing }
