package guardian

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/log/journal"
	"github.com/solovip/solovip/internal/log/outlet"
)

// linkFD is the descriptor of a worker's end of the link, after the three standard files.
const linkFD = 3

// logFD is the guardian's standard error in a worker. The worker's own standard error is a pipe to the guardian.
const logFD = linkFD + 1

// pauseName is the environment variable for the worker's pause, see Link.Pause.
const pauseName = "SOLOVIP_WORKER_PAUSE"

// Messages from a worker on the link. A message that contains "=" is passed to the service manager, see sd_notify(3).
const (
	wordHere  = "here"  // it handles signals from now on
	wordBeat  = "beat"  // its loop is running
	wordFinal = "final" // it is ending, and a restart would not help
	wordAgain = "again" // it is ending so that this program is executed again
	wordRest  = "rest"  // it is ending, and has nothing to do until the configuration changes
)

// Link is a worker's connection to the guardian. Its methods may be called at any time and never block: if the
// guardian does not read, messages are lost.
type Link struct {
	fd   int
	file *os.File // of fd, which stays open as long as this is kept
	gone chan struct{}

	// Pause is how long the worker has to wait between its clean-up and taking part, because several predecessors
	// in a row have crashed.
	Pause time.Duration
}

// Log returns an outlet for log output that never blocks this process. It writes to standard error, or sends lines with
// fields if that is the journal. In a worker it switches to the guardian's standard error if the guardian has died. Call it
// once, before anything else is started.
func Log() *outlet.Outlet {
	if _, ok := os.LookupEnv(pauseName); !ok {
		if toJournal() {
			if j, err := journal.Open(journal.Socket); err == nil { // else the lines get there without fields
				return outlet.NewJournal(unix.Stderr, j)
			}
		}
		return outlet.New(unix.Stderr)
	}
	unix.CloseOnExec(logFD)
	return outlet.NewPrivate(unix.Stderr, logFD)
}

// Inherit returns the link of a process that a guardian has started. Call it once, before anything else is started:
// processes started later do not inherit the link.
func Inherit() (*Link, error) {
	text, ok := os.LookupEnv(pauseName)
	if !ok {
		return nil, errors.New("--worker is only for processes that solovip starts itself: run the command without --worker")
	}
	_ = os.Unsetenv(pauseName) // cannot fail for a constant name
	// The guardian executes /proc/self/exe, so the kernel calls this process "exe". Only ps and top show the name.
	_ = os.WriteFile("/proc/self/comm", []byte(filepath.Base(os.Args[0])), 0)
	ms, err := strconv.Atoi(text)
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", pauseName, err)
	}
	unix.CloseOnExec(linkFD)
	if _, err := unix.GetsockoptInt(linkFD, unix.SOL_SOCKET, unix.SO_TYPE); err != nil {
		return nil, fmt.Errorf("cannot check the socket to solovip's supervisor process: %w", err)
	}
	// A read that blocks would stop all goroutines on a host with one processor, until Go notices it after up to 20 ms.
	if err := unix.SetNonblock(linkFD, true); err != nil {
		return nil, fmt.Errorf("cannot set up the socket to solovip's supervisor process: %w", err)
	}
	l := &Link{fd: linkFD, file: os.NewFile(linkFD, "link"), gone: make(chan struct{}), Pause: time.Duration(ms) * time.Millisecond}
	go func() {
		defer close(l.gone)
		_, _ = l.file.Read(make([]byte, 1)) // the guardian never sends, so this returns when the link is closed
	}()
	return l, nil
}

// Gone returns a channel that is closed when the guardian has died.
func (l *Link) Gone() <-chan struct{} { return l.gone }

// Here says that this process handles signals from now on.
func (l *Link) Here() { l.say(wordHere) }

// Beat says that the loop is running. Call it at least every BeatEvery.
func (l *Link) Beat() { l.say(wordBeat) }

// Final says that this process is ending by its own decision and must not be restarted.
func (l *Link) Final() { l.say(wordFinal) }

// Again says that this process has left everything in place and is ending for its successor. See the constant Again.
func (l *Link) Again() { l.say(wordAgain) }

// Rest says that this process, a worker beside the others, is ending because it has nothing to do. The next SIGHUP
// starts it again.
func (l *Link) Rest() { l.say(wordRest) }

// Notify reports a state to the service manager, through the guardian.
func (l *Link) Notify(state string) {
	if strings.Contains(state, "=") {
		l.say(state)
	}
}

func (l *Link) say(word string) {
	// Errors are ignored: Gone reports a dead guardian, and a full queue already proves that this process is alive.
	_ = unix.Send(l.fd, []byte(word), unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
}
