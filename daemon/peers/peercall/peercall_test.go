package peercall

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
)

// holder returns the server of n1, which counts the orders that it obeys.
func holder(obeyed *int) *Server {
	return &Server{
		Members: func() arbiter.Members {
			return arbiter.Members{List: []arbiter.Member{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}, {Name: "w1", Witness: true}}}
		},
		Reloads: countedReloads{obeyed: obeyed},
		Handover: func(context.Context, Order) (string, error) {
			*obeyed++
			return "handing over", nil
		},
	}
}

type countedReloads struct {
	Reloads
	obeyed *int
}

func (r countedReloads) LoadFor(string, string, time.Time) error {
	*r.obeyed++
	return nil
}

func TestNoReloadWithoutAMeshKey(t *testing.T) {
	s := holder(new(int))
	s.Reloads = nil
	for _, m := range []method{methodPlan, methodLoad} {
		order := call{Method: m, Ticket: s.tickets.issue(boottime.Now(), "n2")}
		if _, err := s.handle(t.Context(), arbiter.Request{From: "n2", Has: encode(order)}); !errors.Is(err, ErrNoMeshKey) {
			t.Errorf("%s: %v", m, err)
		}
	}
}

func TestWhichOrdersAreObeyed(t *testing.T) {
	for _, m := range []method{methodHandover, methodLoad} {
		t.Run(string(m), func(t *testing.T) { sendOrders(t, m) })
	}
}

func sendOrders(t *testing.T, m method) {
	t.Helper()
	for _, c := range []struct {
		name, owner, from string
		age               time.Duration
		restart           bool
		want              int
	}{
		{name: "that of a node, once", owner: "n2", from: "n2", want: 1},
		{name: "a late one", owner: "n2", from: "n2", age: ticketLife},
		{name: "one for an earlier run", owner: "n2", from: "n2", restart: true},
		{name: "one with another node's ticket", owner: "n2", from: "n3"},
		{name: "that of a witness", owner: "w1", from: "w1"},
		{name: "that of a removed node", owner: "n4", from: "n4"},
	} {
		obeyed, accepted := 0, 0
		s := holder(&obeyed)
		order := call{Method: m, Claim: "VI_1", To: "n2", Ticket: s.tickets.issue(boottime.Now().Add(-c.age), c.owner)}
		if c.restart {
			s = holder(&obeyed)
		}
		for range 2 {
			if _, err := s.handle(t.Context(), arbiter.Request{From: c.from, Has: encode(order)}); err == nil {
				accepted++
			}
		}
		if obeyed != c.want || accepted != c.want {
			t.Errorf("%s: obeyed %d times, accepted %d times, want %d", c.name, obeyed, accepted, c.want)
		}
	}
}

func TestWhatTheCallerLearns(t *testing.T) {
	done := arbiter.Answer{Yes: true, Reply: "{}"}
	for _, c := range []struct {
		name          string
		ticket, order []arbiter.Answer
		want          error
		atLeast       time.Duration
	}{
		{name: "a silent holder", want: ErrSilent},
		{name: "a lost confirmation", ticket: []arbiter.Answer{done}, want: ErrUnconfirmed, atLeast: ticketLife},
		{name: "a copy without the reply is faster", ticket: []arbiter.Answer{{Yes: true}, done}, order: []arbiter.Answer{done, done}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var client *Client
			client = NewClient(func(r arbiter.Request) {
				answers := c.ticket
				if strings.Contains(r.Has, string(methodHandover)) {
					answers = c.order
				}
				for _, a := range answers {
					a.ID = r.ID
					a.From = r.To
					client.Deliver(a)
				}
			})
			began := time.Now()
			_, err := client.Handover(t.Context(), "n1", "VI_1", "n2")
			if !errors.Is(err, c.want) || time.Since(began) < c.atLeast {
				t.Errorf("%s: %v after %v, want %v", c.name, err, time.Since(began), c.want)
			}
		})
	}
}
