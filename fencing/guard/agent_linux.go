package guard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/host/ocf"
	"github.com/solovip/solovip/internal/text/nearest"
)

// This file supports OCF resource agents, the scripts with which Pacemaker controls services. An agent is treated as a service with
// commands: Config.Start, Stop and Status are the agent's actions, and Config.Env holds its parameters. So an agent needs no extra field in
// the run file, and its processes are found and killed like any others. Only the differences are here.

// isAgent reports whether the service is the resource of an OCF agent.
func (c Config) isAgent() bool { return ocf.IsEnv(c.Env) }

// timed adds the variables that tell an agent its action's timeout and interval. For other services, timed returns env unchanged.
func (c Config) timed(ctx context.Context, env []string, interval time.Duration) []string {
	if !c.isAgent() {
		return env
	}
	left := Patience
	if end, limited := ctx.Deadline(); limited && time.Until(end) < NoLimit/2 {
		left = max(time.Until(end), time.Second)
	}
	return slices.Concat(env, ocf.Timing(left, interval))
}

// inWords replaces an agent's exit status with an [ocf.Code], whose message says what the status means.
func (c Config) inWords(err error) error {
	if code, exited := exitCode(err); exited && err != nil && c.isAgent() {
		return ocf.Code(code)
	}
	return err
}

// agent is the driver for a service that an OCF agent controls.
type agent struct{ *commands }

// monitor runs the agent's monitor action. An interval of 0 makes it what OCF calls a probe, a one-time check.
func (c agent) monitor(ctx context.Context, interval time.Duration) (ocf.Code, error) {
	err := run(ctx, c.cfg.Status.Args, c.cfg.timed(ctx, c.env(), interval), c.output("status"))
	code, exited := exitCode(err)
	if !exited {
		return ocf.Failed, fmt.Errorf("the OCF agent's monitor action failed: %w", err)
	}
	return ocf.Code(code), nil
}

// monitored returns the state according to the agent's monitor action. Only a cleanly stopped resource counts as stopped. A failed resource
// counts as running, because any part of it may be left.
func (c agent) monitored(ctx context.Context) (State, error) {
	switch code, err := c.monitor(ctx, 0); {
	case err != nil:
		return Unknown, err
	case code.Runs():
		return Running, nil
	case code == ocf.NotRunning:
		return Stopped, nil
	case code == ocf.Failed || code == ocf.FailedPromoted:
		return Running, fmt.Errorf("%w: the OCF agent's monitor action returned %w", errPartly, code)
	default:
		return Unknown, fmt.Errorf("the OCF agent's monitor action returned %w", code)
	}
}

// shown reports whether the resource is verified to be stopped. s and err come from the monitor action, and stopErr from the stop action.
//
// Normally the stop must have succeeded, and the monitor must agree. But if an agent cannot work on this host at all (see refuses), its
// actions fail even though nothing is running. For such an agent it is enough that the monitor says stopped, or that the resource was never
// started.
func (c agent) shown(s State, err, stopErr error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return s == Stopped && (stopErr == nil || refuses(stopErr)) || c.rec == nil && refuses(err)
}

// refuses reports whether the error means that the agent cannot work on this host, because a program that the agent needs is missing, a
// parameter is invalid, or the agent itself does not exist.
func refuses(err error) bool {
	return errors.Is(err, ocf.BadArguments) || errors.Is(err, ocf.NotInstalled) || errors.Is(err, ocf.NotConfigured) || errors.Is(err, os.ErrNotExist)
}

// watched returns true, because probe notices when the resource has stopped.
func (agent) watched() bool { return true }

// probe is the health check of an agent.
func (c agent) probe(ctx context.Context, interval time.Duration) error {
	code, err := c.monitor(ctx, interval)
	if err == nil && !code.Runs() {
		return fmt.Errorf("the OCF agent's monitor action returned %w", code)
	}
	return err
}

