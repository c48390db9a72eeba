package guard

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/host/ocf"
)

// phase is the progress of a start by commands.
type phase string

const (
	phaseStarting   phase = "starting"   // the start command may or may not have taken effect
	phaseForeground phase = "foreground" // the start command keeps running: it is the service
	phaseBackground phase = "background" // the start command has exited with 0
	phaseEscaped    phase = "escaped"    // the start command has exited with 0, and what it started can be neither tracked nor stopped
)

// record is the content of a run file: everything a later daemon needs to stop the service,
// even without its configuration.
type record struct {
	Name        string        `json:"name"`
	Systemd     string        `json:"systemd,omitempty"`
	Start       []string      `json:"start,omitempty"`
	Stop        []string      `json:"stop,omitempty"`
	Status      []string      `json:"status,omitempty"`
	Env         []string      `json:"env,omitempty"`
	StopTimeout time.Duration `json:"stop_timeout_ns"`
	PIDFile     string        `json:"pid_file,omitempty"`
	Always      bool          `json:"always,omitempty"`

	Boot  string `json:"boot"`            // ID of the boot in which the process was started
	PID   int    `json:"pid,omitempty"`   // of the start command, which leads a session
	Ticks uint64 `json:"ticks,omitempty"` // its start time, in clock ticks since the boot
	Mark  string `json:"mark,omitempty"`  // in the environment of all processes started
	Phase phase  `json:"phase,omitempty"`

	Cgroup    cgroup `json:"cgroup,omitempty"`    // the control group of this start
	Contained bool   `json:"contained,omitempty"` // all processes of the service are in Cgroup
	MainPID   int    `json:"main_pid,omitempty"`  // the process in the pid file when the service came up
	MainTicks uint64 `json:"main_ticks,omitempty"`
}

// leaders returns the start command and the main process, as far as they are known.
func (r *record) leaders() []process {
	all := []process{{pid: r.PID, ticks: r.Ticks}, {pid: r.MainPID, ticks: r.MainTicks}}
	return slices.DeleteFunc(all, func(p process) bool { return p.pid <= 1 })
}

const (
	filePrefix = "guard-"
	fileSuffix = ".json"
)

// runFile returns the path of a guard's run file. The guard's name may contain any character.
func runFile(dir, name string) string {
	return filepath.Join(dir, filePrefix+url.PathEscape(name)+fileSuffix)
}

// newRecord returns a record with the fields that come from the configuration.
func newRecord(cfg tuned, env []string) (*record, error) {
	boot, err := bootID()
	if err != nil {
		return nil, err
	}
	return &record{
		Name: cfg.Name, Systemd: cfg.Systemd, Start: cfg.Start.Args, Stop: cfg.Stop.Args,
		Status: cfg.Status.Args, Env: append(append([]string{}, cfg.Env...), env...),
		StopTimeout: cfg.times.Load().stop, PIDFile: cfg.PIDFile, Always: cfg.Always, Boot: boot,
	}, nil
}

func bootID() (string, error) {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(b)), err
}

// errDamaged means that the content of a run file is not valid.
var errDamaged = errors.New("the file is damaged")

// loadRecord reads the run file of a guard. A file of an earlier boot is removed and treated as missing,
// because its processes ended with that boot. The error is os.ErrNotExist if there is no file, and errDamaged
// if the file is damaged. A damaged file is renamed and kept. One of a newer format stays as it is, and is an error.
func loadRecord(file string) (*record, error) {
	r, err := readRecord(file)
	if errors.Is(err, os.ErrNotExist) || format.Refused(err) {
		return nil, err
	}
	if err != nil {
		aside, asideErr := durable.SetAside(file)
		return nil, errors.Join(fmt.Errorf("cannot use %s, solovip's record of a guarded service: %w, and has been moved to %s: %w",
			file, errDamaged, aside, err), asideErr)
	}
	boot, err := bootID()
	if err != nil {
		return nil, err
	}
	if r.Boot != boot {
		if err := os.Remove(file); err != nil {
			return nil, err
		}
		return nil, os.ErrNotExist
	}
	return r, nil
}

func readRecord(file string) (*record, error) {
	var r record
	if err := durable.ReadJSON(file, &r); err != nil {
		return nil, err
	}
	if r.Boot == "" || runFile(filepath.Dir(file), r.Name) != file {
		return nil, errors.New("the record has no boot ID, or names a different guard than its file name does")
	}
	return &r, nil
}

