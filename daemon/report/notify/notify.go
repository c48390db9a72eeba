package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/report/bus"
	"github.com/solovip/solovip/daemon/report/fifo"
	"github.com/solovip/solovip/daemon/report/mail"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/node"
)

// Notifier announces the states of instances and sync groups. It is an [executor.Follower]. Only the daemon's loop may use it.
type Notifier struct {
	Scripts Scripts
	FIFOs   *fifo.Pipes
	Runs    *Runs

	bg       *background.Group
	claims   *executor.Claims
	runDir   string
	bus      *bus.Bus
	mails    *mail.Outbox
	notified map[string]uint8  // the priority in each instance's last notification
	told     map[string]string // by lane: the last state that the previous process announced before a live upgrade
}

// New returns a Notifier. Its FIFOs, mail and D-Bus stay off until Configure is called.
func New(bg *background.Group, claims *executor.Claims, runDir, stateDir string) *Notifier {
	return &Notifier{
		Scripts: Scripts{claims: claims, waiting: map[string]bool{}, early: map[string]string{}, holdings: map[string]*tenure{}},
		FIFOs:   fifo.New(bg.Log), bus: bus.New(bg.Log), mails: mail.Open(filepath.Join(stateDir, "mail-vrrp.json"), bg.Log),
		bg: bg, claims: claims, runDir: runDir, notified: map[string]uint8{}, Runs: newRuns(),
	}
}

// Begin does nothing, because the node sends a notification for the first state.
func (*Notifier) Begin(executor.Scope) {}

// End sends the last notification for each instance that a reload has removed.
func (n *Notifier) End(s executor.Scope) {
	for _, in := range s.Instances {
		if _, stays := n.claims.Settings().Instances[in.Name]; !stays {
			n.deleted(s.Claim, in.Name, in.Settings.Scripts.Notify())
		}
	}
}

// Reload does nothing, because the scripts are looked up in the settings each time that they run.
func (*Notifier) Reload() {}

// Waiting reports whether a notify script is queued behind one that is still running. Any goroutine may call it.
func (n *Notifier) Waiting() bool { return n.bg.Lanes.Waiting(notifyLanes) }

// Close closes the FIFOs and D-Bus, and spends a short time on delivering the messages that are still queued.
func (n *Notifier) Close() {
	n.FIFOs.Close()
	n.bus.Close()
	n.mails.Close(mail.LastWords)
}

// notifyLimit is how long the next notify script waits for a running one. After that time, a script that may move an address (see
// [Scripts]) is killed. Any other script keeps running.
const notifyLimit = 30 * time.Second

// Notify reports the state of an instance or a sync group. The script for that state runs first, then the general
// script with keepalived's arguments.
func (n *Notifier) Notify(a node.Notify) {
	set := n.scriptsOf(a)
	if !a.Group {
		n.notified[a.Name] = a.Priority
	}
	switch {
	case a.Group:
		a.Priority = 0 // as in keepalived: each instance of a group has its own
	case strings.HasSuffix(a.State, node.PriorityChanged):
		if n.claims.Instance(a.Name).Priorities {
			n.tellFIFOs(a)
		}
		return
	case strings.HasSuffix(a.State, node.HeardLower):
		n.tellFIFOs(a)
		// Runs files each script under the current state. After a live upgrade Runs may not know that state yet, because the previous
		// process has announced MASTER.
		n.Runs.enter(notifyLane(a), "MASTER")
		n.runNotify(n.claimOf(a), a, set.Lower)
		return
	}
	if !a.Group {
		n.bus.Tell(a.Name, a.State)
	}
	n.logState(a)
	if n.toldBefore(a) {
		return
	}
	n.mail(a)
	n.tellFIFOs(a)
	if !n.Scripts.ranEarly(a) {
		n.runScripts(n.claimOf(a), a, set, notifyCommand(set, a.State))
	}
}

// scriptsOf returns the notify scripts of an instance or a sync group.
func (n *Notifier) scriptsOf(a node.Notify) config.Notify {
	if a.Group {
		return n.claims.Claim(a.Name).Settings.Scripts.Notify()
	}
	return n.claims.Instance(a.Name).Scripts.Notify()
}

// runScripts runs meant, which is the script for this particular state, and then the general notify script.
func (n *Notifier) runScripts(claim *executor.Claim, a node.Notify, set config.Notify, meant reading.Command) {
	n.Runs.enter(notifyLane(a), a.State)
	n.runNotify(claim, a, meant)
	n.runNotify(claim, a, set.Any, kindOf(a), a.Name, a.State, strconv.Itoa(int(a.Priority)))
}

