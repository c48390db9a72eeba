package provision

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/solovip/solovip/cmd/internal/tool"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/unitname"
	"github.com/solovip/solovip/status"
)

// This file implements `solovip leave --to-keepalived`, which replaces solovip by keepalived on this host.

const (
	othersWithin    = 2 * time.Minute // how long a host waits for the other nodes to stop solovip
	keepalivedTrial = 2 * time.Second // how long keepalived has to keep running before its start counts as a success
)

// RevertOptions says how a host goes back to keepalived.
type RevertOptions struct {
	KeepalivedConf string

	Status  func(context.Context) (status.Snapshot, error) // queries the local node
	Warning func(status.Snapshot) string                   // says which VIPs would be down without this node
	Confirm func(effect string) error                      // asks the operator before anything is changed
	Insist  func(question string) bool                     // asks a question that --yes does not answer
}

// reverter is the state of one host's return to keepalived.
type reverter struct {
	Host
	opt        RevertOptions
	cfg        *config.Config  // solovip's configuration
	keepalived *config.Config  // keepalived's configuration
	now        status.Snapshot // the zero value if the local node does not answer
}

// Revert stops solovip on this host, and starts keepalived in its place. If keepalived does not start, solovip is restored.
//
// keepalived takes a VIP without a lease or votes, and a solovip node that has those does not yield to keepalived, so both could hold a
// VIP. While solovip is running on another node, keepalived is therefore started only if it is sure to stay a backup. Otherwise this host
// stops solovip, and waits until the other nodes have done the same.
func (h Host) Revert(ctx context.Context, opt RevertOptions) error {
	if err := checkRealKeepalived(ctx); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	running, err := keepalivedRuns(ctx)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if running {
		return h.report("keepalived is already running on this host.")
	}
	r := reverter{Host: h, opt: opt}
	// Errors are ignored. Those in solovip's file may be the very reason for going back, and keepalived tests its own file in checkConfig.
	r.cfg, _ = LoadForAnyHost(h.conf(), config.Options{})
	r.keepalived, _ = LoadForAnyHost(opt.KeepalivedConf, config.Options{})
	r.now, _ = opt.Status(ctx)
	if err := r.checkConfig(ctx); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	others, err := r.runningPeers(ctx)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if err := r.checkAdverts(ctx); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	effect := "solovip will be stopped on this host, and keepalived will be started."
	next := "Once all nodes are back on keepalived, they no longer need the witness."
	var awaited []peer
	switch {
	case len(others) == 0:
	case r.staysBackup(ctx):
		next = "Run the same command on " + namesOf(others) + " now. Until then a failover can leave a VIP on two nodes."
	default:
		awaited = others
		effect = "solovip will be stopped on this host. keepalived will start once you have run the same command on " + namesOf(others) +
			"." + opt.Warning(r.now)
	}
	if err := opt.Confirm(effect); err != nil {
		return err
	}
	if err := r.checkStillSafe(ctx, awaited); err != nil {
		return err
	}
	if err := r.switchOrUndo(ctx, awaited); err != nil {
		return err
	}
	return h.report("keepalived is running on this host, and solovip is disabled. %s", next)
}

// checkStillSafe returns an error if keepalived could take a VIP from a member that this host is not going to wait for.
// While the operator was being asked to confirm, a peer may have been started, or the VIP may have moved to this node.
func (r reverter) checkStillSafe(ctx context.Context, awaited []peer) error {
	others := slices.DeleteFunc(r.peers(), func(p peer) bool { return slices.Contains(awaited, p) || p.probe(ctx) != peerRuns })
	r.now, _ = r.opt.Status(ctx) // without an answer keepalived is not known to stay a backup
	if len(others) == 0 || r.staysBackup(ctx) {
		return nil
	}
	return errors.New("nothing was changed, because the cluster has changed in the meantime: run this again")
}

