package guard

import (
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/solovip/solovip/internal/disk/durable"
)

// A guarded unit has to be killed in time even if systemd does not answer. So this file remembers the cgroups of the service's member
// units, in memory and on disk.

// unitRoots returns the directories below which systemd keeps the cgroups of its units, for cgroup v2 and for cgroup v1.
func unitRoots() []string { return []string{"/sys/fs/cgroup", "/sys/fs/cgroup/systemd"} }

// memberGroup is what a kill needs to know about a member.
type memberGroup struct {
	Name    string `json:"name"`
	Group   string `json:"cgroup"`
	Passive bool   `json:"passive,omitempty"` // the unit can be active without a process; also set if that is unknown
}

func (m memberGroup) member() member {
	return member{name: m.Name, properties: properties{"ControlGroup": m.Group}}
}

type memberGroups []memberGroup

func (all memberGroups) service() *service {
	s := &service{}
	for _, m := range all {
		s.members = append(s.members, m.member())
	}
	return s
}

// processes returns the living processes in the cgroups, for a kill.
func (all memberGroups) processes() []process {
	grouped, _ := all.service().grouped() // if this fails, verifying the stop will report the error
	return grouped
}

// unitGroups holds the cgroups of a guarded unit's members, as systemd last described them. While the service is started, they are also
// kept in a file next to the run file. After a crash, the next daemon needs that file if systemd does not answer.
type unitGroups struct {
	all atomic.Pointer[memberGroups] // atomic, because a kill cannot wait for mu while the file is written

	mu    sync.Mutex // guards the field below
	saved memberGroups
}

// savedGroups is the content of the file whose path groupsOf returns.
type savedGroups struct {
	Unit    string       `json:"unit"`
	Members memberGroups `json:"members"`
}

// groupsOf returns the path of the file with the cgroups, given the path of the run file.
func groupsOf(file string) string { return strings.TrimSuffix(file, fileSuffix) + ".cgroups" }

func (g *unitGroups) known() memberGroups {
	if all := g.all.Load(); all != nil {
		return *all
	}
	return nil
}

// note takes the cgroups from systemd's description of the service. It skips mounts and sockets, whose cgroups contain only systemd's own
// helpers.
func (g *unitGroups) note(s *service) {
	var all memberGroups
	for _, m := range s.members {
		if kind := path.Ext(m.name); (kind == ".service" || kind == ".scope") && m.group() != "" {
			all = append(all, memberGroup{m.name, m.group(), m.passive()})
		}
	}
	g.all.Store(&all)
}

// save writes the cgroups to their file if they have changed, and the service has a run file.
func (g *unitGroups) save(unit, file string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := g.known()
	if _, err := os.Stat(file); err != nil {
		g.saved = nil
	} else if !slices.Equal(all, g.saved) {
		text, err := json.Marshal(savedGroups{unit, all})
		if err == nil {
			err = durable.Replace(groupsOf(file), text, 0o600)
		}
		if err != nil {
			return err
		}
		g.saved = all
	}
	return nil
}

// forget is called when the run file and the file with the cgroups are removed.
func (g *unitGroups) forget() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.saved = nil
}

// recall loads the cgroups of a service that an earlier daemon has started. Older releases do not write the file. Without it, only the
// guarded unit's own cgroup can be found.
func (g *unitGroups) recall(unit, file string) {
	var kept savedGroups
	if text, err := durable.ReadFile(groupsOf(file)); err == nil && json.Unmarshal(text, &kept) == nil && kept.Unit == unit {
		g.all.Store(&kept.Members)
	} else if isService(unit) {
		g.all.Store(&memberGroups{{unit, findGroup(unit), true}})
	}
}

// findGroup looks for the cgroup of a service in all slices. If there is none, it returns the path that systemd would use by default.
func findGroup(unit string) string {
	const deepest = 4
	for _, root := range unitRoots() {
		for depth := range deepest + 1 {
			if found, _ := filepath.Glob(root + strings.Repeat("/*.slice", depth) + "/" + escapeGlob(unit)); len(found) > 0 { // the pattern is valid
				return strings.TrimPrefix(found[0], root)
			}
		}
	}
	return "/system.slice/" + unit
}
