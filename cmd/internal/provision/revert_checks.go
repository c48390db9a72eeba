package provision

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/cmd/internal/tool"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/unitname"
	"github.com/solovip/solovip/status"
)

// This file checks whether a host can safely go back to keepalived: whether keepalived can run here with its configuration, and on which
// other nodes solovip is still running.

const wayBackByHand = `see "The way back" in docs/tasks/migrating.md`

// checkRealKeepalived returns an error unless systemd could start the real keepalived here.
func checkRealKeepalived(ctx context.Context) error {
	if !hasSystemd() {
		return errors.New("this command needs systemd, which is not running on this host. To switch back by hand, " + wayBackByHand)
	}
	hasUnit, err := systemctlConfirms(ctx, "list-unit-files", unitname.KeepalivedUnit)
	if err != nil {
		return err
	}
	program, err := exec.LookPath("keepalived")
	if err != nil || !hasUnit {
		return errors.New("keepalived or its unit is missing here: install the keepalived package, and run this again")
	}
	program, _ = filepath.EvalSymlinks(program) // LookPath has just found the file
	if filepath.Base(program) == "solovip" {
		return errors.New("on this host, the program keepalived is really solovip. To get the real keepalived back, " +
			"remove the package solovip-keepalived: " + wayBackByHand)
	}
	return nil
}

// checkConfig returns an error if keepalived would not serve everything that solovip serves now, or if the switch cannot be automated.
func (r reverter) checkConfig(ctx context.Context) error {
	file := r.opt.KeepalivedConf
	lost := lacking(r.cfg, r.keepalived)
	switch {
	case len(r.cfg.Instances) == 0 && len(r.cfg.Virtual.Servers) == 0:
		return fmt.Errorf("%s has no VIP and no virtual server, or cannot be read: run this as root on a node", r.conf())
	case len(lost) > 0:
		return fmt.Errorf("solovip serves %s, but keepalived would not, because %s does not define it. Add it to that file, "+
			"or specify keepalived's file with --config",
			strings.Join(lost, ", "), file)
	case r.cfg.Cluster == nil && r.now.Members != nil:
		return fmt.Errorf("this host is a member of a cluster, but %s has no cluster block: restore the block, and run this again",
			r.conf())
	case r.cfg.Cluster != nil && r.cfg.Cluster.KeyFile == "":
		return errors.New("this command does not support a cluster without a mesh key. To switch back by hand, " + wayBackByHand)
	}
	if err := r.checkWithKeepalived(ctx, configTestTimeout); err != nil {
		return err
	}
	guarded := strings.Join(guardedServices(r.cfg), ", ")
	if guarded != "" && !r.opt.Insist("These guarded services will stop with solovip: "+guarded+". Do keepalived's notify scripts "+
		"start them?") {
		return fmt.Errorf("add notify scripts to %s that start and stop %s, then answer y; --yes does not answer this question",
			file, guarded)
	}
	return nil
}

// configTestTimeout is how long `keepalived -t` may take. Version 2.3.3 never finishes with some valid files.
const configTestTimeout = 30 * time.Second

// checkWithKeepalived runs keepalived's own test of the configuration. If the test fails, it returns an error unless the operator chooses
// to go on. The operator is also asked after a timeout, because the test can take that long with tens of thousands of instances.
func (r reverter) checkWithKeepalived(ctx context.Context, timeout time.Duration) error {
	// This exit code means that there are scripts, but no enable_script_security: see keepalived(8). keepalived runs anyway.
	const noScriptSecurity = 6
	file := r.opt.KeepalivedConf
	test := tool.Call{
		Args:    []string{"keepalived", "-t", "-f", file},
		Timeout: timeout,
		Remedy:  "run that command yourself. If it hangs, keepalived may also hang on this file when it starts",
	}
	said, err := test.CombinedOutput(ctx)
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil, exited && exit.ExitCode() == noScriptSecurity:
		return nil
	case errors.Is(err, tool.ErrTimeout):
		if !r.opt.Insist(err.Error() + ".\nGo on although keepalived has not checked " + file + "?") {
			return fmt.Errorf("%w. To go on without that test, answer y; --yes does not answer this question", err)
		}
	case !r.opt.Insist(said + err.Error() + "\nkeepalived reports problems in " + file + ". Go on?"):
		return fmt.Errorf("correct the file until `keepalived -t -f %s` passes, or answer y; --yes does not answer this question", file)
	}
	return nil
}

// guardedServices returns the names of the guards whose services stop with solovip.
func guardedServices(cfg *config.Config) (names []string) {
	for _, g := range cfg.Guards {
		outlivesSolovip := g.Always && g.Systemd != ""
		if !outlivesSolovip {
			names = append(names, g.Name)
		}
	}
	return names
}

// peer is another node, with the address of its mesh port.
type peer struct{ name, addr string }

// peerState says whether solovip is running on a peer, as far as its mesh port shows.
type peerState int

