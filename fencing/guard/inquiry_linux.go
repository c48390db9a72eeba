package guard

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// This file asks the container engines (Docker, Podman or nerdctl) which containers belong to a service. An engine may hang, so each round
// of queries, an "inquiry", runs in the background. The file also tracks how long an engine has been "mute", which means that a query is
// unanswered.

const (
	// engineLimit is the timeout for one inquiry.
	engineLimit = 10 * time.Second
	// engineSlow is how long a stop waits for an engine's first answer before it continues without the engine.
	engineSlow = 2 * time.Second
	// engineEvery is how often a node on which the service is stopped checks that the engine does not hang.
	engineEvery = 30 * time.Second
)

// errMute means that an engine hangs. An engine that is not running causes a different error, without delay.
var errMute = errors.New("does not answer")

// inquiry is one round of queries to the engines. An inquiry continues when its caller stops waiting, so that a later caller can use the
// answer of a slow engine.
type inquiry struct {
	done  chan struct{}
	ended time.Time
	err   error
}

// inquire returns the current inquiry if it is still running, or has a recent answer that nobody has read. Otherwise it starts a new one.
func (c *cages) inquire() *inquiry {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q := c.asking; q != nil && (q.ended.IsZero() || time.Since(q.ended) < engineSlow) {
		return q
	}
	q, sources := &inquiry{done: make(chan struct{})}, c.sources
	if c.asking, c.asked = q, time.Now(); c.mute.IsZero() && len(sources) > 0 {
		c.mute = c.asked
	}
	go func() { // ends within engineLimit
		err := c.list(sources)
		c.mu.Lock()
		defer c.mu.Unlock()
		q.err, q.ended = err, time.Now()
		close(q.done)
	}()
	return q
}

// ask waits for the answer to the current inquiry, and starts one if necessary.
func (c *cages) ask(ctx context.Context) error {
	q := c.inquire()
	select {
	case <-q.done:
	case <-ctx.Done():
		return fmt.Errorf("the container engine has not answered, and %w", context.Cause(ctx))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asking == q {
		c.asking = nil
	}
	return q.err
}

// list asks the engines which containers belong to the service. Every other container that existed before the query is marked as foreign,
// so that it causes no further inquiry.
func (c *cages) list(sources []containers) error {
	ctx, cancel := limit{"the time limit for querying the container engine", engineLimit}.within(context.Background())
	defer cancel()
	before, err := hostContainers()
	if err != nil {
		return err
	}
	found := map[string]*cage{}
	for i, s := range sources {
		all, err := s.all(ctx)
		if ctx.Err() != nil {
			return fmt.Errorf("%s %w within %v", filepath.Base(s.program()[0]), errMute, quote.Duration(engineLimit))
		}
		c.answered()
		var own []container
		if err == nil {
			own, err = s.among(ctx, all)
		}
		if err != nil {
			return err
		}
		for _, one := range own {
			found[one.ID] = &cage{container: one, by: &sources[i]}
		}
	}
	c.note(found, before)
	return nil
}

func (c *cages) answered() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mute = time.Time{}
}

// note records the engines' answer, found. before has the cgroups of all containers that existed before the query. A container keeps
// belonging to the service for as long as it runs, even if it has been removed from the unit or the Compose file.
func (c *cages) note(found map[string]*cage, before map[string]cgroup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, one := range found {
		if one.group = before[id]; one.group == "" && c.own[id] != nil {
			one.group = c.own[id].group
		}
	}
	maps.DeleteFunc(c.own, func(_ string, one *cage) bool { return one.group == "" || one.group.empty() })
	maps.Copy(c.own, found)
	c.publish()
	for id := range before {
		c.foreign[id] = c.own[id] == nil
	}
}

// muteFor returns how long an engine has left a query unanswered, or 0 if none has.
func (c *cages) muteFor() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mute.IsZero() {
		return 0
	}
	return time.Since(c.mute)
}

// hangs returns an error if an engine does not answer. It asks only if the previous query is still unanswered, or is older than age.
func (c *cages) hangs(ctx context.Context, age time.Duration) error {
	c.mu.Lock()
	due := len(c.sources) > 0 && (!c.mute.IsZero() || time.Since(c.asked) >= age)
	c.mu.Unlock()
	if !due {
		return nil
	}
	if err := c.ask(ctx); c.muteFor() > 0 {
		return err
	}
	return nil // an engine that is not running is no fault, because it may be started with the service
}
