package peercall

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/reload/confdiff"
	"github.com/solovip/solovip/status"
)

// This file has the caller's side: it sends a call, repeats it until the reply arrives, and says why if none does.

// These errors say why a call got no reply. Each is wrapped so that it follows the name of the node, as in "n2 does not answer".
var (
	ErrSilent      = errors.New("does not answer")
	ErrUnconfirmed = errors.New("has not confirmed the request") // the order may have begun; if not, it never will
)

const (
	readWithin  = 1500 * time.Millisecond
	resendEvery = 250 * time.Millisecond // resending is safe: the mesh delivers a request only once, and answers duplicates itself
	firstID     = 1 << 63                // above the IDs of the mesh's other requests, so that IsReply can tell them apart
)

// Client makes calls. It is safe for concurrent use.
type Client struct {
	ask func(arbiter.Request)

	mu      sync.Mutex // guards the fields below
	last    uint64
	waiting map[callID]chan arbiter.Answer
}

type callID struct {
	node string
	id   uint64
}

// NewClient returns a Client that sends its requests with ask.
func NewClient(ask func(arbiter.Request)) *Client {
	return &Client{ask: ask, last: firstID, waiting: map[callID]chan arbiter.Answer{}}
}

// Outline returns the outline of the configuration that a node uses.
func (c *Client) Outline(ctx context.Context, node string) (confdiff.Outline, error) {
	r, err := c.call(ctx, node, readWithin, call{Method: methodOutline})
	return r.Outline, err
}

// Explain returns the part of a node's status that explains one claim.
func (c *Client) Explain(ctx context.Context, node, claim string) (status.Snapshot, error) {
	r, err := c.call(ctx, node, readWithin, call{Method: methodExplain, Claim: claim})
	return r.Status, err
}

// Handover orders the holder to hand a claim over, and returns the holder's description of what happens next. After any error other than
// ErrUnconfirmed, nothing was done.
func (c *Client) Handover(ctx context.Context, holder, claim, to string) (string, error) {
	r, err := c.order(ctx, holder, call{Method: methodHandover, Claim: claim, To: to})
	return r.Text, err
}

// order fetches a ticket from the node, and then makes the call with that ticket.
func (c *Client) order(ctx context.Context, node string, what call) (reply, error) {
	r, err := c.call(ctx, node, ticketWithin, call{Method: methodTicket})
	if err != nil {
		return reply{}, err
	}
	what.Ticket = r.Ticket
	// The call ignores the end of ctx, because the caller must not give up while the ticket is still valid.
	r, err = c.call(context.WithoutCancel(ctx), node, orderWithin, what)
	if errors.Is(err, ErrSilent) {
		return reply{}, fmt.Errorf("%s %w", node, ErrUnconfirmed)
	}
	return r, err
}

func (c *Client) call(ctx context.Context, node string, limit time.Duration, what call) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	key, answers := c.begin(node)
	defer c.end(key)
	for ctx.Err() == nil {
		c.ask(arbiter.Request{ID: key.id, Kind: arbiter.RequestCall, To: node, Claim: about, Has: encode(what)})
		select {
		case a := <-answers:
			// If the time is up, this process was frozen, and the operator may be gone. A late answer is then not used.
			if ctx.Err() == nil {
				return decode(a)
			}
		case <-time.After(resendEvery):
		case <-ctx.Done():
		}
	}
	return reply{}, fmt.Errorf("%s %w", node, ErrSilent)
}

// decode returns the reply in an answer.
func decode(a arbiter.Answer) (r reply, err error) {
	if err := json.Unmarshal([]byte(a.Reply), &r); err != nil {
		return r, fmt.Errorf("cannot read the answer of %s: %w", a.From, err)
	}
	if r.Error != "" {
		return r, fmt.Errorf("%s answers: %s", a.From, r.Error)
	}
	return r, nil
}

func (c *Client) begin(node string) (callID, <-chan arbiter.Answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last++
	key := callID{node, c.last}
	c.waiting[key] = make(chan arbiter.Answer, 1)
	return key, c.waiting[key]
}

func (c *Client) end(key callID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.waiting, key)
}

// IsReply reports whether an answer from the mesh is the reply to a call, and so has to be passed to [Client.Deliver].
func IsReply(a arbiter.Answer) bool { return a.Claim == about && a.ID > firstID }

// Deliver passes an answer to the call that waits for it. It never blocks.
func (c *Client) Deliver(a arbiter.Answer) {
	if a.Reply == "" {
		return // a copy that arrives by another path may still have the reply
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case c.waiting[callID{a.From, a.ID}] <- a:
	default: // this is a duplicate, or the call has already ended
	}
}
