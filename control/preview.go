package control

import (
	"context"
	"io"
	"net/http"
)

const previewPath = "/v1/reload/preview"

// ReloadPreview says what a reload would do. Its lists have sentences for people, and no secrets.
type ReloadPreview struct {
	File     string   `json:"file"`
	Error    string   `json:"error,omitempty"` // why the node would refuse the file; empty: it would load it
	Next     string   `json:"next,omitempty"`  // what to do about Error
	Warnings []string `json:"warnings,omitempty"`
	Changes  []string `json:"changes,omitempty"` // against the configuration in use
	Effects  []string `json:"effects,omitempty"` // on what this node holds
	Losses   []string `json:"losses,omitempty"`  // those of the Effects by which clients lose service
	Peers    []string `json:"peers,omitempty"`   // how the other nodes would differ from this one
}

// previewRoute is a POST although it changes nothing: it costs much, and tells about a file that only root may read.
func (s *Server) previewRoute() Route {
	return Route{
		Method: http.MethodPost, Path: previewPath, Summary: "Check the node's configuration file, " +
			"and report what a reload would change",
		Body: struct{}{}, Answer: ReloadPreview{},
		handler: offered(s.PreviewReload != nil, func(w http.ResponseWriter, r *http.Request) {
			if err := readCommand(r.Body, &struct{}{}); err != nil {
				refuse(w, http.StatusBadRequest, "cannot read the command: "+err.Error())
				return
			}
			preview, err := s.PreviewReload(r.Context())
			if err != nil {
				refuse(w, http.StatusConflict, "cannot check the configuration: "+err.Error())
				return
			}
			reply(w, http.StatusOK, preview)
		}),
	}
}

// PreviewReload asks the node what a reload would do. That can take half a minute, and only ctx limits the wait.
func (c *Client) PreviewReload(ctx context.Context) (ReloadPreview, error) {
	return postSlow[ReloadPreview](ctx, c, previewPath, struct{}{})
}

// postSlow sends a request whose wait only ctx limits.
func postSlow[A, R any](ctx context.Context, c *Client, path string, request R) (answer A, err error) {
	body, err := c.send(ctx, http.MethodPost, path, request)
	if err != nil {
		return answer, err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, maxSnapshotBytes+1))
	if err != nil {
		return answer, c.explain(err)
	}
	return decode[A](text)
}
