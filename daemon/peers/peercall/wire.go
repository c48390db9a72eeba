package peercall

import (
	"encoding/json"

	"github.com/solovip/solovip/daemon/reload/confdiff"
	"github.com/solovip/solovip/daemon/reload/rollout"
	"github.com/solovip/solovip/status"
)

// This file defines how a call and its reply are packed into the mesh's ordinary requests and answers.

// about marks a request or an answer as part of a call. The mesh's requests and answers normally name a claim, and a call has this constant
// in place of that name. No claim can have such a name.
const about = "(a call)"

// maxReply is the maximum size of a reply in bytes. Even if every byte has to be escaped, the reply fits into one message of the mesh.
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

// call is the content of a call. It is sent as JSON in the field Request.Has, where the last release expects it too.
type call struct {
	Method method `json:"method"`
	Claim  string `json:"claim,omitempty"`
	To     string `json:"to,omitempty"`
	Plan   string `json:"plan,omitempty"`
	Ticket string `json:"ticket,omitempty"`
}

// reply is the result of a call. It is sent as JSON in Answer.Reply.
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
