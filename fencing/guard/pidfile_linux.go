package guard

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// staleAfter is the tolerance when the start time of a process is compared with the time of
// its pid file. The clocks are coarse.
const staleAfter = 2 * time.Second

// readPIDFile returns the living process that a pid file names, or a zero process. If the process started
// after the file was written, the file is stale and the process is another one with the same ID, but see namedLike.
// sure reports whether only root could have written the file. A file that another user can write is only a hint, because
// that user could have any process killed by it.
//
// The file may be on a disk that does not answer, and the service has to be stopped all the same. So there is an error after
// pidFileAnswers, and at once while that attempt hangs.
func readPIDFile(file string) (p process, sure bool, err error) {
	if _, hangs := hanging.Load(file); !hangs {
		type result struct {
			p    process
			sure bool
			err  error
		}
		done := make(chan result, 1)
		go func() {
			p, sure, err := readPID(file)
			done <- result{p, sure, err}
		}()
		select {
		case r := <-done:
			return r.p, r.sure, r.err
		case <-time.After(pidFileAnswers):
			hanging.Store(file, true)
			go func() { <-done; hanging.Delete(file) }()
		}
	}
	return process{}, false, fmt.Errorf("pid file %s %w: its file system does not answer", file, errUnreadable)
}

const pidFileAnswers = 2 * time.Second

// errUnreadable means that a pid file may name a living process, but the host does not tell. A file that is no pid file at all
// gives another error.
var errUnreadable = errors.New("cannot be read")

// hanging has the pid files of which a read hangs. It is global, like the threads that these reads block.
var hanging sync.Map //nolint:gochecknoglobals // see above

// readPID is readPIDFile without a time limit.
func readPID(file string) (p process, sure bool, err error) {
	// The owner of the directory can put anything there, for example a named pipe.
	f, err := os.OpenFile(file, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	switch {
	case errors.Is(err, os.ErrNotExist), errors.Is(err, unix.ENOTDIR):
		return process{}, true, nil
	case errors.Is(err, unix.ELOOP), errors.Is(err, unix.ENXIO): // a link, a socket
		return process{}, false, fmt.Errorf("pid file %s is not a regular file", file)
	case err != nil:
		return process{}, false, fmt.Errorf("the pid file %w: %w", errUnreadable, err)
	}
	defer f.Close()
	text := make([]byte, 64) // longer than any process ID
	n, err := f.Read(text)
	info, statErr := f.Stat() // after reading, because the file may have been written in between
	if statErr == nil && !info.Mode().IsRegular() {
		return process{}, false, fmt.Errorf("pid file %s is not a regular file", file)
	}
	if statErr != nil || err != nil && !errors.Is(err, io.EOF) {
		return process{}, false, fmt.Errorf("the pid file %w: %w", errUnreadable, errors.Join(err, statErr))
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	sure = ok && (st.Uid == 0 || int(st.Uid) == os.Geteuid())
	line, _, _ := strings.Cut(strings.TrimSpace(string(text[:n])), "\n")
	if line == "" {
		return process{}, sure, nil // the file is just being written
	}
	pid, err := strconv.Atoi(strings.TrimSpace(line))
	if err != nil || pid <= 1 || pid == os.Getpid() {
		return process{}, sure, fmt.Errorf("pid file %s: %.40q is not the process ID of a service", file, line)
	}
	p, err = stat(pid)
	current := err == nil && p.started().Sub(info.ModTime()) <= staleAfter
	if err == nil && !current {
		current, err = p.namedLike(file)
	}
	switch {
	case err != nil && !exited(err):
		return process{}, sure, fmt.Errorf("the process in pid file %s %w: %w", file, errUnreadable, err)
	case p.dead || !current:
		return process{}, sure, nil
	}
	return p, sure, nil
}

// namedLike reports whether the pid file or its directory has the name of the process, as nginx.pid has that of nginx. Such a
// file counts whatever its age: when the wall clock is set forward, as often soon after a boot, every pid file looks stale.
func (p process) namedLike(file string) (bool, error) {
	const longest = 15 // the kernel cuts the name of a process
	text, err := os.ReadFile("/proc/" + strconv.Itoa(p.pid) + "/comm")
	names := []string{strings.TrimSuffix(filepath.Base(file), ".pid"), filepath.Base(filepath.Dir(file))}
	return err == nil && slices.ContainsFunc(names, func(name string) bool {
		return name[:min(len(name), longest)] == strings.TrimSuffix(string(text), "\n")
	}), err
}

// started returns when the process started, by the current wall clock.
func (p process) started() time.Time {
	const ticksPerSecond = 100 // USER_HZ is the same on all architectures that Go supports
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		panic("cannot read the kernel's clock CLOCK_BOOTTIME: " + err.Error())
	}
	since := time.Duration(p.ticks) * time.Second / ticksPerSecond
	return time.Now().Add(since - time.Duration(now.Nano()))
}

// follow updates the main process from the pid file. A process that was named once is remembered until the
// service is verified to be stopped, because its children may outlive both the process and the file.
//
// If a user other than root could have written the file, it only counts if it names a process that this guard has
// started. Whether the service has stopped is then decided by the processes, not by the file. The caller holds mu.
func (c *commands) follow() {
	if c.cfg.PIDFile == "" {
		return
	}
	p, sure, err := readPIDFile(c.cfg.PIDFile)
	if err == nil && !sure && p.pid != 0 && !c.started(p) {
		err = fmt.Errorf("pid file %s is writable by a user other than root, and names process %d, which this guard has not started",
			c.cfg.PIDFile, p.pid)
	}
	switch {
	case err != nil:
		if c.pidFileErr == nil || c.pidFileErr.Error() != err.Error() {
			c.cfg.Logger.Warn("ignoring a pid file; only processes that this guard has started count", "err", err)
		}
		c.pidFileErr = err
		return
	case p.pid == 0:
		if c.rec == nil {
			c.pidFileErr = nil
		}
		return
	}
	c.pidFileErr = nil
	if c.pidFamily == nil || c.pidFamily.leader != p.pid || c.pidFamily.ticks != p.ticks {
		c.pidFamily = &family{leader: p.pid, ticks: p.ticks, known: map[int]uint64{}}
		c.publish()
	}
}

// unnamed returns why the main process is unknown, if only the pid file could name it.
func (c *commands) unnamed() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.rec == nil && !c.stopped && errors.Is(c.pidFileErr, errUnreadable):
		return c.pidFileErr // somebody else may have started the service
	case c.rec == nil, c.pidFamily != nil, c.rec.Contained, c.rec.Phase == phaseForeground:
		return nil
	}
	return c.pidFileErr
}

// started reports whether this guard has started the process. The mark only counts before the service is up:
// later, the service could start further processes with the same mark. The caller holds mu.
func (c *commands) started(p process) bool {
	if c.rec == nil {
		return false
	}
	grouped, _ := c.fam.grouped() // if the group cannot be read, nothing is known
	return slices.ContainsFunc(grouped, func(o process) bool { return o.pid == p.pid }) ||
		c.pidFamily != nil && (p.pid == c.pidFamily.leader || p.session == c.pidFamily.leader) && p.ticks >= c.pidFamily.ticks ||
		c.pidFamily == nil && hasMark(p.pid, c.rec.Mark)
}
