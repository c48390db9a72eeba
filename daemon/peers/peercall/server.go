package peercall

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/reload/confdiff"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/status"
)

// This file has the called node's side: it checks who is calling, carries the call out, and sends the reply.

// maxCalls is how many calls a node works on at a time. It refuses further ones.
const maxCalls = 32

var (
	errNotANode = errors.New("only a node of the cluster may send commands")
	errNoTicket = errors.New("the request arrived too late, or was a duplicate; nothing was done")
)

// Order is a handover that an operator has typed on another node.
type Order struct {
	From, Claim, To string
	Until           time.Time // the handover must not begin after this time on the boot clock
}

// Server answers the calls that other members make to this node. The functions in its fields are called from several goroutines. All of
// them may block, except for Answer.
type Server struct {
	Answer   func(arbiter.Answer)
	Members  func() arbiter.Members
	Outline  func() confdiff.Outline
	Snapshot func() status.Snapshot
	Handover func(context.Context, Order) (string, error)
	Reloads  Reloads // nil if the mesh has no key

	tickets tickets
	running atomic.Int32
}

// Serve answers a request of the kind RequestCall in the background. Any member may read from this node, but only a node may give orders.
func (s *Server) Serve(ctx context.Context, r arbiter.Request) {
	if s.running.Add(1) > maxCalls {
		s.running.Add(-1)
		s.send(r, reply{Error: "too many requests at once: try again"})
		return
	}
	go func() {
		defer s.running.Add(-1)
		result, err := s.handle(ctx, r)
		if ctx.Err() != nil {
			return // the node is stopping, so the result may be incomplete
		}
		if err != nil {
			result = reply{Error: err.Error()}
		}
		s.send(r, result)
	}()
}

func (s *Server) send(r arbiter.Request, result reply) {
	text := encode(result)
	if len(text) > maxReply {
		text = encode(reply{Error: "the response is too large to be sent over the mesh"})
	}
	s.Answer(arbiter.Answer{ID: r.ID, To: r.From, Claim: about, Yes: true, Reply: text})
}

func (s *Server) handle(ctx context.Context, r arbiter.Request) (reply, error) {
	var c call
	if err := json.Unmarshal([]byte(r.Has), &c); err != nil {
		return reply{}, fmt.Errorf("cannot read the request from the other node: %w", err)
	}
	caller, isMember := s.Members().Member(r.From)
	switch {
	case !isMember:
		return reply{}, fmt.Errorf("%s is not a member of the cluster", r.From)
	case c.Method == methodOutline:
		return reply{Outline: s.Outline()}, nil
	case c.Method == methodExplain:
		return explanation(s.Snapshot(), c.Claim)
	case caller.Witness:
		return reply{}, errNotANode
	case c.Method == methodTicket:
		return reply{Ticket: s.tickets.issue(boottime.Now(), r.From)}, nil
	case c.Method == methodPlan, c.Method == methodLoad, c.Method == methodProgress:
		return s.handleReload(ctx, r.From, c)
	case c.Method == methodHandover:
		until, valid := s.tickets.redeem(boottime.Now(), ticket{r.From, c.Ticket})
		if !valid {
			return reply{}, errNoTicket
		}
		text, err := s.Handover(ctx, Order{From: r.From, Claim: c.Claim, To: c.To, Until: until})
		return reply{Text: text}, err
	}
	return reply{}, fmt.Errorf("the request %.32q is not supported by the installed version of solovip", c.Method)
}

// explanation returns the part of the status that `explain` and `fence why` print about a claim. It leaves out the node's problems and the
// output of its checks, which must not leave this host.
func explanation(s status.Snapshot, name string) (reply, error) {
	i := slices.IndexFunc(s.Claims, func(c status.Claim) bool { return c.Name == name })
	if i < 0 {
		return reply{}, fmt.Errorf("there is no instance or sync group named %q", name)
	}
	claim := s.Claims[i]
	claim.Checks = slices.Clone(claim.Checks)
	for i := range claim.Checks {
		claim.Checks[i].Why = ""
	}
	part := status.Snapshot{
		Node: s.Node, Mode: s.Mode, ModeInWords: s.ModeInWords, Witness: s.Witness, Claims: []status.Claim{claim},
	}
	for _, p := range s.Peers {
		p.Claims = nil
		part.Peers = append(part.Peers, p)
	}
	return reply{Status: part}, nil
}
