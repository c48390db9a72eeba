package fifo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/script"
)

// limit is how many lines wait in memory, in addition to those in the pipe. Then the oldest one is dropped.
const limit = 1024

// openAgain is the pause before the next attempt to open a pipe.
const openAgain = time.Second

// lastLines is how long a closing pipe waits for room for the remaining lines, and for its reader.
const lastLines = time.Second

// pipe is one named pipe with its writer and its reader.
type pipe struct {
	cfg Config
	log *slog.Logger

	stop  chan struct{} // closed when no more lines will come
	more  chan struct{} // has a value when a line is waiting
	wrote chan struct{} // closed when the writer has ended
	ended chan struct{} // closed when the reader has ended
	kill  context.CancelFunc

	mu       sync.Mutex // guards the fields below
	file     *os.File
	lines    []string
	filled   time.Time // when a line came into the empty pipe
	lost     int
	unopened string // why the pipe cannot be opened; empty: it can
	unread   string // why the reader does not run; empty: it runs, or there is none
}

// open returns a pipe, which is opened in the background.
func open(cfg Config, log *slog.Logger) *pipe {
	ctx, kill := context.WithCancel(context.Background())
	o := &pipe{
		cfg: cfg, log: log, kill: kill,
		stop: make(chan struct{}), more: make(chan struct{}, 1), wrote: make(chan struct{}), ended: make(chan struct{}),
	}
	go o.run(ctx)
	return o
}

// tell queues a line.
func (o *pipe) tell(line string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.file == nil || !holds(o.file) {
		o.filled = time.Now()
	}
	if o.lines = append(o.lines, line); len(o.lines) > limit {
		o.lines = o.lines[1:]
		if o.lost++; o.lost == 1 {
			o.log.Warn("a notify FIFO is full, and its oldest lines are dropped: check that a program is reading the FIFO",
				"fifo", o.cfg.Path)
		}
	}
	wait.Wake(o.more)
}

// run opens the pipe, starts its reader, and writes until the pipe is closed and no line is waiting.
func (o *pipe) run(ctx context.Context) {
	file := o.open()
	if file == nil {
		close(o.wrote)
		close(o.ended)
		return
	}
	if len(o.cfg.Reader.Args) > 0 {
		go func() {
			defer close(o.ended)
			o.read(ctx)
		}()
	} else {
		close(o.ended)
	}
	defer close(o.wrote)
	defer func() { _ = file.Close() }() // the reader sees the end of the file after the last line
	for {
		line, ok := o.next()
		if !ok {
			return
		}
		if len(o.cfg.Reader.Args) == 0 && o.replaced(file) { // a reader of our own still has the former pipe
			_ = file.Close() // whatever is in it has no reader
			if file = o.open(); file == nil {
				return
			}
		}
		// The kernel writes a line completely or not at all, even if other processes write, too (pipe(7), PIPE_BUF).
		if _, err := file.WriteString(line); err != nil {
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				o.log.Warn("writing to a notify FIFO failed", "fifo", o.cfg.Path, "err", err)
			}
			return
		}
	}
}

// replaced reports whether the path leads to another file than this one, or to none. A reader may make its pipe anew when it starts.
func (o *pipe) replaced(file *os.File) bool {
	is, err := os.Lstat(o.cfg.Path)
	was, _ := file.Stat()
	return errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(is, was)
}

// next waits for the next line. It returns false when there will be none.
func (o *pipe) next() (string, bool) {
	for {
		o.mu.Lock()
		if len(o.lines) > 0 {
			line := o.lines[0]
			o.lines = o.lines[1:]
			o.mu.Unlock()
			return line, true
		}
		o.mu.Unlock()
		select {
		case <-o.more:
		case <-o.stop:
			if len(o.more) == 0 {
				return "", false
			}
		}
	}
}

// open opens the pipe, and creates it if necessary. It tries until it succeeds, or returns nil when the pipe is closed.
func (o *pipe) open() *os.File {
	for told := ""; ; {
		file, err := openPipe(o.cfg.Path, o.cfg.User)
		if err == nil {
			o.trouble(&o.unopened, "")
			o.mu.Lock()
			defer o.mu.Unlock()
			o.file = file
			return file
		}
		if why := err.Error(); why != told {
			told = why
			o.log.Error("a notify FIFO cannot be opened; retrying every second", "fifo", o.cfg.Path, "err", err)
			o.trouble(&o.unopened, why)
		}
		select {
		case <-time.After(openAgain):
		case <-o.stop:
			return nil
		}
	}
}

// openPipe opens a named pipe, and creates it if nothing is there.
func openPipe(path, owner string) (*os.File, error) {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		if err = makePipe(path, owner); err != nil {
			return nil, fmt.Errorf("cannot create the notify FIFO: %w", err)
		}
		info, err = os.Lstat(path)
	}
	if err == nil {
		err = isPipe(info)
	}
	if err != nil {
		return nil, err
	}
	// Opened for reading and writing, the pipe needs no reader, and keeps lines until one comes (fifo(7)).
	return os.OpenFile(path, os.O_RDWR|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0)
}

// holds reports whether something in the pipe has not been read.
func holds(file *os.File) bool {
	conn, err := file.SyscallConn()
	if err != nil {
		return false // it is closed
	}
	bytes := 0
	err = conn.Control(func(fd uintptr) { bytes, _ = unix.IoctlGetInt(int(fd), unix.TIOCINQ) }) // FIONREAD, which never fails for a pipe
	return err == nil && bytes > 0
}

// Check returns an error if something else is in the place of a named pipe, or if its directory does not exist.
func Check(path string) error {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(filepath.Dir(path))
		return err
	}
	if err != nil {
		return err
	}
	return isPipe(info)
}

func isPipe(info fs.FileInfo) error {
	if info.Mode()&fs.ModeNamedPipe == 0 {
		return errors.New("the file exists, but is not a named pipe: remove it")
	}
	return nil
}

// makePipe creates a pipe that only its owner may read and write. Another worker may create it at the same time.
func makePipe(path, owner string) error {
	if err := unix.Mkfifo(path, 0o600); err != nil {
		if errors.Is(err, fs.ErrExist) {
			return nil
		}
		return err
	}
	if owner == "" {
		return nil
	}
	cred, err := script.Credential(owner)
	if err != nil || cred == nil {
		return err
	}
	return os.Lchown(path, int(cred.Uid), int(cred.Gid))
}

// close closes the pipe, see [Pipes.Close]. It takes at most three seconds, even if the reader or the disk hangs.
func (o *pipe) close() {
	close(o.stop)
	o.mu.Lock()
	if o.file != nil {
		_ = o.file.SetWriteDeadline(time.Now().Add(lastLines)) // a closed file needs no deadline
	}
	o.mu.Unlock()
	late := time.After(lastLines)
	for _, part := range []chan struct{}{o.wrote, o.ended} {
		select {
		case <-part:
		case <-late:
			o.kill()
			select {
			case <-o.ended:
			case <-time.After(2 * time.Second):
			}
			return
		}
	}
	o.kill()
}
