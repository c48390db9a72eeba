package netns

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
)

// verdictEvery is how often each member is asked for its verdict. An answer that takes longer is of no certain instant, and does not count.
const verdictEvery = 250 * time.Millisecond

// controlClient returns a client for the control socket of the host's daemon.
func controlClient(h *host) *http.Client {
	dir := h.runDir()
	if h.Role == scenario.Witness {
		dir = filepath.Join(dir, "witness")
	}
	return &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, "control.sock"))
		},
	}}
}

// askVerdicts records when the host's solovip says OK, until ctx is done.
func (o *observer) askVerdicts(ctx context.Context, h *host, every time.Duration) {
	client, run := controlClient(h), -1     // run is the index of the assurance that goes on
	_ = steadily(ctx, every, func() error { //nolint:contextcheck // it ends with ctx, and never fails
		asked := o.now()
		answer, answered := askStatus(ctx, client, h.Role)
		o.mu.Lock()
		defer o.mu.Unlock()
		if answered && h.Role == scenario.Node {
			answer.Node, answer.At = h.Name, o.now()
			o.readings = append(o.readings, answer)
		}
		switch {
		case !answer.OK:
			run = -1
		case run < 0:
			run, o.assured = len(o.assured), append(o.assured, verify.Assured{Member: h.Name, From: o.now(), To: asked})
		default:
			o.assured[run].To = asked
		}
		return nil
	})
}

// askStatus returns a daemon's verdict and forecast, if it answers in time.
func askStatus(ctx context.Context, client *http.Client, role scenario.Role) (answer verify.Reading, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, verdictEvery)
	defer cancel()
	path := "snapshot"
	if role != scenario.Node {
		path = "witness"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://member/v1/"+path, nil)
	if err != nil {
		return answer, false
	}
	response, err := client.Do(request)
	if err != nil {
		return answer, false // the daemon does not run, or is frozen
	}
	defer response.Body.Close()
	type judged struct {
		Verdict string `json:"verdict"`
	}
	var said struct {
		judged
		Clusters []judged `json:"clusters"`
		Failover struct {
			InMS int64 `json:"in_ms"`
		} `json:"failover"`
	}
	if json.NewDecoder(response.Body).Decode(&said) != nil {
		return answer, false
	}
	answer.OK = slices.Contains(append(said.Clusters, said.judged), judged{health.OK.String()})
	answer.Failover = time.Duration(max(0, said.Failover.InMS)) * time.Millisecond
	return answer, true
}

// told returns the verdicts and the nodes' events. It is empty if the scenario makes them incomparable with what the client saw: the
// members cannot see a fault of the client, and events go by the wall clock.
func (p *player) told() (verify.Told, error) {
	s := p.job.Scenario
	client := s.Named(scenario.Client)[0].Name
	if slices.ContainsFunc(s.Steps, func(step scenario.Step) bool {
		return step.Do != scenario.Await && (step.Host == client || step.Peer == client)
	}) {
		return verify.Told{}, nil
	}
	p.seen.mu.Lock()
	told := verify.Told{Service: p.seen.service, Assured: slices.Clone(p.seen.assured), Readings: slices.Clone(p.seen.readings)}
	p.seen.mu.Unlock()
	if slices.ContainsFunc(s.Steps, func(step scenario.Step) bool { return step.Do == scenario.Clock }) {
		return told, nil
	}
	begin := time.Now().Add(-p.seen.now())
	for _, n := range s.Named(scenario.Node) {
		events, err := eventsOf(p.net.hosts[n.Name], begin)
		if err != nil {
			return told, fmt.Errorf("cannot read the events of %s: %w", n.Name, err)
		}
		for _, e := range events {
			e.Member, e.Former = p.nameOf(e.Member), p.nameOf(e.Former)
			told.Events = append(told.Events, e)
		}
	}
	return told, nil
}

// nameOf returns the name of a host that an event calls by its IPv4 address. A node that is in no mesh with it knows no other.
func (p *player) nameOf(called string) string {
	for name, h := range p.net.hosts {
		if slices.ContainsFunc(h.cables, func(c cable) bool { return c.addr.String() == called }) {
			return name
		}
	}
	for _, step := range p.job.Scenario.Steps { // an address that it had for a while
		if step.Do == scenario.ChangeAddress && step.Addr.String() == called {
			return step.Host
		}
	}
	return called
}

// eventsOf returns the events about claims that a node has stored. Without a cluster nodes have no names, and their events are left out.
func eventsOf(h *host, begin time.Time) ([]verify.Event, error) {
	text, err := os.ReadFile(filepath.Join(h.stateDir(), "events", "events.jsonl"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // no solovip has run there, or its disk was full
	}
	var all []verify.Event
	named := false
	for line := range bytes.Lines(text) {
		var e struct {
			verify.Event
			Time  time.Time `json:"time"`
			GapMS int64     `json:"gap_ms"`
		}
		if json.Unmarshal(line, &e) != nil { // its writer has lost power
			continue
		}
		if e.What == "started" {
			named = e.Member == h.Name
		}
		if e.Teller, e.At, e.Gap = h.Name, e.Time.Sub(begin), time.Duration(max(0, e.GapMS))*time.Millisecond; named && e.Claim != "" {
			all = append(all, e.Event)
		}
	}
	return all, err
}
