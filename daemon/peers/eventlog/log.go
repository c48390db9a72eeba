package eventlog

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/disk/linelog"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/log/repeats"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// This file records new entries, keeps the recent ones in memory, and writes them to disk in the background.

const (
	// maxEntries limits the entries in memory, and also those that wait for a slow disk. The files hold fewer entries than that.
	maxEntries = 40_000
	// writeAfter is how long a new entry waits before it is written. Each write is synced, and if the entry is about a move of a VIP, that
	// move should get the disk first.
	writeAfter = 400 * time.Millisecond
	// retryAfter is the pause after a write that has failed.
	retryAfter = 10 * time.Second
	// clockStep is the smallest jump of the wall clock that is recorded as an entry.
	clockStep = 500 * time.Millisecond
)

// Log is a member's copy of the history. It is safe for concurrent use.
type Log struct {
	self     string
	stateDir string
	run      timeline.Run
	logger   *slog.Logger
	file     *linelog.Log
	wall     func() time.Time // the wall clock
	toWrite  chan struct{}    // wakes Run, because there are entries to write
	stops    chan struct{}    // makes Run write at once: this member is shutting down, and may be killed at any moment
	news     chan struct{}    // wakes the exchange, because there are entries to announce
	inbox    chan message
	shared   atomic.Bool // RunMesh has been called

	writing sync.Mutex       // held during I/O; guards batch
	batch   []timeline.Entry // the entries that were passed to file, but could not be written yet

	mu        sync.Mutex       // guards the fields below; never held during I/O
	heads     timeline.Log     // the last entry that this member has of each run
	seq       uint64           // the number of this run's last entry
	version   uint64           // grows whenever heads changes
	recent    []timeline.Entry // the latest entries, which other members are likely to ask for
	unwritten []timeline.Entry
	// Fetched entries from before horizon are not kept, because they would push newer ones out of the files. It is zero while the files
	// have room.
	horizon  time.Time
	lateAt   time.Time // see Yield
	stopping bool
	booted   time.Time // when the host booted, according to the current setting of the wall clock
}

// New returns the log of the member self. It opens nothing.
func New(self, stateDir string, logger *slog.Logger) *Log {
	path := Path(stateDir)
	return &Log{
		self: self, stateDir: stateDir, logger: repeats.New(logger),
		run:     timeline.Run(rand.Uint64N(1<<53) + 1), // 53 bits, because some JSON parsers round larger numbers
		file:    linelog.New(linelog.Config{Dir: filepath.Dir(path), Name: filepath.Base(path)}),
		wall:    func() time.Time { return time.Now().Round(0) },
		stops:   make(chan struct{}, 1),
		toWrite: make(chan struct{}, 1), news: make(chan struct{}, 1), inbox: make(chan message, maxInbox),
	}
}

// Self returns the name of this member.
func (l *Log) Self() string { return l.self }

// Wall converts a time on the boot clock to the wall clock. Unlike boottime.Wall, it uses a fixed offset between the clocks, so two times
// that are close together keep their order.
func (l *Log) Wall(at time.Time) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.followClock()
	return l.booted.Add(at.Sub(boottime.At(0)))
}

// Note records entries of this member. If an entry has no Time, it is derived from the entry's At, or else from the current time. Note
// never waits for the disk.
func (l *Log) Note(entries ...timeline.Entry) {
	for i := range entries {
		e := entries[i].Trimmed()
		if e.At.IsZero() {
			e.At = boottime.Now()
		}
		at := l.Wall(e.At)
		if e.Time.IsZero() {
			e.Time = at
		}
		// Strip the monotonic reading, because the time is compared with times from files, which have none.
		e.Time = e.Time.Round(0)
		stops := e.What == status.Stopping && e.Member == l.self
		l.mu.Lock()
		l.addOwn(e)
		l.stopping = l.stopping || stops
		l.mu.Unlock()
		if stops {
			wait.Wake(l.stops)
		}
	}
}

