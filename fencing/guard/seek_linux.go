package guard

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// markOf returns the common prefix of all marks of the guard with this run file. A guard of the same name
// that belongs to another daemon on this host has another prefix.
func markOf(file string) string {
	if abs, err := filepath.Abs(file); err == nil {
		file = abs
	}
	sum := sha256.Sum256([]byte(file))
	return hex.EncodeToString(sum[:8]) + "-"
}

// seek searches for processes of a guard whose run file is missing or damaged. It finds them by their control group,
// and by the mark in their environment, which some programs overwrite. It returns nil if it finds none.
func seek(file string) (*record, error) {
	escaped := strings.TrimSuffix(strings.TrimPrefix(filepath.Base(file), filePrefix), fileSuffix)
	name, err := url.PathUnescape(escaped)
	if err != nil {
		return nil, nil //nolint:nilnil,nilerr // not the run file of a guard
	}
	boot, err := bootID()
	if err != nil {
		return nil, err
	}
	rec := &record{Name: name, Boot: boot, Phase: phaseBackground, StopTimeout: defaultStop}
	if err := errors.Join(rec.seekSession(markOf(file)), rec.seekCgroup(markOf(file))); err != nil {
		return nil, fmt.Errorf("cannot search for the service's processes: %w", err)
	}
	if rec.PID == 0 && rec.Cgroup == "" {
		return nil, nil //nolint:nilnil // nothing found
	}
	return rec, nil
}

// seekSession notes the session of a process whose mark begins in this way, if there is one.
func (r *record) seekSession(begins string) error {
	all, err := processes()
	if err != nil {
		return err
	}
	for _, p := range all {
		mark, err := markIn(p.pid, begins)
		if err != nil {
			return err
		}
		if mark == "" || p.dead {
			continue
		}
		r.Mark, r.PID = mark, p.session
		if i := slices.IndexFunc(all, func(o process) bool { return o.pid == p.session }); i >= 0 {
			r.Ticks = all[i].ticks
		}
		break
	}
	return nil
}

// seekCgroup notes a control group that has processes and whose mark begins in this way, if there is one.
func (r *record) seekCgroup(begins string) error {
	parents, err := ownCgroups()
	if err != nil && !errors.Is(err, errNoHierarchy) {
		return err
	}
	for _, parent := range parents {
		groups, err := os.ReadDir(parent)
		if err != nil {
			return err
		}
		for _, entry := range groups {
			if !strings.HasPrefix(entry.Name(), groupPrefix(r.Name)+begins) {
				continue
			}
			g := cgroup(filepath.Join(parent, entry.Name()))
			pids, err := g.pids()
			if err != nil {
				return err
			}
			if len(pids) > 0 {
				r.Cgroup, r.Contained = g, true
			}
		}
	}
	return nil
}

// markIn returns the mark in the environment of a process if it has the given prefix, else an empty string.
func markIn(pid int, begins string) (string, error) {
	env, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ")
	if err != nil && !exited(err) && !errors.Is(err, os.ErrPermission) { // every host has processes that may not be looked into
		return "", err
	}
	for v := range bytes.SplitSeq(env, []byte{0}) {
		if mark, ok := strings.CutPrefix(string(v), markName+"="); ok && strings.HasPrefix(mark, begins) {
			return mark, nil
		}
	}
	return "", nil
}

// recover searches once for processes of an earlier start if there is no run file. The caller holds mu.
func (c *commands) recover() error {
	if c.rec != nil || c.searched {
		return nil
	}
	rec, err := seek(c.file)
	if err != nil {
		return err
	}
	c.searched = true
	if rec == nil {
		return nil
	}
	c.cfg.Logger.Warn("found processes of a guarded service without a run file", "process", rec.PID, "control_group", rec.Cgroup)
	c.remember(rec)
	return rec.save(c.file)
}
