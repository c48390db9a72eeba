package monitor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/solovip/solovip/daemon/report/dump"
	"github.com/solovip/solovip/node"
)

// This file writes the dump files that keepalived writes on a signal, such as keepalived.data and keepalived.stats.

// DumpState writes the configuration and state of all instances in keepalived's format, for tools that read it.
func (m *Monitor) DumpState() {
	m.dump(m.claims.Settings().Config.Global.Dumps.State, m.dumped().Data(), nil)
}

// DumpStats writes the counters of all instances in keepalived's format.
func (m *Monitor) DumpStats() {
	m.dump(m.claims.Settings().Config.Global.Dumps.Stats, m.dumped().Stats(), nil)
}

// ClearStats resets the counters in the dump files to 0. The counters in the status and the metrics are not affected.
func (m *Monitor) ClearStats() { m.cleared = m.Node.Counters() }

// DumpJSON writes the state and the counters as JSON.
func (m *Monitor) DumpJSON() {
	text, err := m.dumped().JSON()
	m.dump(m.claims.Settings().Config.Global.Dumps.JSON, text, err)
}

// dump writes a file in the background. If err says that the text could not be produced, it logs that instead.
func (m *Monitor) dump(path string, text []byte, err error) {
	write := func(context.Context) {
		if err == nil {
			err = replaceShared(path, text)
		}
		if err != nil {
			m.bg.Log.Warn("writing a dump file failed", "err", err)
		}
	}
	if !m.bg.Lanes.Run("dump", write) {
		m.bg.Log.Warn("a dump file was skipped: too many are waiting for the disk", "file", path)
	}
}

// dumped returns the state of all instances.
func (m *Monitor) dumped() dump.Node {
	var n dump.Node
	heard := node.MasterPriorities(m.Node)
	cfg, counters, now := m.claims.Settings().Config, m.Node.Counters(), time.Now()
	for _, c := range m.snapshotNow().Claims {
		for _, s := range c.Instances {
			for _, in := range cfg.Instances {
				if in.Name != s.Name {
					continue
				}
				one := dump.Instance{
					Config: in, Status: s, Changed: now.Add(-time.Duration(s.SinceMS) * time.Millisecond), On: s.State == "MASTER", Counters: counters[s.Name],
					Heard: heard[s.Name], Cleared: m.cleared[s.Name],
				}
				if c.Name != s.Name {
					one.Group = c.Name
				}
				n.Instances = append(n.Instances, one)
			}
		}
	}
	for _, s := range cfg.Scripts {
		if good, tracked := m.Trackers.Script(s.Name); tracked {
			n.Scripts = append(n.Scripts, dump.Script{Config: s, Good: good})
		}
	}
	return n
}

// replaceShared replaces a file in a directory to which other users can write, such as /tmp. It never follows a symbolic link that they may
// have put there.
func replaceShared(path string, text []byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	if _, err = f.Write(text); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, errors.Join(err, f.Close(), os.Remove(f.Name())))
	}
	return f.Close() // closed after the rename, because watchers wait for a file of that name to be closed
}
