package daemon

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/command/preflight"
	"github.com/solovip/solovip/internal/command/witnessd"
	"github.com/solovip/solovip/internal/daemon/loader"
	"github.com/solovip/solovip/internal/daemon/member"
	"github.com/solovip/solovip/internal/daemon/records"
	"github.com/solovip/solovip/witness/etcd"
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

// ErrConfig says that the configuration cannot be used. Its findings have been logged.
var ErrConfig = member.ErrConfig

// ErrLeft is returned by Run when it has left everything it held in place for a successor. The process has to end
// at once and must not tell the peers: they have to see an unchanged holder until the successor takes over, or
// until the permission recorded in the run state ends.
var ErrLeft = errors.New("the VIPs were left in place for the next solovip process")

// Partly is the message that is logged when the daemon starts with a configuration that has errors.
const Partly = loader.Partly

// LedgerDir returns the directory in which a daemon with this state directory keeps its records of fencings. A fencing is a forced release
// of VIPs and services, or the switching off of another node by a fence agent.
func LedgerDir(stateDir string) string { return records.LedgerDir(stateDir) }

// Check returns the reasons why a node could not start with a configuration that has no errors, or could never hold
// anything. It uses the code that starts the node. self is the name of the cluster node to check for. If self is empty,
// Check checks for this host, including the files and the device that the configuration names. It changes nothing.
func Check(site *config.Site, self string) []config.Finding {
	return preflight.Check(site, self)
}

// RunWitness runs the witness of all clusters in the configuration until ctx ends. In each cluster it is a member
// of the mesh that votes and relays; with a witness block it also runs one etcd for all of them.
func RunWitness(ctx context.Context, opt Options) error {
	return witnessd.Run(ctx, opt.shared())
}

// SetupOptions configures SetupWitness for an etcd that the operator runs.
type SetupOptions struct {
	// User and Password, or else CertFile and KeyFile, identify someone who may change etcd's users. Default: the
	// certificate of the witness block.
	User, Password    string
	CertFile, KeyFile string
	Enable            bool         // turn authentication on
	DryRun            bool         // only report what would be done
	Say               func(string) // called with a line for each step
}

// SetupWitness configures access to the etcd of the witness block: the cluster's nodes get access, and nobody else
// can reach their records. On a node it then checks that the node's own certificate gives access.
func SetupWitness(ctx context.Context, cfg *config.Config, opt SetupOptions) error {
	return witnessd.Setup(ctx, cfg, etcd.Setup{
		Config: etcd.Config{CertFile: opt.CertFile, KeyFile: opt.KeyFile}, User: opt.User, Password: opt.Password, Enable: opt.Enable, DryRun: opt.DryRun, Say: opt.Say,
	})
}
