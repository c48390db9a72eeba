package guard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/disk/durable"
)

// cages tracks the containers of a service by their cgroups. A "cage" is one container together with its cgroup, and an "engine" is Docker,
// Podman or nerdctl.
//
// An engine may be stopped or hung while its containers keep running. So the cgroups are used both to see which containers run and to kill
// them. The engine is normally asked only whether a new container belongs to this service, and why a container has ended. One round of such
// questions is an "inquiry" (inquiry_linux.go). cagestop_linux.go stops and kills the containers.
type cages struct {
	file    string // the run file of the service
	sweeper sweeper
	known   atomic.Pointer[[]cgroup] // a copy of the cgroups in own, for a kill: mu may be held during a slow write to disk

	mu      sync.Mutex // guards the fields below
	sources []containers
	own     map[string]*cage  // the service's containers, by ID
	foreign map[string]bool   // the containers on this host that are known not to belong to the service
	saved   map[string]cgroup // the cgroups as they were last written to disk: see cagesOf
	asking  *inquiry          // the inquiry whose answer has not been read yet; nil if there is none
	mute    time.Time         // since when an engine has left a query unanswered; zero if none has
	asked   time.Time
	telling *notice
}

// cage is a container of the service.
type cage struct {
	container             // as its engine has last described it
	by        *containers // the command that starts the container; nil if only an earlier daemon's file lists the container
	// group is empty if the container's cgroup has never been seen, for example because the engine is on another host. Then the guard has
	// to rely on what the engine says.
	group cgroup
}

// byWord reports whether the engine says that the container is running, while there is no cgroup to confirm that. Podman keeps saying so
// after a container was killed together with its monitor process, so with Podman the container's process must also still exist.
func (c *cage) byWord() bool {
	if c.group != "" || !c.active() {
		return false
	}
	_, err := stat(c.State.PID)
	return !c.by.byPodman() || !exited(err)
}

func (c *cage) runs() bool { return c.byWord() || c.group != "" && !c.group.empty() }

// cagesOf returns the path of the file that lists the containers' cgroups while the service is started. After a crash, the next daemon
// needs that file if the engine does not answer.
func cagesOf(file string) string { return strings.TrimSuffix(file, fileSuffix) + ".containers" }

func newCages(file string, sources []containers) *cages {
	c := &cages{file: file, sources: sources, own: map[string]*cage{}, foreign: map[string]bool{}}
	if text, err := durable.ReadFile(cagesOf(file)); err == nil && json.Unmarshal(text, &c.saved) == nil {
		for id, group := range c.saved {
			c.own[id] = &cage{container: container{ID: id, Name: id}, group: group}
		}
	}
	c.publish()
	return c
}

// publish copies the cgroups from own to known. The caller must hold mu, unless c is not shared yet.
func (c *cages) publish() {
	var all []cgroup
	for _, one := range c.own {
		if one.group != "" {
			all = append(all, one.group)
		}
	}
	c.known.Store(&all)
}

// use sets the commands that start the containers.
func (c *cages) use(sources []containers) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !reflect.DeepEqual(sources, c.sources) {
		c.sources, c.foreign = sources, map[string]bool{}
	}
}

// none reports whether the service has nothing to do with containers.
func (c *cages) none() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.sources)+len(c.own) == 0
}

// look returns the names of the running containers. It asks the engines only if the cgroups leave a doubt. If it returns an error, the list
// may be incomplete.
func (c *cages) look(ctx context.Context) (running []string, err error) {
	running, unsure, err := c.scan()
	if !unsure || err != nil {
		return running, err
	}
	if err := c.ask(ctx); err != nil {
		if !slices.ContainsFunc(c.groups(), func(g cgroup) bool { return !g.empty() }) {
			running = nil // these names come only from an old answer of the engine, which proves nothing
		}
		return running, err
	}
	running, _, err = c.scan()
	return running, err
}

