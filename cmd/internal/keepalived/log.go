package keepalived

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/daemon/guardian"
	"github.com/solovip/solovip/internal/log/journal"
	"github.com/solovip/solovip/internal/log/outlet"
)

// Logging is what the command line says about the log.
type Logging struct {
	Console  bool   // log to standard error instead of syslog
	File     string // if not empty, log to this file instead of either
	Facility string // the value of --log-facility; empty means "daemon"
}

// Open returns the destination for the log of the daemon's main process.
//
// The default is syslog. Lines that syslog does not accept go to standard error, which is what happens in a container without /dev/log. If
// standard error is connected to the journal and no facility is set, the lines go to the journal instead, with their fields.
func (l Logging) Open() (*outlet.Outlet, error) {
	facility, err := facilityOf(l.Facility)
	switch {
	case err != nil:
		return nil, err
	case l.File != "":
		fd, err := unix.Open(l.File, unix.O_WRONLY|unix.O_CREAT|unix.O_APPEND|unix.O_CLOEXEC|unix.O_NOFOLLOW, 0o600)
		if err != nil {
			return nil, fmt.Errorf("cannot open --log-file %s: %w", l.File, err)
		}
		return outlet.New(fd), nil
	case l.Console, l.Facility == "" && os.Getenv("JOURNAL_STREAM") == outlet.Stream(os.Stderr.Fd()):
		return guardian.Log(), nil
	}
	syslog, err := journal.OpenSyslog("/dev/log", "Keepalived", facility)
	if err != nil {
		return nil, err
	}
	return outlet.NewJournal(unix.Stderr, syslog), nil
}

// facilityOf returns the number of a facility: see RFC 5424, section 6.2.1.
func facilityOf(name string) (int, error) {
	const user, daemon, local0 = 1, 3, 16
	switch n, err := strconv.ParseUint(strings.TrimPrefix(name, "local"), 10, 3); {
	case name == "" || name == "daemon":
		return daemon, nil
	case name == "user":
		return user, nil
	case err == nil:
		return local0 + int(n), nil
	}
	return 0, fmt.Errorf("there is no log facility %q: use 0 to 7, local0 to local7, user or daemon", name)
}
