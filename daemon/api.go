package daemon

import (
	"errors"
	"log/slog"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
)

// Options says what to run. The daemon is normally one of the worker processes of the guardian, a parent process that replaces a worker
// which dies or hangs.
type Options struct {
	File     string // the configuration
	RunDir   string // sockets, locks and run state; lost at a reboot
	StateDir string // tokens and the witness's data; has to survive a reboot
	ConfigID string // selects @id lines; empty: the host name
	Version  string // of the program, for the status
	Logger   *slog.Logger
	Reload   <-chan struct{} // each value requests a reload
	Dump     <-chan Dump     // each value requests a dump file

	// Notify reports a state to the service manager, in the format of sd_notify(3).
	Notify func(state string)
	// AskReload has the guardian ask all its workers for a reload; nil: this is the only one. It must not block.
	AskReload func() error
	// Beat tells the guardian every 400 ms that the loop is running.
	Beat func()
	// TakeOver requests a live upgrade: the daemon leaves everything it holds in place for its successor. Run then returns ErrLeft.
	TakeOver <-chan struct{}
	// Pause is how long to wait after cleaning up, before the node takes part in elections. The guardian sets it after repeated crashes.
	Pause time.Duration
	// Keepalived says how to read the configuration if the program was started under the name keepalived, and is nil otherwise.
	Keepalived *config.Keepalived
}

// shared returns what the parts of a daemon need.
func (o Options) shared() member.Options {
	return member.Options{File: o.File, ConfigID: o.ConfigID, RunDir: o.RunDir, StateDir: o.StateDir, Version: o.Version, Logger: o.Logger, Reload: o.Reload, Notify: o.Notify, Keepalived: o.Keepalived}
}

// Dump is one of keepalived's dump files.
type Dump uint8

// The dump files.
const (
	DumpState         Dump = iota // configuration and state of all instances
	DumpStats                     // the counters
	DumpJSON                      // both
	DumpStatsAndClear             // the counters, which then begin at 0 in the dump files
)

// ErrLeft is returned by Run when it has left everything it held in place for a successor. The process has to end
// at once and must not tell the peers: they have to see an unchanged holder until the successor takes over, or
// until the permission recorded in the run state ends.
var ErrLeft = errors.New("the VIPs were left in place for the next solovip process")
