package guard

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/own"
)

// This file runs the commands of a container engine (Docker, Podman or nerdctl) or of Compose, to find out which containers belong to a
// service, and what state they are in.

// container is an engine's description of a container. Docker, Podman and nerdctl agree on these fields of `container inspect`.
type container struct {
	ID    string `json:"Id"`
	Name  string `json:"Name"`
	State struct {
		Status   string `json:"Status"`
		ExitCode int    `json:"ExitCode"`
		PID      int    `json:"Pid"`
	} `json:"State"`
	HostConfig struct {
		RestartPolicy struct {
			Name string `json:"Name"`
		} `json:"RestartPolicy"`
		PortBindings map[string]json.RawMessage `json:"PortBindings"`
	} `json:"HostConfig"`
	Config struct {
		Labels map[string]string `json:"Labels"`
	} `json:"Config"`
}

// active reports whether the engine is running the container, or will restart it. An unknown state, which a newer version of an engine may
// add, counts as active.
func (c container) active() bool {
	return !slices.Contains([]string{"", "created", "configured", "initialized", "exited", "stopped", "dead"}, c.State.Status)
}

// stays reports whether the container is meant to keep running: the engine restarts it, or it publishes a port.
func (c container) stays() bool {
	policy := c.HostConfig.RestartPolicy.Name
	return policy == "always" || policy == "unless-stopped" || len(c.HostConfig.PortBindings) > 0
}

// done reports whether the container was a one-off job, such as a migration, and has succeeded.
func (c container) done() bool {
	return !c.active() && c.State.Status != "" && c.State.ExitCode == 0 && !c.stays()
}

func (c container) label(name string) (string, bool) {
	value, has := c.Config.Labels["com.docker.compose."+name]
	return value, has
}

// program returns the command of the engine itself, such as "docker" for "docker compose".
func (c containers) program() []string {
	if at := slices.Index(c.engine, "compose"); at > 0 {
		return c.engine[:at]
	}
	if name, is := strings.CutSuffix(filepath.Base(c.engine[0]), "-compose"); is {
		return []string{name}
	}
	return c.engine
}

func (c containers) byPodman() bool { return filepath.Base(c.program()[0]) == "podman" }

// all returns the IDs of all containers of the engine, running or not, by their names.
func (c containers) all(ctx context.Context) (map[string]string, error) {
	out, err := c.ask(ctx, c.program(), "ps", "--all", "--no-trunc", "--format", "{{.ID}} {{.Names}}")
	ids := map[string]string{}
	for line := range strings.Lines(out) {
		id, names, _ := strings.Cut(strings.TrimSpace(line), " ")
		for name := range strings.SplitSeq(names, ",") {
			ids[name] = id
		}
	}
	return ids, err
}

// among returns the containers that the command c starts. all is the result of [containers.all].
func (c containers) among(ctx context.Context, all map[string]string) ([]container, error) {
	var ids []string
	for name, id := range all {
		const shortID = 12
		if slices.ContainsFunc(c.names, func(given string) bool { return given == name || len(given) >= shortID && strings.HasPrefix(id, given) }) {
			ids = append(ids, id)
		}
	}
	if !c.project() || len(all) == 0 {
		return c.inspect(ctx, ids)
	}
	out, err := c.ask(ctx, c.engine, "ps", "-a", "-q")
	if err != nil && ctx.Err() == nil { // podman-compose lists all containers without -a
		out, err = c.ask(ctx, c.engine, "ps", "-q")
	}
	if err != nil {
		return nil, err
	}
	found, err := c.inspect(ctx, strings.Fields(out))
	if err != nil || len(found) == 0 {
		return nil, err
	}
	if out, err = c.ask(ctx, c.engine, "config", "--services"); err != nil {
		return nil, err
	}
	services := c.services(strings.Fields(out), found)
	return slices.DeleteFunc(found, func(one container) bool {
		service, _ := one.label("service")
		oneOff, _ := one.label("oneoff")
		return !slices.Contains(services, service) || oneOff == "True" && c.after[0] != "run"
	}), nil
}

// services returns the Compose services that the command starts. If the command names services, these are the named ones and their
// dependencies. Otherwise they are those in active, which lists the services of the Compose file, except those of profiles that are not
// enabled.
func (c containers) services(active []string, project []container) []string {
	valued := []string{"-t", "--timeout", "--scale", "--pull", "--exit-code-from", "--attach", "--no-attach", "--wait-timeout"}
	of := func(service string) int {
		return slices.IndexFunc(project, func(one container) bool { is, _ := one.label("service"); return is == service })
	}
	var named []string
	for i := 1; i < len(c.after); i++ {
		if word := c.after[i]; (slices.Contains(active, word) || of(word) >= 0) && !slices.Contains(valued, c.after[i-1]) {
			named = append(named, word)
		}
	}
	if named == nil {
		return active
	}
	for i := 0; i < len(named) && !slices.Contains(c.after, "--no-deps"); i++ {
		if of(named[i]) < 0 {
			continue // this service has no container yet
		}
		needs, known := project[of(named[i])].label("depends_on")
		if !known { // version 1 of Compose does not record the dependencies
			return slices.Concat(active, named)
		}
		for need := range strings.SplitSeq(needs, ",") {
			if name, _, _ := strings.Cut(need, ":"); name != "" && !slices.Contains(named, name) {
				named = append(named, name)
			}
		}
	}
	return named
}

func (c containers) inspect(ctx context.Context, ids []string) (found []container, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	out, err := c.ask(ctx, c.program(), append([]string{"container", "inspect"}, ids...)...)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal([]byte(out), &found); err != nil {
		return nil, fmt.Errorf("cannot parse the output of %s container inspect: %w", c.program()[0], err)
	}
	for i := range found {
		found[i].Name = strings.TrimPrefix(found[i].Name, "/")
	}
	return found, nil
}

// ask runs a command of the engine or of compose, and returns its output.
func (c containers) ask(ctx context.Context, program []string, args ...string) (string, error) {
	var out, said bytes.Buffer
	cmd := exec.CommandContext(ctx, program[0], slices.Concat(program[1:], args)...) //nolint:gosec // the service runs the same program
	cmd.Dir, cmd.Env, cmd.WaitDelay, cmd.Stdout, cmd.Stderr = c.dir, append(os.Environ(), c.env...), killLimit, &out, &said
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	// Kill the whole process group. Compose runs as a child of the engine's command, and would otherwise keep the output open.
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err := own.Start(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	switch {
	case err == nil:
		return out.String(), nil
	case ctx.Err() != nil:
		err = wait.Named(ctx, ctx.Err())
	case errors.As(err, new(*exec.ExitError)):
		err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(said.Bytes()))
	}
	return "", fmt.Errorf("%s %s: %w", filepath.Base(program[0]), args[0], err)
}
