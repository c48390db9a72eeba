package loader

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/network/adverts"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/peers/peering"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/daemon/state/recovery"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/latest"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/own"
)

// This file has the Loader, and reads the configuration at the daemon's start. A running daemon keeps a copy of its configuration in the
// run directory. If the daemon dies and the real files cannot be read in time, the next one starts from "the previous run's copy".

// Parts are the parts of the daemon that a Loader uses.
type Parts struct {
	Host     *hostnet.Host
	Recovery *recovery.Recovery
	Guards   *guarding.Guards
	Sockets  *adverts.Sockets
	Cluster  *peering.Cluster
}

// Outcome holds the results of the reloads and live upgrades since the daemon started.
type Outcome struct {
	Asked   uint64    // number of the last reload that was requested
	Done    uint64    // number of the last reload that is finished
	At      time.Time // when the last reload was requested or, if it is finished, when it finished
	Why     string    // why the last reload was refused; empty if it was accepted
	Next    string    // the remedy for that
	Stayed  int       // how many live upgrades were refused
	StayWhy string    // why the last of those was refused

	edits *editWatch // nil if the running configuration came from the previous run's copy

	installedRefuses atomic.Pointer[string] // see InstalledRefuses
}

// Loader reads the configuration. Only the daemon's loop may call its methods, except for TrySuccessors.
type Loader struct {
	Outcome
	Leaving    bool                          // a live upgrade is pending: if the next result is valid, exit and leave everything in place
	Reader     *latest.Reader[Configuration] // reads the files for a reload; pass its results to Verify
	Successors chan error                    // for each requested live upgrade, why the new program cannot start, or nil

	bg     *background.Group
	claims *executor.Claims
	opt    member.Options
	parts  Parts

	reloads atomic.Int32 // how many reloads are reading the files and have not timed out
	inUse   digests      // of the running configuration; nil if that came from the previous run's copy
	offer   offer

	previewer atomic.Pointer[Previewer] // nil until the node runs
}

// New returns a Loader that has read nothing yet.
func New(bg *background.Group, claims *executor.Claims, opt member.Options, parts Parts) *Loader {
	l := &Loader{bg: bg, claims: claims, opt: opt, parts: parts, Successors: make(chan error)}
	l.Reader = latest.New(member.ReloadLimit, l.planReload)
	return l
}

// JudgeEditsWith gives the Loader a Previewer, with which it finds out what harm an edit on disk would do if it were loaded. The status
// reports that harm, and a live upgrade is refused because of it. Call it once the node runs, and before TrySuccessors.
func (l *Loader) JudgeEditsWith(p *Previewer) { l.previewer.Store(p) }

// Configuration is a configuration that was read in the background, with what was found out about it.
type Configuration struct {
	Config   *config.Config
	Next     *settings.Settings     // the settings made from it; nil at the start
	read     *member.Files          // nil if it was read from the previous run's copy
	misfits  map[string]guard.Doubt // by guard: why its OCF agent cannot work; nil at the start
	unusable map[string]error       // the health programs that cannot be run, with the reason; nil at the start
	findings []config.Finding       // nil at the start
	digests  digests                // of the files that were read
}

func (c Configuration) warnings() (lines []string) {
	for _, f := range c.findings {
		lines = append(lines, previewLine(f))
	}
	return lines
}

func previewLine(f config.Finding) string {
	return fmt.Sprintf("%s%v: %s%s", errorMark(f), f.Pos, f.Text, remedyNote(f))
}

// firstRemedy returns the remedy for the configuration's first error, which is the error that a refused reload reports. A preview appends
// the remedy to its message. A real reload does not, because its message is sent to the other members, and has a limited length.
func (c Configuration) firstRemedy() string {
	for _, f := range c.findings {
		if f.Severity == config.Error {
			return remedyNote(f)
		}
	}
	return ""
}

// remedyNote formats a finding's remedy, such as the spelling that was probably meant, for appending to the finding's text.
func remedyNote(f config.Finding) string {
	if f.Remedy == "" {
		return ""
	}
	return "; remedy: " + f.Remedy
}

// errorMark returns the prefix by which `solovip reload` tells errors from warnings, because a preview has one list for both.
func errorMark(f config.Finding) string {
	if f.Severity == config.Error {
		return "error: "
	}
	return ""
}

// readConfig reads the configuration and logs its findings.
func (l *Loader) readConfig(from fs.FS) (*config.Config, error) {
	cfg, report := l.load(from)
	member.LogFindings(l.bg.Log, report)
	return l.usable(cfg, report)
}

func (l *Loader) options(from fs.FS) config.Options {
	return config.Options{ConfigID: l.opt.ConfigID, FS: from, Running: l.parts.Host.Linked(), Keepalived: l.opt.Keepalived}
}

// load reads the configuration, and logs nothing.
func (l *Loader) load(from fs.FS) (*config.Config, *config.Report) {
	defer own.Spree()()
	cfg, report := config.Load(l.opt.File, l.options(from))
	if len(cfg.Virtual.Servers) > 0 {
		own.SpareSoon()
	}
	return cfg, report
}