// save replaces the run file atomically. The file has no number and gets no new field, because the release of format 2 would take
// either for damage.
func (r *record) save(file string) error {
	former, _ := durable.ReadFile(file) // a file that is missing or unusable has nothing to keep
	b, err := format.Encode(*r, format.Unnumbered, former)
	var text bytes.Buffer
	if err == nil {
		err = json.Indent(&text, append(b, '\n'), "", "  ")
	}
	if err != nil {
		return fmt.Errorf("cannot write %s, solovip's record of the guarded service: %w", file, err)
	}
	if err := durable.Replace(file, text.Bytes(), 0o600); err != nil {
		return fmt.Errorf("cannot write solovip's record of the guarded service: %w", err)
	}
	return nil
}

// Changed reports whether the guarded service was started with another unit or with other commands than the
// configuration has now. It is false if nothing was started.
func Changed(cfg Config) bool {
	r, err := readRecord(runFile(cfg.RunDir, cfg.Name))
	if err != nil {
		return !errors.Is(err, os.ErrNotExist)
	}
	if (cfg.isAgent() || ocf.IsEnv(r.Env)) && !slices.Equal(cfg.Env, slices.DeleteFunc(r.Env, func(v string) bool { return !strings.HasPrefix(v, "OCF_") })) {
		return true
	}
	return r.Systemd != cfg.Systemd || r.PIDFile != cfg.PIDFile ||
		!slices.Equal(r.Start, cfg.Start.Args) || !slices.Equal(r.Stop, cfg.Stop.Args) || !slices.Equal(r.Status, cfg.Status.Args)
}

// forget removes a run file. The service has been verified to be stopped.
func forget(file string) error {
	_ = os.Remove(outputOf(file)) // there may be none
	_ = os.Remove(groupsOf(file))
	_ = os.Remove(cagesOf(file))
	if err := os.Remove(file); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("cannot remove solovip's record of the guarded service: %w", err)
	}
	return nil
}

// outputOf returns the named pipe for the output of the service with this run file.
func outputOf(file string) string { return strings.TrimSuffix(file, fileSuffix) + ".out" }

// Adopt returns a guard for each run file in the directory, created from the file alone. It is used to stop
// what a crashed daemon has left, before anything else. names are further guards that may have been started.
// If the run file of a guard is missing or damaged, its processes are searched for by other marks. If none
// are found, the guard is left out; with a damaged file this is an error, because the service may still run.
// The guards are sorted by name. units may be nil; a guard with a unit is then an error. Valid guards are
// returned even if there is an error.
func Adopt(runDir string, names []string, units func(context.Context) (Units, error), log *slog.Logger) ([]*Guard, error) {
	files, err := filepath.Glob(filepath.Join(escapeGlob(runDir), filePrefix+"*"+fileSuffix))
	if err != nil {
		return nil, fmt.Errorf("cannot search the run directory for solovip's records of guarded services: %w", err)
	}
	for _, name := range names {
		files = append(files, runFile(runDir, name))
	}
	slices.Sort(files)
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	var guards []*Guard
	var errs []error
	for _, file := range slices.Compact(files) {
		rec, err := loadRecord(file)
		if errors.Is(err, errDamaged) {
			log.Error("solovip's record of a guarded service in the run directory is damaged; searching for its processes", "err", err)
		}
		if damaged := errors.Is(err, errDamaged); damaged || errors.Is(err, os.ErrNotExist) {
			if rec, err = seek(file); rec == nil && err == nil {
				if damaged {
					errs = append(errs, fmt.Errorf("%s, solovip's record of a guarded service, is damaged, and no process of "+
						"that service was found: either the service is a systemd unit, or its processes cannot be recognised", file))
				}
				continue
			}
			if err == nil {
				err = rec.save(file)
			}
		}
		var g *Guard
		if _, standby := os.Stat(promotedMark(file)); err == nil {
			g, err = adopt(Config{
				Name: rec.Name, Systemd: rec.Systemd, Units: units, Always: rec.Always && errors.Is(standby, os.ErrNotExist),
				Start: Command{rec.Start}, Stop: Command{rec.Stop}, Status: Command{rec.Status},
				Env: rec.Env, StopTimeout: rec.StopTimeout, PIDFile: rec.PIDFile, RunDir: runDir, Logger: log,
			}, rec)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("cannot adopt a guarded service of the previous run: %w", err))
			continue
		}
		g.left, guards = promotedMark(file), append(guards, g)
	}
	return guards, errors.Join(errs...)
}

// CheckFormats returns an error if a newer release has written a run file in the directory. Such a service could be neither started
// nor shown to be stopped.
func CheckFormats(runDir string) error {
	files, _ := filepath.Glob(filepath.Join(escapeGlob(runDir), filePrefix+"*"+fileSuffix)) // the pattern is sound
	for _, file := range files {
		if _, err := readRecord(file); format.Refused(err) {
			return err
		}
	}
	return nil
}

// escapeGlob escapes a path so that the pattern matches only this path.
func escapeGlob(path string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(path)
}
