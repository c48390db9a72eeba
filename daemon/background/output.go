package background

import (
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/node"
)

// redact removes the output of the operator's commands from the error in an event, and logs that output instead. The output may contain a
// password, and the node passes errors on to other members, to its status page and to alerts.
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