// logState logs a state in keepalived's exact words, because programs that watch the log search for them.
func (n *Notifier) logState(a node.Notify) {
	switch {
	case a.State != "MASTER" && a.State != "BACKUP" && a.State != "FAULT":
	case a.Group:
		n.bg.Log.Info("VRRP_Group(" + a.Name + ") Syncing instances to " + a.State + " state") //nolint:sloglint // keepalived's words
	default:
		n.bg.Log.Info("(" + a.Name + ") Entering " + a.State + " STATE") //nolint:sloglint // keepalived's words
	}
}

// deleted announces that a reload has removed an instance, after the instance has been released. Like keepalived, it reports the state
// FAULT, unless the configuration asks for DELETED.
func (n *Notifier) deleted(claim *executor.Claim, name string, set config.Notify) {
	a := node.Notify{Name: name, State: "FAULT", Priority: n.notified[name]}
	delete(n.notified, name)
	if set.TellsDeleted {
		a.State = "DELETED"
	}
	n.tellFIFOs(a)
	n.runScripts(claim, a, set, set.Deleted)
	n.Runs.remove(notifyLane(a))
}

// kindOf returns keepalived's word for an instance or a sync group.
func kindOf(a node.Notify) string {
	if a.Group {
		return "GROUP"
	}
	return "INSTANCE"
}

// runNotify queues a script, if one is configured, with more as additional arguments. The scripts of one instance or sync group run one
// after the other, in the order of the states.
func (n *Notifier) runNotify(claim *executor.Claim, a node.Notify, c reading.Command, more ...string) {
	if len(c.Args) == 0 {
		return
	}
	s := script.Script{
		Args: slices.Concat(c.Args, more), User: cmp.Or(c.User, n.claims.Settings().Config.Global.ScriptUser),
		Env: []string{"SOLOVIP_NAME=" + a.Name, "SOLOVIP_STATE=" + a.State, fmt.Sprintf("SOLOVIP_TOKEN=%d", a.Token)},
	}
	one := n.Runs.queue(time.Now(), notifyLane(a), claim.Name, c)
	await := n.runner(claim, a, s, one)
	run := func(ctx context.Context) {
		defer n.Runs.dequeue(one)
		if err := await(ctx, notifyLimit); err != nil {
			n.bg.Log.Warn("notify script failed", "name", a.Name, "state", a.State, "err", err)
		}
	}
	if !n.bg.Lanes.Run(notifyLane(a), run) {
		n.Runs.dequeue(one)
		n.Runs.ended(one, errQueueFull)
		n.bg.Log.Error("a notify script was not run: too many are queued", "name", a.Name, "state", a.State)
	}
}

var errQueueFull = errors.New("the script was skipped, because too many notify scripts are queued")

// runner returns a function that runs a script, waits for it up to a time limit, and records its result in n.Runs.
//
// An ordinary script may keep running after the limit. A script that may move an address is killed at the limit and, if it is for the state
// MASTER, also when this node stops holding the claim.
func (n *Notifier) runner(claim *executor.Claim, a node.Notify, s script.Script, one *run) func(context.Context, time.Duration) error {
	if !n.Scripts.move(claim) {
		state := script.State{Result: func(err error) { n.Runs.ended(one, err) }}
		// Normally a script may run for as long as its state lasts. But the script for an advert with a lower priority is started for each
		// such advert, so those scripts would pile up.
		if !strings.HasSuffix(a.State, node.HeardLower) {
			state.Left = one.term.left
		}
		return func(ctx context.Context, limit time.Duration) error { return s.AwaitIn(ctx, limit, state) }
	}
	toItsEnd := s.Run
	if strings.HasPrefix(a.State, "MASTER") {
		toItsEnd = n.Scripts.holding(claim.Name).runs(s)
	}
	return func(ctx context.Context, limit time.Duration) error {
		err := toItsEnd(ctx, limit)
		n.Runs.ended(one, err)
		return err
	}
}

// notifyLane returns the name of the work queue for the notify scripts of an instance or a sync group.
func notifyLane(a node.Notify) string { return notifyLanes + kindOf(a) + " " + a.Name }

// notifyLanes is the common prefix of those names.
const notifyLanes = "notify "

func notifyCommand(n config.Notify, state string) reading.Command {
	switch state {
	case "MASTER":
		return n.Master
	case "BACKUP":
		return n.Backup
	case "FAULT":
		return n.Fault
	case "STOP":
		return n.Stop
	}
	return reading.Command{}
}

// claimOf returns the claim that a notification is about.
func (n *Notifier) claimOf(a node.Notify) *executor.Claim {
	if in, known := n.claims.Settings().Instances[a.Name]; known && !a.Group {
		return n.claims.Claim(in.Claim)
	}
	return n.claims.Claim(a.Name)
}
