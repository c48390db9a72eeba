package netns

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/solovip/solovip/lab/verify"
)

// voice is a way to ask who has the VIP. Only one goroutine uses it.
type voice interface {
	// ask sends question number seq. If that fails, the question counts as unanswered.
	ask(seq uint32)
	// listen waits for an answer until the deadline. It returns the number of the question and the name of the node
	// that answered, or os.ErrDeadlineExceeded.
	listen(deadline time.Time) (seq uint32, node string, err error)
}

// asker asks at a constant rate and records who answers.
type asker struct {
	vip      int // index of the VIP in the scenario
	source   verify.Source
	voice    voice
	every    time.Duration // between questions
	patience time.Duration // how long an answer may take

	open  []verify.Probe // questions without a result yet, in order; the first one has the number first
	first uint32
}

// patienceLeft is the shortest time to look for answers. So answers that arrived while this process was held up are
// read before their question is given up.
const patienceLeft = 200 * time.Microsecond

// run asks until ctx is done. It does not record questions that are still open then.
func (a *asker) run(ctx context.Context, o *observer) error {
	next := o.now()
	for ctx.Err() == nil {
		if now := o.now(); now >= next {
			a.open = append(a.open, verify.Probe{Source: a.source, Sent: now})
			a.voice.ask(a.first + uint32(len(a.open)) - 1)
			next = max(next+a.every, now)
		}
		wait := max(next-o.now(), patienceLeft)
		before := o.now()
		seq, node, err := a.voice.listen(time.Now().Add(wait))
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			// No answer was waiting, so old questions without an answer will not get one.
			a.conclude(o, before-a.patience)
		case err != nil:
			return fmt.Errorf("cannot receive replies to the client's %s probes: %w", a.source, err)
		default:
			if i := seq - a.first; i < uint32(len(a.open)) {
				p := &a.open[i]
				p.Answers = append(p.Answers, verify.Answer{Node: node, At: o.now()})
			}
		}
	}
	return nil
}

// conclude records the questions that were sent before an instant.
func (a *asker) conclude(o *observer, before time.Duration) {
	n := 0
	for n < len(a.open) && a.open[n].Sent < before {
		n++
	}
	if n == 0 {
		return
	}
	o.recordOf(a.vip, func(r *verify.Recorder) {
		for _, p := range a.open[:n] {
			r.Probe(p)
		}
	})
	a.open = append(a.open[:0], a.open[n:]...)
	a.first += uint32(n)
}
