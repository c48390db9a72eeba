package operator

import (
	"strings"
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// record adds a command that the node has accepted to the event history. The standby command is left out, because standby mode has events
// of its own.
func (c *Commands) record(command node.Event, given time.Time) {
	line := commandLine(command)
	if line == "" || c.History == nil {
		return
	}
	e := timeline.New(status.Command, c.History.Self(), strings.TrimSpace("solovip "+line))
	e.At = given
	c.History.Note(e)
}

// commandLine returns a command as an operator would type it, or "" if the command is not recorded.
func commandLine(command node.Event) string {
	switch c := command.(type) {
	case node.Handover:
		if c.To != "" {
			return "handover --to " + c.To + " " + c.Claim
		}
		return "handover " + c.Claim
	case node.TakeClaim:
		return "take " + c.Claim
	case node.FenceNow:
		return "fence now " + c.Claim
	case node.ClearFence:
		return "fence clear " + c.Claim
	case node.PauseGuards:
		if c.For == 0 {
			return "guard resume " + c.Name
		}
		return "guard pause " + c.Name
	case node.ClearGuard:
		return "guard clear " + c.Name
	case node.ExcludeOthers:
		return "guard exclude " + c.Name
	case node.TrustWitness:
		return "trust-witness"
	case node.ChangeMembers:
		if c.Reset {
			return "member reset"
		}
		return "member add, remove or replace"
	default:
		return ""
	}
}
