package control

import (
	"context"
	"net/http"
)

const reloadAllPath = "/v1/reload/all"

// ReloadAllRequest asks a node to have all nodes of its cluster load their own files.
type ReloadAllRequest struct {
	DryRun     bool `json:"dry_run,omitempty"`
	AcceptLoss bool `json:"accept_loss,omitempty"` // go on although clients lose a VIP or a service
}

// ReloadAllResult says how far that has come.
type ReloadAllResult struct {
	Nodes    []NodeReload `json:"nodes"`               // in the order of their reloads
	Error    string       `json:"error,omitempty"`     // why it has stopped; empty: it has not
	Next     string       `json:"next,omitempty"`      // what to do about Error
	OnlyLoss bool         `json:"only_loss,omitempty"` // it would go on with AcceptLoss
}

// NodeReload is the part of one node.
type NodeReload struct {
	Node    string        `json:"node"`
	State   ReloadState   `json:"state"`
	Preview ReloadPreview `json:"preview"`
}

// ReloadState says which configuration a node runs.
type ReloadState string

// The states.
const (
	NotReloaded       ReloadState = "not-reloaded"
	ReloadNotNeeded   ReloadState = "not-needed" // its files are what it runs
	Reloaded          ReloadState = "reloaded"
	ReloadUnconfirmed ReloadState = "unconfirmed" // it has had the order, and has not said what came of it
)

func (s *Server) reloadAllRoute() Route {
	return Route{
		Method: http.MethodPost, Path: reloadAllPath, Summary: "Check the configuration files of all nodes, " +
			"then reload one node at a time",
		Body: ReloadAllRequest{}, Answer: ReloadAllResult{},
		handler: offered(s.ReloadAll != nil, func(w http.ResponseWriter, r *http.Request) {
			var request ReloadAllRequest
			if err := readCommand(r.Body, &request); err != nil {
				refuse(w, http.StatusBadRequest, "cannot read the command: "+err.Error())
				return
			}
			result, err := s.ReloadAll(r.Context(), request)
			if err != nil {
				refuse(w, http.StatusConflict, err.Error())
				return
			}
			reply(w, http.StatusOK, result)
		}),
	}
}

// ReloadAll has all nodes load their files. That can take minutes. When ctx ends, no further node is reloaded.
func (c *Client) ReloadAll(ctx context.Context, r ReloadAllRequest) (ReloadAllResult, error) {
	return postSlow[ReloadAllResult](ctx, c, reloadAllPath, r)
}