// switchOrUndo switches from solovip to keepalived. If that fails, it restores solovip to its previous state.
func (r reverter) switchOrUndo(ctx context.Context, awaited []peer) error {
	// Neither an interrupt nor a lost terminal may leave the host without a daemon.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	lasting := context.WithoutCancel(ctx)
	undo := [][]string{{"stop", unitname.KeepalivedUnit}, {"disable", unitname.KeepalivedUnit}}
	wasEnabled, err := systemctlConfirms(lasting, "is-enabled", unitname.OwnUnit)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	wasActive, err := unitIsActive(lasting, unitname.OwnUnit)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if wasEnabled {
		undo = append(undo, []string{"enable", unitname.OwnUnit})
	}
	outcome := "solovip was not running on this host, and stays stopped"
	if wasActive {
		undo = append(undo, []string{"start", unitname.OwnUnit})
		outcome = "solovip is running on this host again. If another node is running keepalived, a failover can leave a VIP on two " +
			"nodes, so try again soon"
	}
	cause := r.switchUnits(ctx, awaited)
	if cause == nil {
		err = systemctl(lasting, "disable", "--now", "solovip-renew.timer")
		if errors.Is(err, tool.ErrTimeout) { // other errors are expected: a host that was set up by hand has no timer
			r.progress("solovip-renew.timer may still be enabled: %v.", err)
		}
		return nil
	}
	err = r.renameMeshKey(retiredKey, "")
	for _, args := range undo {
		err = errors.Join(err, systemctl(lasting, args...))
	}
	if err != nil {
		return fmt.Errorf("%w.\nThe rollback was incomplete, so check `systemctl status solovip keepalived`: %w", cause, err)
	}
	return fmt.Errorf("%w.\n%s", cause, outcome)
}

// switchUnits stops solovip, waits until it has stopped on the awaited peers too, and starts keepalived. Only the wait for the peers can be
// interrupted.
func (r reverter) switchUnits(ctx context.Context, awaited []peer) error {
	lasting := context.WithoutCancel(ctx)
	// Enabling a unit is slow, so it is done before the stop. That is safe, because keepalived does not start at boot while solovip is
	// enabled.
	if err := systemctl(lasting, "enable", unitname.KeepalivedUnit); err != nil {
		return err
	}
	if err := systemctl(lasting, "stop", unitname.OwnUnit); err != nil {
		return err
	}
	defer r.announceLeaving(lasting)()
	if err := r.awaitStopped(ctx, awaited); err != nil {
		return err
	}
	if err := r.renameMeshKey("", retiredKey); err != nil {
		return err
	}
	if err := systemctl(lasting, "disable", "--no-reload", unitname.OwnUnit); err != nil {
		return err
	}
	err := systemctl(lasting, "start", unitname.KeepalivedUnit)
	for until := time.Now().Add(keepalivedTrial); err == nil && time.Now().Before(until); {
		wait.Pause(lasting, keepalivedTrial/8)
		err = runSystemctl(lasting, systemctlQuery("is-active", unitname.KeepalivedUnit))
	}
	if err != nil {
		return fmt.Errorf("keepalived failed to start; `journalctl -u keepalived` says why: %w", err)
	}
	return nil
}

// retiredKey is the suffix that the mesh key's file gets when a host goes back to keepalived. The key has to be moved away, because
// keepalived is kept from starting while the key's file exists: see keepalived.Host.MayStart.
const retiredKey = ".off"

// renameMeshKey changes the suffix of the mesh key's file, if that file exists. It never overwrites a current key with a retired one.
func (r reverter) renameMeshKey(from, to string) error {
	if r.cfg.Cluster == nil {
		return nil
	}
	key := r.cfg.Cluster.KeyFile
	_, err := os.Stat(key)
	if from == retiredKey && err == nil {
		return nil
	}
	err = os.Rename(key+from, key+to)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// awaitStopped waits until solovip has stopped on all the peers.
func (r reverter) awaitStopped(ctx context.Context, peers []peer) error {
	if len(peers) == 0 {
		return nil
	}
	r.progress("solovip has stopped here. Within two minutes, run `solovip leave --to-keepalived` on %s. Waiting...", namesOf(peers))
	ctx, cancel := context.WithTimeout(ctx, othersWithin)
	defer cancel()
	watches := make([]peerWatch, len(peers))
	for i, p := range peers {
		watches[i].peer = p
	}
	for {
		var running []peer
		for i := range watches {
			if watches[i].look(ctx) != peerStopped {
				running = append(running, peers[i])
			}
		}
		if len(running) == 0 {
			return nil
		}
		if !wait.Pause(ctx, 100*time.Millisecond) {
			return fmt.Errorf("keepalived was not started, because solovip may still be running on %s", namesOf(running))
		}
	}
}

func namesOf(peers []peer) string {
	var names []string
	for _, p := range peers {
		names = append(names, p.name)
	}
	return strings.Join(names, " and ")
}
