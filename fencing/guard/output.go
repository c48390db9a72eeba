package guard

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/descriptor"
)

// Limits for the output of commands in the log. What exceeds them is dropped and counted.
const (
	lineBytes      = 1024 // of a line
	linesPerPeriod = 200
	linePeriod     = 10 * time.Second
)

// starts is what the log calls the start command.
const starts = "start"

// output logs the output of commands, line by line.
type output struct {
	log  *slog.Logger
	kept string // the command whose last lines are kept
	wg   sync.WaitGroup

	// mu guards the fields below.
	mu      sync.Mutex
	closed  bool
	readers map[io.Closer]bool
	said    []string      // the last lines of the latest start command
	ended   chan struct{} // closed when there will be no more; nil: there was no start command
}

// saidLines is how many lines of the start command are kept, to explain a start that fails.
const saidLines = 50

func newOutput(log *slog.Logger) *output {
	return &output{log: log, kept: starts, readers: map[io.Closer]bool{}}
}

// follow reads r in the background until it ends, and closes it.
func (o *output) follow(r io.ReadCloser, what string, level slog.Level) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		_ = r.Close()
		return
	}
	o.readers[r] = true
	ended := make(chan struct{})
	if what == o.kept {
		o.said, o.ended = nil, ended
	}
	o.wg.Go(func() {
		defer close(ended)
		copyLines(r, func(line string, dropped int) {
			if what == o.kept {
				o.keep(line)
			}
			o.log.Log(context.Background(), level, "guard output", "command", what, "line", line, "dropped", dropped)
		}, time.Now)
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.readers, r)
		_ = r.Close()
	})
}

// keep notes a line of a start command.
func (o *output) keep(line string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.said = append(o.said[max(0, len(o.said)-saidLines+1):], line)
}

// lines returns what the latest start command has written last. All its processes have ended.
func (o *output) lines(ctx context.Context) []string {
	o.mu.Lock()
	ended := o.ended
	o.mu.Unlock()
	select {
	case <-ended:
	case <-ctx.Done():
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.said)
}

// lastWords is how long the output of a command is waited for after its end, if a daemon that it has started keeps the pipe open.
const lastWords = 100 * time.Millisecond

// runSaying runs a command as run does. It logs its output, and returns the last lines.
func runSaying(ctx context.Context, log *slog.Logger, what string, args, env []string) ([]string, error) {
	o := newOutput(log)
	o.kept = what
	var pipe *os.File
	err := run(ctx, args, env, func(r *os.File) {
		pipe = r
		o.follow(r, what, slog.LevelInfo)
	})
	briefly, cancel := context.WithTimeout(ctx, lastWords)
	defer cancel()
	if said := o.lines(briefly); pipe == nil || hasWriter(pipe) {
		return said, err
	}
	return o.lines(ctx), err // the end is certain, but the reader may be late
}

// hasWriter reports whether a process may still write into the pipe.
func hasWriter(pipe *os.File) bool {
	ask := []unix.PollFd{{Revents: unix.POLLHUP}} // it stays so if the reader has reached the end, and has closed the pipe
	_ = descriptor.Use(pipe, func(fd int) error {
		ask[0] = unix.PollFd{Fd: int32(fd)}
		_, err := unix.Poll(ask, 0)
		return err
	})
	return ask[0].Revents&unix.POLLHUP == 0
}

// close stops all reading.
func (o *output) close() {
	o.mu.Lock()
	o.closed = true
	for r := range o.readers {
		_ = r.Close()
	}
	o.mu.Unlock()
	o.wg.Wait()
}

// copyLines calls emit for each line until r ends. Lines are cut to lineBytes, and at most linesPerPeriod are
// passed on in each period. dropped is the number of lines dropped since the last call of emit.
func copyLines(r io.Reader, emit func(line string, dropped int), now func() time.Time) {
	in := bufio.NewReaderSize(r, lineBytes)
	var begin time.Time
	count, dropped, inside := 0, 0, false
	for {
		part, err := in.ReadSlice('\n')
		if len(part) > 0 && !inside {
			if t := now(); t.Sub(begin) >= linePeriod {
				begin, count = t, 0
			}
			if count++; count > linesPerPeriod {
				dropped++
			} else {
				emit(strings.ToValidUTF8(strings.TrimRight(string(part), "\r\n"), "?"), dropped)
				dropped = 0
			}
		}
		inside = errors.Is(err, bufio.ErrBufferFull) // the rest of a long line is skipped
		if err != nil && !inside {
			return
		}
	}
}
