package peering

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/etcd"
)

// AskWitness sends a compare-and-swap to the witness in the background, and posts the result.
func (p *Cluster) AskWitness(op witness.Operation) {
	p.bg.Go(func() {
		ctx, cancel := context.WithTimeout(p.bg.Ctx, op.Timeout)
		defer cancel()
		sent := time.Now()
		out, err := p.Witness.Do(ctx, op.Swap)
		p.Requests.add(time.Since(sent), err)
		p.bg.Post(node.WitnessDone{ID: op.ID, Outcome: out, Err: err, Refused: errors.Is(err, etcd.ErrRefused)})
	})
}

// durations are the upper bounds of the histogram of response times. A renewal normally takes a few milliseconds, and has to finish before
// the next one is due, which is after 0.6 s or more.
var durations = [...]time.Duration{ //nolint:gochecknoglobals // a table
	2 * time.Millisecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond,
	250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2500 * time.Millisecond,
}

// Requests counts the requests to the witness and their response times, for the status. It is safe for concurrent use.
type Requests struct {
	mu               sync.Mutex // guards the fields below
	answered, failed uint64
	took             time.Duration
	counts           [len(durations)]uint64
}

// add counts a request.
func (r *Requests) add(took time.Duration, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.failed++
		return
	}
	r.answered++
	r.took += took
	for i, limit := range durations {
		if took <= limit {
			r.counts[i]++
		}
	}
}

// Snapshot returns the counts.
func (r *Requests) Snapshot() *status.Requests {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &status.Requests{Answered: r.answered, Failed: r.failed, TookMS: r.took.Seconds() * 1000}
	for i, limit := range durations {
		s.Within = append(s.Within, status.Within{MS: limit.Seconds() * 1000, Count: r.counts[i]})
	}
	return s
}