// addOwn gives an entry the next number of this run, and stores it. The caller holds mu.
func (l *Log) addOwn(e timeline.Entry) {
	l.seq++
	e.By = l.self
	e.Run = l.run
	e.Seq = l.seq
	e.Own = true
	l.keep(l.heads.Add([]timeline.Entry{e}))
}

// followClock detects that the wall clock has been set. It then shifts the times of the entries in memory by the same amount, and records
// the jump as an entry. The caller holds mu.
func (l *Log) followClock() {
	before := boottime.Now()
	booted := l.wall().Add(-before.Sub(boottime.At(0)))
	interrupted := boottime.Now().Sub(before) > time.Millisecond
	step := booted.Sub(l.booted)
	switch {
	case interrupted: // the two clocks were not read at the same time
		l.followClock()
	case l.booted.IsZero():
		l.booted = booted
	case step.Abs() >= clockStep:
		step = step.Round(time.Millisecond)
		l.booted = l.booted.Add(step)
		l.horizon = time.Time{}
		l.recent = slices.Clone(l.recent) // other goroutines may be reading the old slice
		for i := range l.recent {
			l.recent[i].Time = l.recent[i].Time.Add(step)
		}
		e := timeline.New(status.ClockSet, l.self, fmt.Sprintf("by %+.1f s", step.Seconds()))
		e.Time = l.wall()
		e.StepMS = step.Milliseconds()
		l.addOwn(e)
	}
}

// keep queues new entries for the disk, and has them announced to the other members. The caller holds mu.
func (l *Log) keep(fresh []timeline.Entry) {
	if len(fresh) == 0 {
		return
	}
	l.version++
	if l.shared.Load() {
		l.recent = latest(append(l.recent, fresh...))
	}
	l.unwritten = latest(append(l.unwritten, fresh...))
	wait.Wake(l.toWrite)
	wait.Wake(l.news)
}

func latest(entries []timeline.Entry) []timeline.Entry {
	return entries[max(0, len(entries)-maxEntries):]
}

// load reads the files into memory.
func (l *Log) load() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	found, err := readFiles(l.stateDir)
	if err != nil {
		l.logger.Warn("the cluster's event history cannot be read, so other members cannot fetch older events from this host",
			"err", err)
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	all := slices.Concat(found.entries, l.batch, l.unwritten)
	timeline.Replay(all)
	l.heads.Add(all)
	l.version++
	l.recent = all
	if found.full && len(all) > 0 && all[0].Time.Before(l.wall()) {
		l.horizon = all[0].Time
	}
	return nil
}

// Flush writes the waiting entries, and reports whether that has worked. It closes the file afterwards, because a witness may have the logs
// of a thousand clusters.
func (l *Log) Flush() bool {
	l.writing.Lock()
	defer l.writing.Unlock()
	// l.file buffers only a limited amount after a failed write. So it gets the next batch only when the previous one is on disk.
	err := l.file.Retry()
	for err == nil {
		l.batch = l.nextBatch()
		if len(l.batch) == 0 {
			break
		}
		err = l.file.Append(encode(l.batch))
	}
	if err == nil {
		err = l.file.Close()
	}
	if err != nil {
		l.logger.Warn("the cluster's event history cannot be written: new events are kept in memory for now", "err", err)
	}
	return err == nil
}

// nextBatch removes and returns the entries for one write. A write has to be much smaller than a file, so their number is limited.
func (l *Log) nextBatch() []timeline.Entry {
	const most = 256
	l.mu.Lock()
	defer l.mu.Unlock()
	batch := l.unwritten[:min(len(l.unwritten), most)]
	l.unwritten = l.unwritten[len(batch):]
	if len(l.unwritten) == 0 {
		l.unwritten = nil
	}
	return batch
}

// Run writes new entries until ctx ends. Call Flush afterwards.
func (l *Log) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.toWrite:
		}
		select {
		case <-time.After(writeAfter):
		case <-l.stops:
		case <-ctx.Done():
		}
		written := l.Flush()
		if !written {
			wait.Pause(ctx, retryAfter)
			wait.Wake(l.toWrite)
		}
	}
}
