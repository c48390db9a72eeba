package s3store

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/witness/bucket"
)

const (
	// racers is how many writers race for one version.
	racers = 4
	// raceWithin limits a whole race. Some stores hold the losers up for seconds.
	raceWithin = 30 * time.Second
	// throttles is how often a step of the race is tried if the store throttles it: some allow one write a second.
	throttles = 3
)

// Lie is the error of a store that has broken a condition. Both nodes could hold by such a store.
type Lie struct{ bucket.Trouble } //nolint:errname // the word of the docs

// Unwrap returns the words for the operator.
func (l Lie) Unwrap() error { return l.Trouble }

func lie(format string, args ...any) Lie {
	return Lie{bucket.Trouble{Why: "the store " + fmt.Sprintf(format, args...), Next: anotherStore}}
}

// Race tests whether the store keeps the conditions of writes, with an object that has the tester's name. The error is a [Lie] if it does
// not. Any other error means that nothing is known.
//
// Some stores compare If-Match with the ETag without its quotes. If only that form passes the test, all later writes use it.
func (s *Store) Race(ctx context.Context, tester string) error {
	ctx, cancel := context.WithTimeout(ctx, raceWithin)
	defer cancel()
	r := race{Store: s, name: "test-" + tester}
	err := r.run(ctx)
	if r.unquoted = errors.Is(err, errRefusesAll); r.unquoted {
		err = r.run(ctx)
	}
	if err == nil {
		s.bare.Store(r.unquoted)
	}
	return err
}

var errRefusesAll = bucket.Trouble{Why: "the store rejects a conditional write even though its condition is met", Next: anotherStore}

func (r race) run(ctx context.Context) error {
	if err := r.empty(ctx); err != nil {
		return err
	}
	first, err := r.round(ctx, "")
	if err == nil {
		err = r.refused(ctx, "", "it overwrote an existing object despite If-None-Match")
	}
	var last string
	if err == nil {
		last, err = r.round(ctx, first)
	}
	if err == nil {
		err = r.refused(ctx, first, "it accepted a write whose If-Match named an outdated version")
	}
	if err == nil {
		err = r.empty(ctx)
	}
	if err == nil {
		err = r.refused(ctx, last, "it accepted a write whose If-Match named a deleted object")
	}
	if err != nil {
		_ = r.remove(ctx, r.name) // the next race does it, too
	}
	return err
}

// race is the test of a store with one object.
type race struct {
	*Store
	name     string
	unquoted bool
}

// patiently runs a step again if the store has throttled it.
func patiently(ctx context.Context, step func() error) error {
	err := step()
	for try := 1; try < throttles && errors.Is(err, errThrottled) && wait.Pause(ctx, bucket.WriteEvery); try++ {
		err = step()
	}
	return err
}

func (r race) empty(ctx context.Context) error {
	return patiently(ctx, func() error { return r.remove(ctx, r.name) })
}

// round lets several writers swap the same version at once. It returns the winner's version.
func (r race) round(ctx context.Context, version string) (won string, err error) {
	err = patiently(ctx, func() error {
		var texts [racers][]byte
		var versions [racers]string
		var errs [racers]error
		var all sync.WaitGroup
		for i := range racers {
			texts[i] = []byte(rand.Text())
			all.Go(func() { versions[i], errs[i] = r.swap(ctx, r.name, condition{version, r.unquoted}, texts[i]) })
		}
		all.Wait()
		var winners []int
		var failure error = errRefusesAll
		for i, err := range errs {
			if err == nil {
				winners = append(winners, i)
			} else if !errors.Is(err, errConflict) {
				failure = err
			}
		}
		switch len(winners) {
		case 0:
			return failure
		case 1:
			won = versions[winners[0]]
			return r.shows(ctx, won, texts[winners[0]])
		}
		return lie("ignores the condition of a write: %d of %d simultaneous conditional writes succeeded, but only one should",
			len(winners), racers)
	})
	return won, err
}

// shows returns an error unless a read has what was just written.
func (r race) shows(ctx context.Context, version string, text []byte) error {
	is, now, err := r.read(ctx, r.name)
	if err == nil && (now != version || !bytes.Equal(is, text)) {
		return lie("confirmed a write, but the next read did not return what was written")
	}
	return err
}

// refused returns an error unless the store refuses to swap the version. does says what it has done otherwise.
func (r race) refused(ctx context.Context, version, does string) error {
	return patiently(ctx, func() error {
		switch _, err := r.swap(ctx, r.name, condition{version, r.unquoted}, []byte(rand.Text())); {
		case err == nil:
			return lie("ignores the condition of a write: %s", does)
		case errors.Is(err, errConflict):
			return nil
		default:
			return err
		}
	})
}