const (
	peerUnknown peerState = iota
	peerRuns
	peerMayRestart // the port is closed, but solovip may only be restarting
	peerStopped    // the port has stayed closed, or the peer says that it is going back to keepalived: see peerWatch
)

func (p peer) probe(ctx context.Context) peerState {
	err := Probe(ctx, p.addr, probeTimeout)
	switch {
	case err == nil:
		return peerRuns
	case errors.Is(err, syscall.ECONNREFUSED):
		return peerMayRestart
	}
	return peerUnknown
}

// peers returns the other nodes of the cluster, or nothing in mode vrrp. It takes them from the agreed members if the local node answers,
// and from the cluster block otherwise.
func (r reverter) peers() (all []peer) {
	if r.cfg.Cluster == nil || r.now.Mode == arbiter.ModeVRRP.String() {
		return nil
	}
	port := strconv.Itoa(int(r.cfg.Cluster.MeshPort))
	if r.now.Members != nil && len(r.now.Members.List) > 0 {
		for _, m := range r.now.Members.List {
			if !m.Witness && m.Name != r.now.Node {
				all = append(all, peer{m.Name, net.JoinHostPort(m.Address, port)})
			}
		}
		return all
	}
	for _, m := range r.cfg.Cluster.Nodes {
		if !isLocal(m.Addr) {
			all = append(all, peer{m.Name, net.JoinHostPort(m.Addr.String(), port)})
		}
	}
	return all
}

// runningPeers returns the peers on which solovip is running. If a peer does not answer at all, the operator has to confirm that it is
// powered off.
func (r reverter) runningPeers(ctx context.Context) (running []peer, err error) {
	for _, p := range r.peers() {
		holds := reportsHolding(r.now, p.name)
		state := p.probe(ctx)
		if state == peerMayRestart && !holds {
			state = r.awaitRestart(ctx, p)
		}
		switch {
		case state == peerRuns:
			running = append(running, p)
		case holds: // the peer reports that it holds a VIP, so a firewall must be in the way
			return nil, fmt.Errorf("%s holds a VIP, but does not answer at TCP %s: open that port, and run this again",
				p.name, p.addr)
		case state == peerUnknown:
			question := p.name + " does not answer. If solovip is running on that host, now or after a reboot, both hosts may hold a " +
				"VIP. Is it powered off?"
			if !r.opt.Insist(question) {
				return nil, fmt.Errorf("solovip may still be running on %s: open TCP %s, or power that host off and answer y; --yes "+
					"does not answer this question", p.name, p.addr)
			}
		}
	}
	return running, nil
}

// awaitRestart watches a peer whose mesh port is closed, until it is clear whether solovip has stopped there or is only restarting.
func (r reverter) awaitRestart(ctx context.Context, p peer) peerState {
	watch := peerWatch{peer: p}
	state := watch.look(ctx)
	if state == peerMayRestart {
		r.progress("solovip is not running on %s. Checking for up to %v that it is not just restarting...", p.name, longerThanRestart)
	}
	for state == peerMayRestart {
		if !wait.Pause(ctx, 100*time.Millisecond) {
			return peerUnknown
		}
		state = watch.look(ctx)
	}
	return state
}

// reportsHolding reports whether the named peer is reachable, and says that it holds a claim.
func reportsHolding(s status.Snapshot, name string) bool {
	return slices.ContainsFunc(s.Peers, func(p status.Peer) bool {
		return p.Name == name && p.Heard && slices.ContainsFunc(p.Claims, func(c arbiter.ClaimReport) bool { return c.Holds })
	})
}

// staysBackup reports whether keepalived on this host would certainly leave every VIP with its current holder. For that, keepalived has to
// accept the holder's adverts, and either have a lower priority or never preempt.
func (r reverter) staysBackup(ctx context.Context) bool {
	// If this node has guarded services or is in standby mode, its current priorities do not show which priorities keepalived would have.
	if len(r.cfg.Guards) > 0 || r.now.Standby {
		return false
	}
	live := map[string]status.Instance{}
	for _, c := range r.now.Claims {
		for _, in := range c.Instances {
			live[in.Name] = in
		}
	}
	instances := r.keepalived.Instances
	for _, in := range instances {
		now := live[in.Name]
		sameBlock := slices.ContainsFunc(r.cfg.Instances, func(own config.Instance) bool { return own.Pos == in.Pos })
		samePriority := now.Configured == in.Priority && len(in.DisabledScripts) == 0
		acceptsAdverts := now.State == "BACKUP" && now.Adverts.Received > 0 && now.Adverts.Discarded == 0
		if !sameBlock || !samePriority || !acceptsAdverts {
			return false
		}
	}
	for i, advertised := range advertisedPriorities(ctx, instances) {
		in := instances[i]
		outranked := advertised > max(in.Priority, live[in.Name].Priority)
		neverPreempts := advertised > 0 && in.NoPreempt && in.State != "MASTER" && in.Priority < 255
		if !outranked && !neverPreempts {
			return false
		}
	}
	return true
}
