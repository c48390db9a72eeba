package guardian

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/smallpages"
	"github.com/solovip/solovip/internal/log/outlet"
)

// worker is a worker and the state of its present process.
type worker struct {
	Worker

	cmd     *exec.Cmd // nil: no process is running
	here    bool      // it handles signals
	up      bool      // it has sent its first beat
	ready   bool      // it has sent READY=1
	stopped bool      // it was told to stop
	killed  bool      // it was killed
	fate    fate      // whether it is ending
	final   bool      // it has said that it is ending for good
	again   bool      // it has asked for the whole program to be executed again
	rests   bool      // it has said that there is nothing to do
	changed bool      // it has received SIGHUP
	leaving int       // during a take-over: ticks until it is killed; 0: no limit
	missed  int       // ticks since its last message
	lived   int       // ticks since its start

	extra time.Duration // by how much its process may be silent for longer than Config.Limit

	attendance attendance

	ever    bool // one of its processes has been ready
	crashes int  // consecutive crashes
	wait    int  // without a process: ticks until the next start
}

// heard is a message from a worker's process. An empty word reports the end of the process.
type heard struct {
	from *worker
	word string
}

// start starts the worker's next process. Its messages and its end are sent to into.
//
// Call it only from guardian.startHere.
func (w *worker) start(program string, pause time.Duration, output io.Writer, into chan<- heard) error {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err == nil {
		err = unix.SetNonblock(ends[0], true) // then waiting for a message needs no thread
	}
	if err != nil {
		return fmt.Errorf("cannot create the socket to the worker process %s: %w", w.Name, err)
	}
	ours, theirs := os.NewFile(uintptr(ends[0]), "link"), os.NewFile(uintptr(ends[1]), "link")
	cmd := exec.Command(program, w.Args...) //nolint:noctx // it is ended by signals
	cmd.Args[0] = os.Args[0]
	cmd.Env = append(environment(), pauseName+"="+strconv.FormatInt(pause.Milliseconds(), 10))
	cmd.Env = append(cmd.Env, smallpages.Environ()...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.ExtraFiles = []*os.File{theirs, os.Stderr}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	said := make(chan struct{})
	if output == nil {
		close(said)
	} else if err := relay(cmd, output, said); err != nil {
		_ = theirs.Close()
		_ = ours.Close()
		return fmt.Errorf("cannot create the pipe for the output of the worker process %s: %w", w.Name, err)
	}
	err = cmd.Start()
	_ = theirs.Close() // the worker has its own copy, unless its start failed
	if output != nil {
		_ = cmd.Stderr.(*os.File).Close() // the same; closing the last copy ends the relay
	}
	if err != nil {
		_ = ours.Close()
		return fmt.Errorf("cannot start solovip's worker process %s: %w", w.Name, err)
	}
	w.cmd = cmd
	w.here, w.up, w.ready, w.stopped, w.killed, w.final, w.again, w.missed, w.lived = false, false, false, false, false, false, false, 0, 0
	w.rests, w.changed, w.leaving = false, false, 0
	w.fate = running
	go func() {
		buf := make([]byte, 4096)
		for {
			n, err := ours.Read(buf)
			if err != nil {
				break
			}
			into <- heard{w, string(buf[:n])}
		}
		_ = ours.Close()
		_ = cmd.Wait() // ProcessState has the result
		select {       // wait for the last output before reporting the end
		case <-said:
		case <-time.After(lastWords): // a process that it has started still holds the pipe open
		}
		into <- heard{w, ""}
	}()
	return nil
}

// relay connects the process's output to output through a pipe that is always read, so that no worker blocks when
// nobody reads this process's log. It closes said when no more output can come.
func relay(cmd *exec.Cmd, output io.Writer, said chan<- struct{}) error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = w, w
	if toJournal() {
		cmd.Env = append(cmd.Env, journalName+"="+outlet.Stream(w.Fd())) // what is written here reaches the journal
	}
	go func() {
		defer close(said)
		defer r.Close()
		in := bufio.NewReaderSize(r, longestLine)
		for {
			line, err := in.ReadSlice('\n')
			if len(line) > 0 {
				_, _ = output.Write(line) // output drops and counts what it cannot write
			}
			if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
				return
			}
		}
	}()
	return nil
}

// longestLine is the longest line that is written in one piece, not mixed with lines of others.
const longestLine = 64 << 10

// journalName is the environment variable in which systemd names the file that leads to the journal, see systemd.exec(5).
const journalName = "JOURNAL_STREAM"

// toJournal reports whether this process's standard error leads to the journal.
func toJournal() bool {
	stream := os.Getenv(journalName)
	return stream != "" && stream == outlet.Stream(os.Stderr.Fd())
}

// environment returns this process's environment without the variables that are only for the guardian.
func environment() []string {
	return slices.DeleteFunc(os.Environ(), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return name == "NOTIFY_SOCKET" || name == "WATCHDOG_USEC" || name == "WATCHDOG_PID" || name == pauseName
	})
}

// signal sends a signal to the process, if there is one that handles signals.
func (w *worker) signal(s os.Signal) {
	if w.cmd != nil && w.here {
		_ = w.cmd.Process.Signal(s) // the process may just have ended
	}
}

// stop tells the process to stop in order, once, and only when it handles signals.
func (w *worker) stop() {
	if w.here && !w.stopped {
		w.stopped = true
		w.signal(syscall.SIGTERM)
	}
}

// leave tells the process to end and leave everything as it is, within leaveMax.
func (w *worker) leave() {
	if w.leaving == 0 {
		w.leaving = ticks(leaveMax)
		w.signal(TakeOver)
	}
}

// kill kills the process. With stacks, the process first prints where its goroutines are.
func (w *worker) kill(stacks bool) {
	if w.cmd == nil || w.killed {
		return
	}
	w.killed = true
	process := w.cmd.Process
	if !stacks {
		_ = process.Kill() // the process may just have ended
		return
	}
	_ = process.Signal(syscall.SIGQUIT)
	time.AfterFunc(lastWords, func() { _ = process.Kill() })
}

// lastWords is how long a hung process has to print its stacks.
const lastWords = 100 * time.Millisecond

// code returns the exit code for how the process ended.
func (w *worker) code() int {
	if code := w.cmd.ProcessState.ExitCode(); code >= 0 {
		return code
	}
	return 1 // killed by a signal
}
