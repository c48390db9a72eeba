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

	"github.com/solovip/solovip/internal/durable"
)

// cages knows the cgroups of a service's containers. The kernel says which of them run, and the kernel kills them. An engine is asked only
// to whom a new container belongs, and why one has ended. So an engine that is stopped or hangs hides nothing, and keeps nothing alive.
type cages struct {
	file    string // the run file of the service
	sweeper sweeper
	known   atomic.Pointer[[]cgroup] // the cgroups in own, for a kill, which cannot wait for mu while a file is written

	mu      sync.Mutex // guards the fields below
	sources []containers
	own     map[string]*cage  // by ID
	foreign map[string]bool   // the containers that the engines have disowned
	saved   map[string]cgroup // what the file of the cages has
	asking  *inquiry          // nil: none whose answer is still to be read
	mute    time.Time         // since when an engine owes its first answer; zero: none does
	asked   time.Time
	telling *notice
}

// cage is a container of the service.
type cage struct {
	container             // as its engine has last described it
	by        *containers // nil: known only from an earlier run
	// group is empty if the kernel has never shown the container, as with an engine on another host. Then the engine's word counts.
	group cgroup
}

// byWord reports whether only its engine says that the container runs. Podman goes on saying so if its monitor was killed, too.
func (c *cage) byWord() bool {
	if c.group != "" || !c.active() {
		return false
	}
	_, err := stat(c.State.PID)
	return !c.by.byPodman() || !exited(err)
}

func (c *cage) runs() bool { return c.byWord() || c.group != "" && !c.group.empty() }

// cagesOf returns the file that has the cgroups while the service is started. The next worker may get no answer from the engine.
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

// publish updates known. The caller holds mu, or nobody else has access yet.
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

// look returns the names of the containers that run. It asks the engines if the kernel cannot tell. After an error there may be more.
func (c *cages) look(ctx context.Context) (running []string, err error) {
	running, unsure, err := c.scan()
	if !unsure || err != nil {
		return running, err
	}
	if err := c.ask(ctx); err != nil {
		if !slices.ContainsFunc(c.groups(), func(g cgroup) bool { return !g.empty() }) {
			running = nil // an old word of the engine shows nothing
		}
		return running, err
	}
	running, _, err = c.scan()
	return running, err
}

// scan returns the containers that run, and whether an engine's answer is needed to be sure.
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

// mayBeOwn reports whether one of the service's engines could have made the cgroup. The caller holds mu.
func (c *cages) mayBeOwn(group cgroup) bool {
	podman := strings.Contains(string(group), "/libpod-")
	return slices.ContainsFunc(c.sources, func(s containers) bool { return s.byPodman() == podman })
}

// save writes the cgroups down if the service has a run file. The caller holds mu.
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
		if durable.Replace(cagesOf(c.file), text, 0o600) == nil { // else the next worker has to ask the engine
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

// ended returns those of the containers that have run whose end is a failure. A job may end with success while others go on.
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
		return nil, err // the next check gets the answer
	case err == nil && len(that(container.active)) == len(gone):
		return nil, fmt.Errorf("container %s has no process, although the container engine reports it as running",
			strings.Join(gone, ", ")) // it may only be late
	}
	return without(gone, that(container.done)), nil
}

// started returns the containers that run after a start. It returns errNotYet while the engine restarts one, and an error if one has failed.
func (c *cages) started(ctx context.Context) ([]string, error) {
	if c.none() {
		return nil, nil
	}
	c.mu.Lock()
	c.asking = nil // it may have been asked before the start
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