// usable prepares the configuration for this process. It returns an error if the configuration is so broken that no node may start with it.
func (l *Loader) usable(cfg *config.Config, report *config.Report) (*config.Config, error) {
	if err := cfg.Start(); err != nil {
		return nil, l.opt.BrokenBy(report)
	}
	if l.opt.Keepalived == nil { // under the name keepalived, a script that stops keepalived does stop solovip
		cfg.IdleChecks = append(cfg.IdleChecks, stoppingChecks(cfg)...)
	}
	// A separate process manages the real servers. They may take more memory than everything else, so most of their data is dropped here.
	hostcheck.Thin(cfg.Virtual.Servers)
	return cfg, nil
}

// Read reads the configuration. It has no timeout, and gives up only when ctx ends.
func (l *Loader) Read(ctx context.Context) (*config.Config, error) {
	reader := latest.New(0, func(context.Context) (*config.Config, error) { return l.readConfig(member.NewFiles()) })
	reader.Ask()
	select {
	case r := <-reader.Results():
		return r.Value, r.Err
	case <-ctx.Done():
		return nil, ErrStopped
	}
}

// ErrStopped is returned when the daemon is stopped before it has a configuration.
var ErrStopped = errors.New("solovip was stopped before it had loaded a configuration")

// Partly is the message that is logged when a node starts with a configuration that has errors.
const Partly = "the configuration has errors: this node goes on without the broken parts"

// First returns the configuration to start with.
//
// Reading a file may hang, for example on a network file system. While it waits, First cleans up whatever the previous run has left in
// place, as soon as it is too late to adopt that. If the previous run has left a copy of its configuration, First returns that copy
// instead. The node can then release its claims, and become a backup again.
func (l *Loader) First(ctx context.Context) (Configuration, error) {
	from := member.NewFiles()
	disk := latest.New(0, func(context.Context) (Configuration, error) {
		cfg, err := l.readConfig(from)
		if err != nil {
			return Configuration{}, err
		}
		return Configuration{Config: cfg, read: from, digests: digestsOf(from, cfg.Cluster)}, nil
	})
	former := latest.New(0, func(context.Context) (Configuration, error) {
		cfg, err := l.readConfig(os.DirFS(control.ConfigCopy(l.opt.RunDir)))
		return Configuration{Config: cfg}, err
	})
	look := time.NewTicker(background.BeatEvery)
	defer look.Stop()
	disk.Ask()
	for told, asked := false, false; ; {
		select {
		case r := <-disk.Results():
			if r.Err == nil && r.Value.Config.Flaw != "" {
				l.bg.Log.Error(Partly, "err", r.Value.Config.Flaw, "remedy", "solovip config check "+l.opt.File)
			}
			return r.Value, r.Err
		case r := <-former.Results():
			if r.Err == nil {
				l.bg.Log.Warn("starting with the configuration of the previous run; `solovip reload` reads the file again")
				l.Why = "timed out reading a configuration file; this node uses the configuration of its previous run"
				l.At = boottime.Now()
				return r.Value, nil
			}
		case <-look.C:
			if err := l.parts.Recovery.CleanUp(l.bg.Ctx); err != nil {
				return Configuration{}, err
			}
			if told = told || from.Hangs(); told {
				l.bg.Heart.Tell() // tell the supervisor that it is the file that hangs, and not this process
			}
			if told && !asked {
				asked = true
				l.bg.Log.Error("timed out reading a configuration file: this node is waiting for it", "file", l.opt.File)
				l.opt.Notify("STATUS=waiting for a configuration file; reading it has timed out")
				if _, err := os.Stat(control.ConfigCopy(l.opt.RunDir)); err == nil {
					former.Ask()
				}
			}
		case <-l.opt.Reload:
			disk.Ask()
		case <-ctx.Done():
			return Configuration{}, ErrStopped
		}
	}
}

// copyLane names the background queue in which the copy of the configuration is written and removed, so that both happen in order.
const copyLane = "configuration"

// KeepCopy is called when a configuration is put into use. It stores a copy in the background, and starts to watch the files for edits. A
// clean shutdown removes the copy. So a copy that is found at the start means that the previous run died, or handed over in a live upgrade.
func (l *Loader) KeepCopy(r Configuration) {
	if r.read == nil {
		return // it was read from that copy
	}
	l.inUse = r.digests
	l.watchEdits(r)
	l.bg.Lanes.Run(copyLane, func(context.Context) {
		if err := r.read.Write(control.ConfigCopy(l.opt.RunDir)); err != nil {
			l.bg.Log.Warn("cannot save a copy of the configuration: if this process dies, its replacement has to wait until the "+
				"configuration files can be read", "err", err)
		}
		if r.Config.Process.SaveDir == "" {
			return
		}
		if err := r.read.Write(filepath.Join(r.Config.Process.SaveDir, time.Now().Format("2006-01-02T15.04.05.000")), r.Config.KeyFiles...); err != nil {
			l.bg.Log.Warn("the configuration cannot be saved in config_save_dir", "err", err)
		}
	})
}

// DropCopy removes the copy that KeepCopy has stored.
func (l *Loader) DropCopy() {
	l.bg.Lanes.Run(copyLane, func(context.Context) {
		if err := os.RemoveAll(control.ConfigCopy(l.opt.RunDir)); err != nil {
			l.bg.Log.Warn("removing the copy of the configuration from the run directory failed", "err", err)
		}
	})
}
