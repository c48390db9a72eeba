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
	"github.com/solovip/solovip/internal/bus"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/internal/fifo"
	"github.com/solovip/solovip/internal/mail"
	"github.com/solovip/solovip/internal/script"
	"github.com/solovip/solovip/node"
)

// Notifier tells the states. It is an [executor.Follower]. Only the daemon's loop may use it.
type Notifier struct {
	Scripts Scripts
	FIFOs   *fifo.Pipes
	Runs    *Runs

	bg       *background.Group
	claims   *executor.Claims
	runDir   string
	bus      *bus.Bus
	mails    *mail.Outbox
	notified map[string]uint8  // by instance: the priority that was last notified
	told     map[string]string // see toldBefore
}

// New returns a Notifier that tells nobody before Configure.
func New(bg *background.Group, claims *executor.Claims, runDir, stateDir string) *Notifier {
	return &Notifier{
		Scripts: Scripts{claims: claims, waiting: map[string]bool{}, early: map[string]string{}, holdings: map[string]*tenure{}},
		FIFOs:   fifo.New(bg.Log), bus: bus.New(bg.Log), mails: mail.Open(filepath.Join(stateDir, "mail-vrrp.json"), bg.Log),
		bg: bg, claims: claims, runDir: runDir, notified: map[string]uint8{}, Runs: newRuns(),
	}
}

// Begin does nothing: the node tells the first state.
func (*Notifier) Begin(executor.Scope) {}

// End reports the instances that a reload has removed.
func (n *Notifier) End(s executor.Scope) {
	for _, in := range s.Instances {
		if _, stays := n.claims.Settings().Instances[in.Name]; !stays {
			n.deleted(s.Claim, in.Name, in.Settings.Scripts.Notify())
		}
	}
}

// Reload does nothing: scripts are looked up when they run.
func (*Notifier) Reload() {}

// Waiting reports whether a notify script waits for one that still runs. Any goroutine may call it.
func (n *Notifier) Waiting() bool { return n.bg.Lanes.Waiting(notifyLanes) }

// Close sends what is waiting, for a short time.
func (n *Notifier) Close() {
	n.FIFOs.Close()
	n.bus.Close()
	n.mails.Close(mail.LastWords)
}

// notifyLimit is how long the next notify script waits for one. A script that may move an address is killed then.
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
		n.Runs.enter(notifyLane(a), "MASTER") // the previous program may have told that state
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

// runScripts runs the script for a state, then the general one.
func (n *Notifier) runScripts(claim *executor.Claim, a node.Notify, set config.Notify, meant reading.Command) {
	n.Runs.enter(notifyLane(a), a.State)
	n.runNotify(claim, a, meant)
	n.runNotify(claim, a, set.Any, kindOf(a), a.Name, a.State, strconv.Itoa(int(a.Priority)))
}

// logState logs a state in keepalived's words, which programs that watch its log look for.
func (n *Notifier) logState(a node.Notify) {
	switch {
	case a.State != "MASTER" && a.State != "BACKUP" && a.State != "FAULT":
	case a.Group:
		n.bg.Log.Info("VRRP_Group(" + a.Name + ") Syncing instances to " + a.State + " state") //nolint:sloglint // keepalived's words
	default:
		n.bg.Log.Info("(" + a.Name + ") Entering " + a.State + " STATE") //nolint:sloglint // keepalived's words
	}
}

// deleted reports that a reload has removed an instance, once it is released. Like keepalived, it reports FAULT
// unless DELETED was configured.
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

// runNotify runs a script, if there is one, with more as additional arguments. Scripts for the same name run one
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

// runner returns a function that runs a script, waits for it up to a limit, and has its result noted.
func (n *Notifier) runner(claim *executor.Claim, a node.Notify, s script.Script, one *run) func(context.Context, time.Duration) error {
	if !n.Scripts.move(claim) {
		state := script.State{Result: func(err error) { n.Runs.ended(one, err) }}
		if !strings.HasSuffix(a.State, node.HeardLower) { // that comes with each advert, so its scripts would pile up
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

// notifyLane returns the lane of the notify scripts of an instance or a sync group.
func notifyLane(a node.Notify) string { return notifyLanes + kindOf(a) + " " + a.Name }

// notifyLanes is how the names of these lanes begin.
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
