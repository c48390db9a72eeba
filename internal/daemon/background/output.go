package background

import (
	"github.com/solovip/solovip/internal/script"
	"github.com/solovip/solovip/node"
)

// redact returns an event without the output of the operator's commands, which may hold a password. The node sends its reasons to
// other members, and shows them on its page and in alerts.
func (g *Group) redact(ev node.Event) node.Event {
	switch result := ev.(type) {
	case node.GuardsDone:
		result.Err = g.keepOutputInLog(result.Err)
		return result
	case node.RejoinDone:
		result.Err = g.keepOutputInLog(result.Err)
		return result
	case node.PeerShot:
		result.Err = g.keepOutputInLog(result.Err)
		return result
	default:
		return ev
	}
}

func (g *Group) keepOutputInLog(err error) error {
	hadOutput, bare := script.WithoutOutput(err)
	if hadOutput {
		g.Limited.Warn("a command has failed; its output is shown only in this log, because it might contain a password",
			"why", err.Error())
	}
	return bare
}
