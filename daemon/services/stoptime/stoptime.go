package stoptime

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"github.com/solovip/solovip/internal/disk/durable"
)

// This file writes the drop-in during a stop, and removes it afterwards: see doc.go.

const (
	extendPrefix = "EXTEND_TIMEOUT_USEC="

	// systemSocket is where the system's own systemd listens. With another socket this process runs in a container or under a user's
	// systemd, and its cgroup does not name a unit whose drop-ins are in /run/systemd/system.
	systemSocket = "/run/systemd/notify"

	// dropInName sorts last, so that it also overrides a short TimeoutStopSec= in another drop-in.
	dropInName = "zz-solovip-stopping.conf"

	// writeAfter is how long a stop lasts before the drop-in is written. Most stops are over by then. While the file exists, systemctl
	// warns that the unit has changed on disk. The time has to stay well below the unit's TimeoutStopSec=.
	writeAfter = 500 * time.Millisecond

	// signalDelay is a margin. systemd may have begun to count the stop's time that much earlier than this process has.
	signalDelay = 2 * time.Second

	reloadLimit = time.Minute
)

// Extend returns the sd_notify message that asks systemd to wait for d, counted from now.
func Extend(d time.Duration) string { return extendPrefix + strconv.FormatInt(d.Microseconds(), 10) }

// Keeper passes sd_notify messages ("states") on to systemd, and records the requests for more time in the drop-in. It is safe for
// concurrent use.
type Keeper struct {
	unit string // empty if systemd does not run this process as a service
	file string
	send func(state string)
	log  *slog.Logger

	mu     sync.Mutex // guards the fields below
	began  time.Time  // when the stop first asked for more time; zero before that
	until  time.Time  // the latest deadline that was asked for
	closed bool
}

// New returns the Keeper for this process. send reports a state to systemd, and must not block.
func New(send func(state string), log *slog.Logger) *Keeper {
	k := &Keeper{send: send, log: log}
	if os.Getenv("NOTIFY_SOCKET") == systemSocket {
		groups, _ := os.ReadFile("/proc/self/cgroup") // systemd does not run without cgroups
		k.unit = unitIn(string(groups))
		k.file = filepath.Join("/run/systemd/system", k.unit+".d", dropInName)
	}
	return k
}

// unitIn returns the name of the systemd service in the text of /proc/PID/cgroup, or "" if there is none.
func unitIn(groups string) string {
	for line := range strings.Lines(groups) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		hierarchy, group, _ := strings.Cut(rest, ":")
		name := path.Base(strings.TrimSuffix(group, "/.control")) // with Delegate=yes, ExecStopPost= runs in this subgroup
		ofSystemd := hierarchy == "" || hierarchy == "name=systemd"
		if ofSystemd && path.Ext(name) == ".service" {
			return name
		}
	}
	return ""
}

// Notify reports a state to systemd. If the state asks for more time, the drop-in follows in the background.
func (k *Keeper) Notify(state string) {
	k.send(state)
	text, extends := strings.CutPrefix(state, extendPrefix)
	micros, err := strconv.ParseInt(text, 10, 64)
	if k.unit == "" || !extends || err != nil {
		return
	}
	now := time.Now()
	go k.record(now, now.Add(time.Duration(micros)*time.Microsecond))
}

// record notes a request, and writes the drop-in once the stop has lasted for writeAfter.
func (k *Keeper) record(asked, until time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.began.IsZero() {
		k.began = asked
	}
	if until.After(k.until) {
		k.until = until
		time.AfterFunc(time.Until(k.began.Add(writeAfter)), k.write)
	}
}

// write writes the drop-in, and then repeats the request for more time. A reload of systemd after the write reads the file, and a reload
// before the write is followed by the repeated request. So the time is kept in either case.
func (k *Keeper) write() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closed {
		return
	}
	const text = "# solovip has extended its stop timeout for the current shutdown, " +
		"and removes this file afterwards.\n[Service]\nTimeoutStopSec=%dms\n"
	limit := k.until.Sub(k.began) + signalDelay
	err := os.MkdirAll(filepath.Dir(k.file), 0o755)
	if err == nil {
		err = durable.Replace(k.file, fmt.Appendf(nil, text, limit.Milliseconds()), 0o644)
	}
	if err != nil {
		k.log.Warn("cannot write the systemd drop-in that extends TimeoutStopSec= for this shutdown: "+
			"if systemd is reloaded now, it will kill solovip", "err", err)
	}
	k.send(Extend(max(time.Until(k.until), 0)))
}

// Close removes the drop-in. The last process of a stop calls it when it ends.
func (k *Keeper) Close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.closed = true
	k.remove()
}

func (k *Keeper) remove() {
	if k.unit == "" {
		return
	}
	err := os.Remove(k.file)
	if err == nil {
		_ = os.Remove(filepath.Dir(k.file)) // it stays if it has other drop-ins
	} else if !errors.Is(err, fs.ErrNotExist) {
		k.log.Warn("cannot remove the systemd drop-in that extended TimeoutStopSec= for solovip's last shutdown: "+
			"remove the file, and run systemctl daemon-reload", "err", err)
	}
}

// Restore gives the unit its own TimeoutStopSec= back when the daemon starts. If systemd was reloaded during the last stop, it still has
// the long time, and would delay the clean-up after a crash by that time. Only another reload changes that, so Restore asks for one in
// the background.
func (k *Keeper) Restore(ctx context.Context) {
	if k.unit == "" {
		return
	}
	k.remove()
	go func() {
		ctx, cancel := context.WithTimeout(ctx, reloadLimit)
		defer cancel()
		if err := k.unload(ctx); err != nil {
			k.log.Warn("systemd may still be using the temporary TimeoutStopSec= from solovip's last shutdown: "+
				"run systemctl daemon-reload", "err", err)
		}
	}()
}

// unload reloads systemd if it has read the drop-in.
func (k *Keeper) unload(ctx context.Context) error {
	systemd, err := dbus.NewSystemdConnectionContext(ctx)
	if err != nil {
		return fmt.Errorf("cannot connect to systemd: %w", err)
	}
	defer systemd.Close()
	property, err := systemd.GetUnitPropertyContext(ctx, k.unit, "DropInPaths")
	if err != nil {
		return fmt.Errorf("cannot query systemd for the drop-ins of %s: %w", k.unit, err)
	}
	loaded, _ := property.Value.Value().([]string) // systemd's interface fixes the type
	if !slices.Contains(loaded, k.file) {
		return nil
	}
	k.log.Info("reloading systemd, because it is still using the temporary TimeoutStopSec= from solovip's last shutdown",
		"unit", k.unit)
	if err := systemd.ReloadContext(ctx); err != nil {
		return fmt.Errorf("cannot reload systemd: %w", err)
	}
	return nil
}
