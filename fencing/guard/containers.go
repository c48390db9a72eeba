package guard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// containers are what one command of a unit has an engine run. The engine keeps them outside of the unit's control group, and
// they outlive the command, so the engine is asked.
type containers struct {
	engine []string // its program with the options, for a project up to the word "up"
	names  []string // none: a project of compose
	dir    string
	env    []string
}

// findContainers notes the containers that a member starts.
func (s *service) findContainers(m member) {
	env := property[[]string](m.properties, "Environment")
	for _, kind := range []string{"ExecStartPre", "ExecStart", "ExecStartPost"} {
		for _, args := range m.commands(kind) {
			found, is := containersOf(strings.Fields(expand(strings.Join(args, " "), env)))
			switch {
			case !is, kind != "ExecStart" && found.nameless(): // the latter has ended before the unit is up
				continue
			case found.nameless():
				s.nameless = true
				continue
			case property[string](m.properties, "User") == "":
				found.env = env
			case filepath.Base(found.engine[0]) == "podman":
				continue // a user's containers are not root's to see. Their processes descend from the unit's
			default:
				found.engine[0] = filepath.Base(found.engine[0]) // root does not run a program that the user may have written
			}
			if dir := strings.TrimLeft(property[string](m.properties, "WorkingDirectory"), "!-"); filepath.IsAbs(dir) {
				found.dir = dir
			}
			s.containers = append(s.containers, found)
		}
	}
}

// expand replaces the variables that env has, and leaves the others.
func expand(text string, env []string) string {
	return os.Expand(text, func(name string) string {
		for _, v := range env {
			if value, is := strings.CutPrefix(v, name+"="); is {
				return value
			}
		}
		return "$" + name
	})
}

// containersOf returns what a command line has Docker, Podman or nerdctl run, also through a shell. False: it is no such command.
func containersOf(words []string) (containers, bool) {
	at := slices.IndexFunc(words, func(w string) bool {
		return slices.Contains([]string{"docker", "podman", "nerdctl", "docker-compose", "podman-compose"}, filepath.Base(w))
	})
	if at < 0 {
		return containers{}, false
	}
	words = words[at:]
	if end := slices.IndexFunc(words, func(w string) bool { return w == "&&" || w == "||" || strings.HasSuffix(w, ";") }); end > 0 {
		first := append(slices.Clone(words[:end]), strings.FieldsFunc(words[end], func(r rune) bool { return strings.ContainsRune(";&|", r) })...)
		if found, is := containersOf(words[end+1:]); is {
			return found, true // the commands before it only prepare
		}
		words = first
	}
	verb := slices.IndexFunc(words, func(w string) bool { return w == "run" || w == "start" || w == "up" })
	if verb < 0 {
		return containers{}, false
	}
	c := containers{engine: slices.DeleteFunc(slices.Clone(words[:verb]), func(w string) bool { return w == "container" })}
	for i := verb + 1; i < len(words) && !c.project(); i++ {
		name, joined := strings.CutPrefix(words[i], "--name=")
		switch {
		case words[verb] == "start" && !strings.HasPrefix(name, "-"), joined:
			c.names = append(c.names, name)
		case words[i-1] == "--name":
			c.names = append(c.names, name)
		}
	}
	if words[verb] == "run" {
		c.names = c.names[:min(1, len(c.names))] // a second one is an argument of the container's program
	}
	return c, true
}

// project reports whether the containers are a project of compose.
func (c containers) project() bool {
	return slices.ContainsFunc(c.engine, func(w string) bool { return w == "compose" }) || strings.HasSuffix(c.engine[0], "-compose")
}

// nameless reports whether the engine cannot be asked for the containers.
func (c containers) nameless() bool {
	unknown := func(w string) bool { return strings.Contains(w, "$") }
	return len(c.names) == 0 && !c.project() || slices.ContainsFunc(slices.Concat(c.engine, c.names), unknown)
}

// running returns the names of those that run. An error means that this is unknown.
func (c containers) running(ctx context.Context) ([]string, error) {
	if c.project() {
		out, err := c.ask(ctx, "ps", "--services", "--filter", "status=running")
		return strings.Fields(out), err
	}
	out, err := c.ask(ctx, "ps", "--no-trunc", "--format", "{{.ID}} {{.Names}}")
	listed := strings.FieldsFunc(out, func(r rune) bool { return strings.ContainsRune(" ,\n", r) })
	return slices.DeleteFunc(slices.Clone(c.names), func(name string) bool {
		const shortID = 12
		return !slices.ContainsFunc(listed, func(l string) bool {
			return l == name || len(name) >= shortID && len(l) == 64 && strings.HasPrefix(l, name)
		})
	}), err
}

// ask runs a command of the engine and returns its output.
func (c containers) ask(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, c.engine[0], slices.Concat(c.engine[1:], args)...) //nolint:gosec // the unit runs the same program
	cmd.Dir, cmd.Env, cmd.WaitDelay = c.dir, append(os.Environ(), c.env...), killLimit
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // with its plug-in, which holds the output open
	out, err := cmd.Output()
	if failed := new(exec.ExitError); errors.As(err, &failed) {
		err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(failed.Stderr))
	}
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", filepath.Base(c.engine[0]), args[0], err)
	}
	return string(out), nil
}

// inContainers returns the names of the service's containers that run. With a verb, "stop" or "kill", it has the engine end them,
// and the caller checks the effect.
func (s *service) inContainers(ctx context.Context, verb string) ([]string, error) {
	var all []string
	var errs []error
	for _, c := range s.containers {
		names, err := c.running(ctx)
		all, errs = append(all, names...), append(errs, err)
		if verb != "" && len(names) > 0 {
			_, _ = c.ask(ctx, append([]string{verb}, names...)...)
		}
	}
	return all, errors.Join(errs...)
}
