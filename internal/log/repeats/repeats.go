package repeats

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// Every is the time between two lines about the same thing.
const Every = 10 * time.Minute

// Limit is how many things are told apart. Beyond that, all lines with the same message count as the same: forged senders must
// not fill the log.
const Limit = 256

// New returns a logger that sums up repetitions, and writes to log. Two lines are about the same thing if they have the same
// message and the same values of the attributes named in about. Use the returned logger again, and do not derive others from it:
// each of them would count for itself. What has not been summed up when the process ends is lost.
func New(log *slog.Logger, about ...string) *slog.Logger {
	return slog.New(newHandler(log.Handler(), about))
}

type handler struct {
	slog.Handler
	about []string

	mu  sync.Mutex // guards all
	all map[string]*further
}

// further is what came after a line was logged.
type further struct {
	count int
	last  slog.Record
}

func newHandler(to slog.Handler, about []string) *handler {
	return &handler{Handler: to, about: about, all: map[string]*further{}}
}

// WithAttrs implements slog.Handler.
func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return newHandler(h.Handler.WithAttrs(attrs), h.about)
}

// WithGroup implements slog.Handler.
func (h *handler) WithGroup(name string) slog.Handler {
	return newHandler(h.Handler.WithGroup(name), h.about)
}

// Handle implements slog.Handler.
func (h *handler) Handle(ctx context.Context, r slog.Record) error {
	if !h.isNew(r) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// isNew reports whether a line has to be logged now. If not, it has been counted.
func (h *handler) isNew(r slog.Record) bool {
	thing := r.Message
	r.Attrs(func(a slog.Attr) bool {
		if slices.Contains(h.about, a.Key) {
			thing += fmt.Sprintf("\x00%s=%v", a.Key, a.Value)
		}
		return true
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all[thing] == nil && len(h.all) >= Limit {
		thing = r.Message
	}
	if f := h.all[thing]; f != nil {
		f.count++
		f.last = r.Clone()
		return false
	}
	h.begin(thing)
	return true
}

// begin counts anew what comes after a line. The caller holds the mutex.
func (h *handler) begin(thing string) {
	h.all[thing] = &further{}
	time.AfterFunc(Every, func() { h.sumUp(thing) })
}

// sumUp logs what has come since the last line about a thing, or forgets the thing if nothing has.
func (h *handler) sumUp(thing string) {
	h.mu.Lock()
	f := h.all[thing]
	if f.count == 0 {
		delete(h.all, thing)
	} else {
		h.begin(thing)
	}
	h.mu.Unlock()
	if f.count == 0 {
		return
	}
	times := fmt.Sprintf("%d more times", f.count)
	if f.count == 1 {
		times = "once more"
	}
	f.last.Time = time.Now()
	f.last.AddAttrs(slog.String("again", fmt.Sprintf("%s in the last %.0f minutes", times, Every.Minutes())))
	_ = h.Handler.Handle(context.Background(), f.last) // as slog.Logger does
}