// awaitStart waits for the start action to exit. By the OCF standard, that action returns only when the resource is up.
func (c agent) awaitStart(ctx context.Context) error {
	select {
	case <-c.child.done:
	case <-ctx.Done():
		return fmt.Errorf("the service is not up, and %w", context.Cause(ctx))
	}
	if c.child.err != nil {
		return unlessCancelled(ctx, fmt.Errorf("the OCF agent's start action failed (%w)", c.cfg.inWords(c.child.err)))
	}
	return c.enter(phaseBackground)
}

// describe runs the agent's meta-data action, and parses the output.
func describe(ctx context.Context, cfg Config) (ocf.Description, error) {
	ask := exec.CommandContext(ctx, cfg.Start.Args[0], ocf.MetaData)
	ask.Env = cfg.timed(ctx, slices.Concat(os.Environ(), cfg.Env), 0)
	ask.WaitDelay = time.Second // a child of the agent may keep the output open after the timeout
	text, err := ask.Output()
	if err != nil {
		return ocf.Description{}, cfg.inWords(err)
	}
	return ocf.Describe(text)
}

// Misfits returns the reasons why the guard's OCF agent certainly cannot work on this host. It starts and stops nothing.
func Misfits(ctx context.Context, cfg Config) []Doubt {
	is, err := describe(ctx, cfg)
	if errors.Is(err, os.ErrNotExist) {
		return []Doubt{{"the OCF agent " + cfg.Start.Args[0] + " does not exist", "install the package resource-agents"}}
	} else if err != nil {
		return nil
	}
	return misfits(is, cfg)
}

// inspectAgent compares the configured parameters with the agent's meta-data, and then has the agent validate them.
func inspectAgent(ctx context.Context, cfg Config) []Doubt {
	program := cfg.Start.Args[0]
	is, err := describe(ctx, cfg)
	if errors.Is(err, os.ErrNotExist) {
		return nil // a warning was already given when the configuration was read
	} else if err != nil {
		return []Doubt{{"cannot read the OCF agent's meta-data: " + err.Error(), "try " + program + " " + ocf.MetaData}}
	}
	if all := misfits(is, cfg); len(all) > 0 || !slices.Contains(is.Actions, ocf.Validate) {
		return all
	}
	env := cfg.timed(ctx, slices.Concat(os.Environ(), cfg.Env), 0)
	said, err := runSaying(ctx, slog.New(slog.DiscardHandler), ocf.Validate, []string{program, ocf.Validate}, env)
	if err = cfg.inWords(err); err != nil && !errors.Is(err, ocf.Unimplemented) {
		return []Doubt{{
			"the OCF agent rejects the parameters on this host: " + explain(ctx, err, said).Error(),
			"see man ocf_" + agentPage(program),
		}}
	}
	return nil
}

// misfits reports the configured parameters that the agent does not know, the required ones that are not configured, and a missing promote
// action.
func misfits(is ocf.Description, cfg Config) []Doubt {
	var all []Doubt
	given := ocf.Given(cfg.Env)
	for _, name := range without(given, is.Parameters) {
		remedy := "the agent's parameters are: " + strings.Join(is.Parameters, ", ")
		if meant := nearest.Word(name, is.Parameters); meant != "" {
			remedy = fmt.Sprintf("did you mean %q?", meant)
		}
		all = append(all, Doubt{"the OCF agent has no parameter " + name, remedy})
	}
	for _, name := range without(is.Required, given) {
		all = append(all, Doubt{"the OCF agent needs the parameter " + name, "add it to the ocf block"})
	}
	if cfg.Stateful.HasRoles() && !slices.Contains(is.Actions, ocf.Promote) {
		all = append(all, Doubt{"the OCF agent does not support the promote action", "remove promotable"})
	}
	return all
}

// agentPage returns the agent's provider and type as they appear in the name of its manual page, such as heartbeat_IPaddr2.
func agentPage(program string) string {
	parts := strings.Split(program, "/")
	return strings.Join(parts[max(0, len(parts)-2):], "_")
}
