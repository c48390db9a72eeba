package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lvs"
)

// maxCommandBytes is the largest size of a command. No command comes near it.
const maxCommandBytes = 4 << 10

// HandoverRequest is the body of POST /v1/handover.
type HandoverRequest struct {
	Claim string `json:"claim"`
	To    string `json:"to"` // a node; empty: the daemon chooses the best one
}

// StandbyRequest is the body of POST /v1/standby.
type StandbyRequest struct {
	On bool `json:"on"`
}

// TakeRequest is the body of POST /v1/take. The operator confirms that the members in Off are switched off.
type TakeRequest struct {
	Claim string   `json:"claim"`
	Off   []string `json:"off"`
	// Forged confirms that adverts are forged, and so are packets with another mesh key from the addresses of these members.
	Forged bool `json:"forged,omitempty"`
}

// MembersRequest is the body of POST /v1/members: either changes, to be made one after the other, or Reset. Reset
// starts the cluster anew with the members in this node's configuration; the operator confirms that the members in
// Off are switched off.
type MembersRequest struct {
	Steps []arbiter.Change `json:"steps,omitempty"`
	Reset bool             `json:"reset,omitempty"`
	Off   []string         `json:"off,omitempty"`
}

// PauseRequest is the body of POST /v1/guard/pause.
type PauseRequest struct {
	Name  string `json:"name"`   // a claim or one of its guarded services
	ForMS int64  `json:"for_ms"` // how long the pause lasts; 0: end it now
}

// GuardRequest is the body of POST /v1/guard/clear and /v1/guard/exclude.
type GuardRequest struct {
	Name string `json:"name"` // a claim or one of its guarded services
}

// FenceRequest is the body of POST /v1/fence and /v1/fence/clear.
type FenceRequest struct {
	Claim string `json:"claim"` // empty, for clear only: all claims
}

// OperateRequest is the body of POST /v1/lvs/operate: an operator's override for a real server.
type OperateRequest struct {
	Server string         `json:"server"` // name of a virtual server; empty: every one that has the real server
	Real   netip.AddrPort `json:"real"`   // port 0: any port
	lvs.Override
}

// Agreement is the body of the answer to an accepted command.
type Agreement struct {
	Text string `json:"text"`
}

// command reads a command, executes it within answerWithin, and answers.
func command[C any](w http.ResponseWriter, r *http.Request, do func(context.Context, C) (string, error)) {
	var c C
	if err := readCommand(r.Body, &c); err != nil {
		refuse(w, http.StatusBadRequest, "cannot read the command: "+err.Error())
		return
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), answerWithin, fmt.Errorf("the command timed out after %v", answerWithin))
	defer cancel()
	text, err := do(ctx, c)
	switch {
	case err == nil:
		reply(w, http.StatusOK, Agreement{Text: text})
	case ctx.Err() != nil:
		refuse(w, http.StatusServiceUnavailable, err.Error())
	default:
		refuse(w, http.StatusConflict, err.Error())
	}
}

// readCommand accepts exactly one object without unknown fields, so that a command which is only half understood is
// not executed.
func readCommand(r io.Reader, c any) error {
	d := json.NewDecoder(io.LimitReader(r, maxCommandBytes))
	d.DisallowUnknownFields()
	if err := d.Decode(c); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("the request has more than one JSON object, or is too long")
	}
	return nil
}

// Handover asks the daemon to hand a claim over to another node; empty: to the best one. It returns what happens
// now. Use Watch to see the result. An error that does not wrap ErrUnreachable is the node's refusal.
func (c *Client) Handover(ctx context.Context, claim, to string) (string, error) {
	return c.command(ctx, "/v1/handover", HandoverRequest{Claim: claim, To: to})
}

// TrustWitness tells the daemon that no node which it cannot hear holds anything, so that it accepts the present
// witness. It returns what that changes.
func (c *Client) TrustWitness(ctx context.Context) (string, error) {
	return c.command(ctx, "/v1/trust-witness", struct{}{})
}

// Take makes this node take a claim without permission. It returns what happens now.
func (c *Client) Take(ctx context.Context, r TakeRequest) (string, error) {
	return c.command(ctx, "/v1/take", r)
}

// PauseGuards asks the daemon to pause the guarded services of a claim, or to end that. It returns what happens now.
func (c *Client) PauseGuards(ctx context.Context, r PauseRequest) (string, error) {
	return c.command(ctx, "/v1/guard/pause", r)
}

// ClearGuard tells the daemon that its node has the newest data of a guarded service. It returns what happens now.
func (c *Client) ClearGuard(ctx context.Context, r GuardRequest) (string, error) {
	return c.command(ctx, "/v1/guard/clear", r)
}

// ExcludeOthers asks the holder to put all other nodes out of a guarded service. It returns when that is recorded.
func (c *Client) ExcludeOthers(ctx context.Context, r GuardRequest) (string, error) {
	return c.command(ctx, "/v1/guard/exclude", r)
}

// Members asks for a change of the cluster's members. It returns what happens now.
func (c *Client) Members(ctx context.Context, r MembersRequest) (string, error) {
	return c.command(ctx, "/v1/members", r)
}

// Standby asks the daemon to hand over all its claims and take none, or to end that. It returns what happens now.
func (c *Client) Standby(ctx context.Context, on bool) (string, error) {
	return c.command(ctx, "/v1/standby", StandbyRequest{On: on})
}

// Fence asks the daemon to release a claim by force and to stay out of it. It returns what happens now.
func (c *Client) Fence(ctx context.Context, claim string) (string, error) {
	return c.command(ctx, "/v1/fence", FenceRequest{Claim: claim})
}

// ClearFence asks the daemon to take part again in a claim that it was fenced from; empty: in all. It returns what
// happens now.
func (c *Client) ClearFence(ctx context.Context, claim string) (string, error) {
	return c.command(ctx, "/v1/fence/clear", FenceRequest{Claim: claim})
}

// Operate sends the daemon an operator's override for a real server. It returns what that changes.
func (c *Client) Operate(ctx context.Context, said OperateRequest) (string, error) {
	return c.command(ctx, "/v1/lvs/operate", said)
}

func (c *Client) command(ctx context.Context, path string, body any) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, silentWithin)
	defer cancel()
	answer, err := c.send(ctx, http.MethodPost, path, body)
	if err != nil {
		return "", err
	}
	defer answer.Close()
	var agreed Agreement
	if err := json.NewDecoder(io.LimitReader(answer, maxCommandBytes)).Decode(&agreed); err != nil {
		return "", fmt.Errorf("cannot read the daemon's answer: %w", err)
	}
	return agreed.Text, nil
}
