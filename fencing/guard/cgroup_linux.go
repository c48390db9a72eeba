package guard

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// cgroup is the directory of a control group for one start of a service. All processes started in it stay in it, even if they
// create new sessions. It is empty if this process may not create control groups; then the service's session is all that can be
// tracked.
type cgroup string

// contain moves the process of a start, which has not run its program yet, to a new control group. If there can be none, it
// warns once and returns an empty one.
func (c *commands) contain(rec *record, pid int) cgroup {
	if c.cfg.noCgroup {
		return ""
	}
	parents, err := ownCgroups()
	for _, parent := range parents {
		var g cgroup
		if g, err = newCgroup(parent, rec.Name, rec.Mark); err != nil {
			continue
		}
		if err = g.write("cgroup.procs", strconv.Itoa(pid)); err == nil {
			return g
		}
		g.remove()
	}
	c.ungrouped.Do(func() {
		c.cfg.Logger.Warn("guarded service gets no cgroup, so a process that detaches itself may outlive a stop",
			"err", err, "remedy", ControlGroupRemedy)
	})
	return ""
}

// newCgroup creates a control group in the directory of another one.
func newCgroup(parent, name, mark string) (cgroup, error) {
	// Remove the empty groups that a killed daemon has left.
	prefix := filepath.Join(parent, groupPrefix(name))
	left, _ := filepath.Glob(escapeGlob(prefix+mark[:strings.IndexByte(mark, '-')+1]) + "*") // the pattern is valid
	for _, dir := range left {
		_ = os.Remove(dir)
	}
	if err := os.Mkdir(prefix+mark, 0o755); err != nil {
		return "", fmt.Errorf("cannot create a cgroup: %w", err)
	}
	return cgroup(prefix + mark), nil
}

// groupPrefix returns the prefix of the names of a guard's control groups. The mark of the start follows.
func groupPrefix(name string) string { return "guard-" + url.PathEscape(name) + "-" }

// pids returns the processes in the group and in the groups below it. A group that does not exist has none. Zombies are not
// included, and 0 stands for a process of another PID namespace.
func (g cgroup) pids() ([]int, error) {
	if g == "" {
		return nil, nil
	}
	var all []int
	err := filepath.WalkDir(string(g), func(path string, d fs.DirEntry, err error) error {
		var text []byte
		if err == nil && d.IsDir() {
			text, err = os.ReadFile(filepath.Join(path, "cgroup.procs"))
		}
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.ENODEV):
			return nil // this group was removed meanwhile, so it was empty; the others still count
		case errors.Is(err, unix.EOPNOTSUPP) && path != string(g):
			return nil // a group of threads: a group above it lists their processes
		}
		for word := range strings.FieldsSeq(string(text)) {
			pid, _ := strconv.Atoi(word) // the kernel writes numbers
			all = append(all, pid)
		}
		return err
	})
	return all, err
}

// visiblePIDs is pids, but it is an error if the group may have processes that this process cannot see.
func (g cgroup) visiblePIDs() ([]int, error) {
	pids, err := g.pids()
	switch {
	case err != nil || g == "":
		return nil, err
	case slices.Contains(pids, 0):
		return nil, fmt.Errorf("cgroup %s contains a process from a different PID namespace, which solovip cannot see", g)
	case len(pids) == 0:
		return nil, g.mounted()
	}
	return pids, nil
}

// mounted returns an error unless the file system of the group is there. The group itself may have been removed.
func (g cgroup) mounted() error {
	for dir := string(g); ; dir = filepath.Dir(dir) {
		is, err := isCgroup(dir)
		switch {
		case is:
			return nil
		case err == nil || dir == filepath.Dir(dir):
			return fmt.Errorf("the cgroup file system that contains %s is not mounted", g)
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
}

// kill sends SIGKILL to all processes in the group at once, if the kernel can: since Linux 5.14, with version 2. The caller also
// signals each process, and checks the effect.
func (g cgroup) kill() {
	if g != "" {
		_ = g.write("cgroup.kill", "1")
	}
}

// write writes to one of the kernel's files in the group.
func (g cgroup) write(file, text string) error {
	f, err := os.OpenFile(filepath.Join(string(g), file), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// remove removes the group and the groups that the service has created in it. The kernel may report a group
// as busy for a moment after its last process has exited. A group that cannot be removed does no harm.
func (g cgroup) remove() {
	const tries, pause = 20, 10 * time.Millisecond
	for range tries {
		var dirs []string
		_ = filepath.WalkDir(string(g), func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() {
				dirs = append(dirs, path)
			}
			return nil
		})
		for _, dir := range slices.Backward(dirs) {
			_ = os.Remove(dir)
		}
		if _, err := os.Stat(string(g)); err != nil {
			return
		}
		time.Sleep(pause) // there is no event to wait for
	}
}