// scan reads the host's cgroups, and returns the names of the service's running containers. unsure says that an engine has to be asked too,
// because there is a container whose owner is unknown, or one that has no cgroup.
func (c *cages) scan() (running []string, unsure bool, err error) {
	if c.none() {
		return nil, false, nil
	}
	live, err := hostContainers()
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.foreign, func(id string, _ bool) bool { return live[id] == "" })
	for id, group := range live {
		if one := c.own[id]; one != nil {
			one.group = group
		} else if !c.foreign[id] && c.mayBeOwn(group) && !group.empty() {
			unsure = true
		}
	}
	for _, one := range c.own {
		if unsure = unsure || one.byWord(); one.runs() {
			running = append(running, one.Name)
		}
	}
	slices.Sort(running)
	c.publish()
	return running, unsure, errors.Join(err, c.save())
}

// mayBeOwn reports whether one of the service's engines could have created the cgroup. The caller must hold mu.
func (c *cages) mayBeOwn(group cgroup) bool {
	podman := strings.Contains(string(group), "/libpod-")
	return slices.ContainsFunc(c.sources, func(s containers) bool { return s.byPodman() == podman })
}

// save writes the cgroups to their file if they have changed, and the service has a run file. The caller must hold mu.
func (c *cages) save() error {
	groups := map[string]cgroup{}
	for id, one := range c.own {
		if one.group != "" {
			groups[id] = one.group
		}
	}
	if _, err := os.Stat(c.file); err != nil {
		c.saved = nil
	} else if !maps.Equal(groups, c.saved) {
		text, err := json.Marshal(groups)
		if err != nil {
			return err
		}
		if durable.Replace(cagesOf(c.file), text, 0o600) == nil { // if this fails, the next daemon has to ask the engine
			c.saved = groups
		}
	}
	return nil
}

// described returns the containers as their engines have last described them.
func (c *cages) described() []container {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []container
	for _, id := range slices.Sorted(maps.Keys(c.own)) {
		all = append(all, c.own[id].container)
	}
	return all
}

// ended returns the containers whose exit means that the service has failed. Those are normally all that are in ran but not in running. The
// exception is a one-off job, such as a migration, that has exited successfully while other containers keep running.
func (c *cages) ended(ctx context.Context, ran, running []string) ([]string, error) {
	gone := without(ran, running)
	that := func(is func(container) bool) (names []string) {
		for _, one := range c.described() {
			if slices.Contains(gone, one.Name) && is(one) {
				names = append(names, one.Name)
			}
		}
		return names
	}
	if len(gone) == 0 || len(running) == 0 || len(that(container.stays)) > 0 {
		return gone, nil
	}
	if len(that(container.done)) == len(gone) {
		return nil, nil
	}
	switch err := c.ask(ctx); {
	case err != nil && ctx.Err() != nil:
		return nil, err // the inquiry continues, and the next check will read its answer
	case err == nil && len(that(container.active)) == len(gone):
		return nil, fmt.Errorf("container %s has no process, although the container engine reports it as running",
			strings.Join(gone, ", ")) // the engine may just not have noticed the exit yet
	}
	return without(gone, that(container.done)), nil
}

// started returns the containers that are running after a start. It returns errNotYet while the engine is restarting one of them, and a
// different error if one has failed.
func (c *cages) started(ctx context.Context) ([]string, error) {
	if c.none() {
		return nil, nil
	}
	c.mu.Lock()
	c.asking = nil // discard an inquiry that may date from before the start
	c.mu.Unlock()
	if err := c.ask(ctx); err != nil {
		return nil, err
	}
	running, _, err := c.scan()
	for _, one := range c.described() {
		switch {
		case slices.Contains(running, one.Name), one.done():
		case one.active():
			return nil, fmt.Errorf("%w for the container %s, which has no process", errNotYet, one.Name)
		case one.State.Status == "exited":
			return nil, fmt.Errorf("the container %s has exited with status %d", one.Name, one.State.ExitCode)
		}
	}
	return running, err
}
