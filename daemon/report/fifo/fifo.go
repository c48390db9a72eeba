package fifo

import (
	"cmp"
	"context"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/host/script"
)

// Config is the configuration of one named pipe.
type Config struct {
	Path string
	User string // owner of the pipe if it has to be created, as "user[:group]"; empty: this process's user
	// Reader is started with the path as its last argument, and again when it fails. Without Args, the pipe is read
	// by somebody else.
	Reader script.Script
}

// Pipes are named pipes that all receive the same lines. Its methods are safe for concurrent use and, except for
// Close, never block.
type Pipes struct {
	log *slog.Logger

	mu  sync.Mutex // guards the field below
	all []*pipe
}

// New returns Pipes without any pipe.
func New(log *slog.Logger) *Pipes { return &Pipes{log: log} }

// Use replaces the set of pipes. A pipe whose configuration is unchanged keeps its reader and its waiting lines.
// Entries without a path are ignored, and so are further entries with the same path.
func (p *Pipes) Use(configs ...Config) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.all
	p.all = nil
	for i, c := range configs {
		if c.Path == "" || slices.ContainsFunc(configs[:i], func(o Config) bool { return o.Path == c.Path }) {
			continue
		}
		if same := slices.IndexFunc(before, func(o *pipe) bool { return reflect.DeepEqual(o.cfg, c) }); same >= 0 {
			p.all = append(p.all, before[same])
			continue
		}
		p.all = append(p.all, open(c, p.log))
	}
	for _, o := range before {
		if !slices.Contains(p.all, o) {
			go o.close()
		}
	}
}

// Tell writes a line to all pipes.
func (p *Pipes) Tell(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, o := range p.all {
		o.tell(line + "\n")
	}
}

// Status is the status of one pipe.
type Status struct {
	Path    string
	Waiting int    // lines that did not fit into the pipe
	Lost    int    // lines that were dropped
	Trouble string // why the pipe cannot be opened, or nobody reads it; empty: no known problem
}

// Status returns the status of the pipes whose reader has missed something or soon will.
func (p *Pipes) Status() []Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []Status
	for _, o := range p.all {
		if s := o.status(time.Now()); s.Waiting > 0 || s.Lost > 0 || s.Trouble != "" {
			all = append(all, s)
		}
	}
	return all
}

// Close closes all pipes. The remaining lines are written if they fit. Readers have a second to read them, then
// they get SIGTERM, and SIGKILL another second later.
func (p *Pipes) Close() {
	p.mu.Lock()
	all := p.all
	p.all = nil
	p.mu.Unlock()
	var closing sync.WaitGroup
	for _, o := range all {
		closing.Go(o.close)
	}
	closing.Wait()
}

// A reader that fails is started again after readAgain. The pause doubles each time, up to readLate.
const (
	readAgain = time.Second
	readLate  = time.Minute
)

// read keeps the reader running until ctx ends. A reader that exits with status 0 is not started again: it may have
// started a daemon.
func (o *pipe) read(ctx context.Context) {
	s := o.cfg.Reader
	s.Args = append(slices.Clone(s.Args), o.cfg.Path)
	for pause := readAgain; ; pause = min(2*pause, readLate) {
		begun := time.Now()
		err := s.Serve(ctx)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			o.log.Info("the script that reads a notify FIFO has exited", "fifo", o.cfg.Path, "script", s.Args[0])
			return
		}
		if time.Since(begun) > readLate {
			pause = readAgain
		}
		o.log.Warn("the script that reads a notify FIFO has failed, and will be restarted",
			"fifo", o.cfg.Path, "again_in", pause, "err", err)
		o.trouble(&o.unread, "the script that reads the FIFO has failed: "+err.Error())
		select {
		case <-time.After(pause):
			o.trouble(&o.unread, "")
		case <-ctx.Done():
			return
		}
	}
}

// trouble records in one of the pipe's fields why something does not work; empty: it works.
func (o *pipe) trouble(field *string, why string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	*field = why
}

// readWithin is how long the pipe may have unread lines. After that nobody reads it.
const readWithin = 10 * time.Second

func (o *pipe) status(now time.Time) Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := Status{Path: o.cfg.Path, Waiting: len(o.lines), Lost: o.lost, Trouble: cmp.Or(o.unopened, o.unread)}
	if s.Trouble == "" && o.file != nil && now.Sub(o.filled) > readWithin && holds(o.file) {
		s.Trouble = "no program is reading it"
	}
	return s
}
