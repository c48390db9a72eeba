package peercall

import (
	"encoding/json"

	"github.com/solovip/solovip/internal/daemon/confdiff"
	"github.com/solovip/solovip/internal/daemon/rollout"
	"github.com/solovip/solovip/status"
)

// about stands in place of a claim in a call and its answer. No claim can have this name, so an earlier release answers with no.
const about = "(a call)"

// maxReply is the most bytes in a reply. Even with each of them escaped it fits into a message of the mesh.
const maxReply = 250 << 10

type method string

const (
	methodOutline  method = "outline"
	methodExplain  method = "explain"
	methodTicket   method = "ticket"
	methodHandover method = "handover"
	methodPlan     method = "reload-plan"
	methodLoad     method = "reload"
	methodProgress method = "reload-all"
)

// call travels in Request.Has, because a relay of an earlier release drops the fields that it does not know.
type call struct {
	Method method `json:"method"`
	Claim  string `json:"claim,omitempty"`
	To     string `json:"to,omitempty"`
	Plan   string `json:"plan,omitempty"`
	Ticket string `json:"ticket,omitempty"`
}

// reply travels in Answer.Reply.
type reply struct {
	Error   string           `json:"error,omitempty"`
	Text    string           `json:"text,omitempty"`
	Ticket  string           `json:"ticket,omitempty"`
	Outline confdiff.Outline `json:"outline,omitempty"`
	Status  status.Snapshot  `json:"status,omitzero"`

	Plan     rollout.Plan     `json:"plan,omitzero"`
	Progress rollout.Progress `json:"progress,omitzero"`
}

func encode[M call | reply](message M) string {
	text, err := json.Marshal(message)
	if err != nil {
		panic("internal error: cannot encode a message for another node as JSON: " + err.Error())
	}
	return string(text)
}
