package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/bfd/speaker"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/ports"
	"github.com/solovip/solovip/control/remote"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/holding/placer"
	"github.com/solovip/solovip/holding/routing"
	"github.com/solovip/solovip/holding/vmac"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/bus"
	"github.com/solovip/solovip/internal/fifo"
	"github.com/solovip/solovip/internal/lanes"
	"github.com/solovip/solovip/internal/latest"
	"github.com/solovip/solovip/internal/mail"
	"github.com/solovip/solovip/internal/numberfile"
	"github.com/solovip/solovip/internal/own"
	"github.com/solovip/solovip/internal/repeats"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/permission"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/history"
	vrrpspeaker "github.com/solovip/solovip/vrrp/speaker"
	"github.com/solovip/solovip/vrrp/vip"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/etcd"
)

// Options says what to run.
type Options struct {
	File     string // the configuration
	RunDir   string // sockets, locks and run state; lost at a reboot
	StateDir string // tokens and the witness's data; has to survive a reboot
	ConfigID string // selects @id lines; empty: the host name
	Version  string // of the program, for the status
	Logger   *slog.Logger
	Reload   <-chan struct{} // each value requests a reload
	Dump     <-chan Dump     // each value requests a dump file

	// Notify reports a state to the service manager, in the format of sd_notify(3).
	Notify func(state string)
	// Beat tells the guardian every 400 ms that the loop is running.
	Beat func()
	// TakeOver asks the daemon to leave everything it holds in place for its successor. Run then returns ErrLeft.
	TakeOver <-chan struct{}
	// Pause is the time to wait between the clean-up and taking part.
	Pause time.Duration
}

// ErrConfig says that the configuration cannot be used. Its findings have been logged.
var ErrConfig = errors.New("the configuration has errors")

// daemon is the shell around one node. Only the goroutine of the loop uses node and settings.
//
// Large: a method for each effect that the node asks for, and for each thing that happens on the host.
type daemon struct {
	opt      Options
	log      *slog.Logger
	often    *slog.Logger // sums up what comes again and again, and is no change of state
	settings *settings.Settings
	restored node.Restored // the state that the node started with
	node     *node.Node
	store    *store
	tokens   batch[permission.StoreToken] // waiting to be written to store

	kernel     *vip.Kernel
	heard      map[string]arbiter.Report // incarnation and sequence number of each member's latest report; only for deliver
	mesh       *mesh.Mesh                // nil without a cluster
	meshKey    meshKey
	clusterID  string       // see recordsID
	roster     *roster      // updates the mesh when the members change
	witness    *etcd.Client // nil without a witness
	adverts    map[string]*vrrpspeaker.Speaker
	ears       *vrrpspeaker.Ears // shared by adverts
	placer     *placer.Placer
	routing    *routing.Keeper
	links      *vmac.Keeper
	linked     atomic.Pointer[[]holding.Link] // what links keeps, for those who read the configuration
	added      map[string]node.AddAddresses   // by held claim
	mended     mended
	expiry     expiry
	balancing  balancing
	guards     map[string]*guardSet
	leftOut    func() // ends keepStopped for the claims that the start has left out; nil: it has ended
	observers  observers
	strangers  context.CancelFunc           // stops the work of logStrangers
	retired    map[string]retired           // claims that a reload removes or changes, until they are released
	dismissed  map[string]settings.Instance // instances that a reload takes out of their groups, until they have ended
	moving     map[string]moving            // instances that stay master on their way to another claim, until the old one is done with them
	owners     map[string]string            // by instance: the claim for which its socket is open
	lanes      *lanes.Lanes
	fifos      *fifo.Pipes // notify FIFOs
	bus        *bus.Bus
	mails      *mail.Outbox
	alerts     alerts
	notified   map[string]uint8  // by instance: the priority that was last notified
	told       map[string]string // see toldBefore
	awaited    awaited
	trackers   map[node.Tracker]runningTracker
	bfd        *speaker.Speaker // the BFD sessions of this host
	files      numberfile.Files // tracked files
	gate       *gate.Gate       // nil in the modes without a deadline
	holdings   holdings
	announcing announcing
	homeless   bool // the host has lost the address by which it is a member
	patrol     patrol
	measured   bool         // how late the gate shuts is measured, or being measured
	gateLock   io.Closer    // lock that keeps other daemons away from the gate
	routed     *gate.Routed // rules for the addresses with no_accept
	dog        dog
	run        *runState
	cleaned    []string                             // claims of the previous run that were cleaned up
	former     map[string]node.Former               // those of them whose addresses were still on
	killed     []string                             // guarded services of the previous run that were stopped
	alive      []string                             // those that could not be confirmed stopped
	unsure     bool                                 // there may be guarded services that killGuards did not find
	swept      bool                                 // killGuards has looked through all run files
	strays     []string                             // claims whose guarded services ran before the start and may still run
	left       *leftBehind                          // what the previous run left in place; nil: nothing
	lastBeat   time.Time                            // when the loop last called opt.Beat
	up         map[node.TrackerKind]map[string]bool // last state of tracked scripts and BFD sessions; only for the loop
	values     map[node.Tracker]int                 // last values of the trackers; only for the loop
	ungated    map[string]error                     // claims whose gate could not be armed, and the error
	late       int                                  // how many times in a row not all adverts could be read when the timer fired
	reviewed   time.Time                            // when the node last looked for events that no step shows
	reported   bool                                 // the node has published a report in this turn of the loop
	spare      spare
	asleep     asleep
	succeeds   bool // another worker has run since the service was started
	reloads    reloads
	ledger     *ledger.Ledger
	fencings   batch[fencing.Record] // waiting to be written to ledger
	boot       string                // the host's boot ID
	unwritten  atomic.Bool           // the ledger cannot be written; a retry is scheduled
	history    *history.Store
	moves      map[string]status.Moves // by claim
	forgetful  atomic.Bool             // the history cannot be written

	metrics  *ports.Server
	api      *remote.Server
	requests requests // to the witness

	commands  commands
	events    chan node.Event
	appeared  chan vip.Event       // changes on the host's interfaces
	kept      chan arbiter.Members // written into the cluster block, see keepBlock
	questions chan func()
	heirs     chan error    // for each request of a take-over: why the program's file cannot be the successor; nil: it can
	leaves    chan struct{} // closed when the process has to end and leave everything as it is
	work      *errgroup.Group
	workCtx   context.Context //nolint:containedctx // the lifetime of everything that Run starts
}

// commands are the operator commands that wait for the node's answer.
type commands struct {
	mu      sync.Mutex // guards the fields below
	last    uint64
	waiting map[uint64]chan response
}

// eventQueue is how many events can wait for the loop. Whoever has another one waits.
const eventQueue = 1024

// Run runs a node until ctx ends and everything held is released, or until an error that it cannot recover from. It
// returns nil after an orderly stop. Only after ErrLeft are some of its goroutines still running.
func Run(ctx context.Context, opt Options) error {
	// The socket's lock prevents a second daemon with this run directory: both would believe that they are the same
	// node.
	socket, err := control.Listen(opt.RunDir)
	if err != nil {
		return err
	}
	d := newDaemon(opt)
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	end := make(chan error, 1)
	go func() { end <- d.serve(ctx, work, cancel, socket) }()
	select {
	case err = <-end:
	case <-d.leaves:
		return ErrLeft
	}
	cancel()
	opt.Beat() // the shutdown has taken time already, and closing may take as long again
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		d.close()
	}()
	select {
	case <-closed:
	case <-time.After(endWithin): // the kernel closes what is left
	}
	_ = socket.Close() // closed already if the server ever ran
	return err
}

// serve is the part of Run between opening the socket and closing everything.
func (d *daemon) serve(ctx, work context.Context, cancel func(), socket net.Listener) error {
	if err := d.cleanUpFormer(work); err != nil {
		return err
	}
	d.work, d.workCtx = errgroup.WithContext(work)
	first, err := d.firstConfig(ctx)
	if err == nil {
		d.startUp(ctx, first.config)
		first, err = d.awaitAddress(ctx, socket, first)
	}
	if err == nil {
		err = d.open(first.config)
	}
	if err != nil {
		err = errors.Join(err, d.cleanUpBut(work, nil))
		if errors.Is(err, errStopped) {
			d.beating(d.dropStanding)
			err = nil
		}
		return err
	}
	d.lanes = lanes.New(d.workCtx, d.work)
	d.keepCopy(first)
	d.useFIFOs()
	if err := d.cleanUp(d.workCtx); err != nil {
		return err
	}
	if d.node, err = node.New(d.settings.Node, d.restored); err != nil { // a second time: claims whose guards could not be stopped must not be released
		return err
	}
	d.takeTold()
	d.leftOut = d.keepStopped(d.settings.LeftOut())
	server := control.Server{Snapshot: d.snapshot, Roles: d.roles, Handover: d.handover, Standby: d.standby, TrustWitness: d.trustWitness, Take: d.take, Members: d.changeMembers, Fence: d.fence, ClearFence: d.clearFence, PauseGuards: d.pauseGuards, Logger: d.log}
	d.work.Go(func() error { return server.Serve(d.workCtx, socket) })
	d.serveTCP()
	d.alerts.use(d.settings.Config)
	d.work.Go(func() error { d.alerts.run(d.workCtx, d.aroundNode); return nil })
	d.startAdapters()
	if !d.settings.Node.Mode.Consults() { // in a cluster, a move of many claims needs the processor time more
		own.Thrift()
	}
	ended, result := make(chan struct{}), error(nil)
	d.work.Go(func() error {
		defer cancel() // when the loop ends, everything ends
		defer close(ended)
		result = d.loop(ctx)
		return result
	})
	err = lanes.Wait(d.work, ended, endWithin)
	switch {
	case errors.Is(err, lanes.ErrHangs):
		d.log.Error("ending", "err", err)
		return result
	case errors.Is(err, context.Canceled):
		return nil
	}
	return err
}

// endWithin is how long the other goroutines may take to end after the loop. It is shorter than the guardian's
// timeout.
const endWithin = 1500 * time.Millisecond

func newDaemon(opt Options) *daemon {
	_, suspended := boottime.Read()
	d := &daemon{
		opt: opt, log: opt.Logger,
		often:     repeats.New(opt.Logger, "claim", "why", "what", "of", "found", "instance", "process", "reference", "node", "agent"),
		asleep:    asleep{before: suspended},
		heard:     map[string]arbiter.Report{},
		adverts:   map[string]*vrrpspeaker.Speaker{},
		ears:      vrrpspeaker.NewEars(),
		added:     map[string]node.AddAddresses{},
		guards:    map[string]*guardSet{},
		observers: observers{on: map[observed]observer{}},
		retired:   map[string]retired{},
		dismissed: map[string]settings.Instance{},
		moving:    map[string]moving{},
		owners:    map[string]string{},
		ungated:   map[string]error{},
		commands:  commands{waiting: map[uint64]chan response{}},
		events:    make(chan node.Event, eventQueue),
		appeared:  make(chan vip.Event),
		kept:      make(chan arbiter.Members),
		questions: make(chan func()),
		heirs:     make(chan error),
		leaves:    make(chan struct{}),
		former:    map[string]node.Former{},
		up:        map[node.TrackerKind]map[string]bool{node.Script: {}, node.BFD: {}, node.Process: {}},
		bfd:       speaker.New(opt.Logger),
		trackers:  map[node.Tracker]runningTracker{},
		values:    map[node.Tracker]int{},
		fifos:     fifo.New(opt.Logger),
		bus:       bus.New(opt.Logger),
		notified:  map[string]uint8{},
		awaited:   awaited{waiting: map[string]bool{}, early: map[string]string{}, holdings: map[string]*tenure{}},
		alerts:    alerts{file: filepath.Join(opt.StateDir, "incident.json"), log: opt.Logger},
		mails:     mail.Open(filepath.Join(opt.StateDir, "mail-vrrp.json"), opt.Logger),
	}
	d.reloads.reader = latest.New(reloadLimit, d.planReload)
	return d
}

// open opens what a node with this configuration needs, but starts nothing. It removes what the previous run left
// in place and this run does not adopt.
func (d *daemon) open(cfg *config.Config) error {
	err := cfg.Process.Apply(cfg.Process.VRRP)
	if err != nil {
		d.log.Warn("the settings for priority, processors or memory of this process cannot be applied", "err", err)
	}
	host, err := vip.LocalAddresses()
	if err != nil {
		return err
	}
	if err := settings.NotWitness(cfg, host); err != nil { // its store has the witness's promises, and must not be opened
		return d.unfit(err)
	}
	if err := refuseNewer(d.opt.StateDir); err != nil {
		return err
	}
	d.store = openStore(d.opt.StateDir, ownerOn(cfg, host), d.log)
	if err := d.store.lacksCluster(cfg); err != nil {
		return d.unfit(err)
	}
	nameUnits(d.workCtx, cfg, d.log)
	if d.settings, err = settings.New(cfg, host); err != nil {
		return d.unfit(err)
	}
	if err := d.settings.Err(); err != nil {
		return d.unfit(err)
	}
	d.keepLinks()
	d.addStatic()
	if err := d.assume(); err != nil {
		return err
	}
	if err := d.configurePlacer(d.settings); err != nil {
		return err
	}
	d.setSources(d.settings)
	d.settings.Node.ShotJitter = shotJitter(cfg)
	d.store.migrateMembers(d.settings.Node.Members)
	d.restored = d.store.restored()
	if cfg.Cluster != nil {
		d.settings.Node.Members = asked(cfg.Cluster, d.settings.Node.Mode, d.restored.Enrolled.Members, d.restored.Enrolled.File, d.settings.Self.Name)
	}
	d.restored.Fenced = d.openLedger()
	d.restored.Holders = d.openHistory()
	d.restored.Kept = d.adoptable()
	if err := d.cleanUpBut(d.workCtx, sortedKeys(d.restored.Kept)); err != nil {
		return err
	}
	d.openRouted(sortedKeys(d.restored.Kept))
	d.restored.Former = d.former
	if d.node, err = node.New(d.settings.Node, d.restored); err != nil {
		return err
	}
	if err := d.openCluster(); err != nil {
		return d.unfit(err)
	}
	return d.openGate()
}

// unfit returns the error for a configuration that was read without errors but cannot run a node.
func (d *daemon) unfit(err error) error {
	return fmt.Errorf("%s: %w: %w", d.opt.File, ErrConfig, err)
}

// gateName is the name of the gate's nftables tables.
const gateName = "solovip"

// lockGate keeps other daemons away from the gate: a second daemon that opened it would shut every address in
// it.
func (d *daemon) lockGate() (err error) {
	if d.gateLock == nil {
		d.gateLock, err = control.LockNetwork()
	}
	return err
}

// openGate opens the gate in the modes in which a permission has a deadline. In the other modes it removes a gate
// that the previous run left.
func (d *daemon) openGate() error {
	var err error
	if d.settings.Node.ByLifetime {
		d.log.Warn("gate lifetime: when this process is frozen or killed, its addresses stay until their lifetime ends, and take-overs wait for that", "late", vip.LifetimeLate)
	}
	if !d.settings.Gated() {
		if d.gate != nil {
			err, d.gate = d.gate.Close(), nil
		}
		return err
	}
	if d.gate == nil { // else the clean-up has opened it
		if err := d.lockGate(); err != nil {
			return err
		}
		d.gate, err = gate.Open(gateName, d.log)
	}
	if err == nil {
		d.armAdopted()
		err = d.hush()
	}
	if err != nil {
		return gateError(d.settings.Node.Mode, err)
	}
	return nil
}

// gateError adds the remedy to the error of a gate that cannot be opened.
func gateError(mode arbiter.Mode, err error) error {
	remedy := "load the module nf_tables, and give this process CAP_NET_ADMIN; where there is no nf_tables,"
	if errors.Is(err, gate.ErrRefused) {
		remedy = anotherKernel + ", or"
	}
	return fmt.Errorf("mode %v needs the gate, which makes the kernel silence a VIP in time: %w: %s write fencing { gate lifetime }", mode, err, remedy)
}

// hush stops this host from answering ARP and neighbour discovery for the addresses of claims that it does not
// hold. An address that somebody adds by hand is removed at once, but the kernel could answer for it before that.
func (d *daemon) hush() error {
	if d.gate == nil {
		return nil
	}
	var all []netip.Addr
	for _, name := range sortedKeys(d.settings.Claims) {
		all = append(all, gated(d.settings.Claims[name].Addresses)...)
	}
	// An address of the host's own configuration is here even while another node holds it, so the gate blocks it
	// completely.
	return errors.Join(d.gate.Guard(gated(d.placer.Hosts())), d.gate.Hush(all))
}

// Partly is logged at a start with a configuration that has errors.
const Partly = "the configuration has errors: this node goes on without the broken parts"

// loadConfig reads the configuration and logs its findings.
func loadConfig(opt Options, by config.Options) (*config.Config, error) {
	cfg, report := config.Load(opt.File, by)
	logFindings(opt.Logger, report)
	if err := cfg.Start(); err != nil {
		return nil, fmt.Errorf("%s: %w: `solovip config check %s` shows them", opt.File, ErrConfig, opt.File)
	}
	for i := range cfg.Virtual.Servers {
		cfg.Virtual.Servers[i].RealServers = nil // they belong to the other worker, and may take more memory than everything else
	}
	return cfg, nil
}

func logFindings(log *slog.Logger, report *config.Report) {
	for _, f := range report.Findings {
		level := slog.LevelWarn
		if f.Severity == config.Error {
			level = slog.LevelError
		}
		log.Log(context.Background(), level, "configuration", "at", f.Pos.String(), "finding", f.Text, "remedy", f.Remedy)
	}
}

// openCluster creates the mesh and the witness client, if there is a cluster.
func (d *daemon) openCluster() error {
	c := d.settings.Config.Cluster
	if c == nil {
		return nil
	}
	var err error
	if d.clusterID, err = recordsID(c); err != nil {
		return err
	}
	d.meshKey.use(c)
	if d.mesh, err = newMesh(c, d.settings.Self, d.restored.Enrolled, nil, d.log, d.deliver); err != nil {
		return err
	}
	d.roster = newRoster(d.mesh, arbiter.Member{Name: d.settings.Self.Name, Address: d.settings.Self.Addr}, d.restored.Enrolled.Members, d.settings.Node.Members, d.log)
	d.roster.dropped.Store(&d.restored.Enrolled.Dropped)
	if w := d.settings.Config.Witness; w != nil {
		d.expiry.file, d.expiry.ca, d.expiry.then = w.CertFile, w.CAFile, nodeRefused
		d.witness, err = etcd.New(etcd.Config{
			Endpoints: w.Endpoints, CAFile: w.CAFile, CertFile: w.CertFile, KeyFile: w.CertKeyFile,
			Cluster: c.Name, ClusterID: d.clusterID, Node: d.settings.Self.Name, Timeout: d.settings.Node.Timing.Renew, Logger: d.log,
			Trusted: d.restored.Trusted,
		})
		return err
	}
	return nil
}

// startAdapters starts everything that produces events.
func (d *daemon) startAdapters() {
	d.work.Go(func() error { return d.checkAgents(d.workCtx) })
	d.work.Go(func() error { d.ears.Run(d.workCtx); return nil })
	d.work.Go(func() error { return d.kernel.Watch(d.workCtx, d.linkChanged) })
	d.work.Go(func() error { d.keepSubnets(d.workCtx); return nil })
	d.work.Go(func() error { return d.routing.Watch(d.workCtx) })
	d.work.Go(func() error { return d.links.Watch(d.workCtx) })
	d.watchStorage()
	d.work.Go(func() error { d.tryHeirs(d.workCtx); return nil })
	d.logStrangers()
	d.tellAddresses()
	if d.gate != nil {
		d.work.Go(func() error { return d.gate.Watch(d.workCtx) })
	}
	d.measureGate()
	if d.mesh != nil {
		d.work.Go(func() error { return d.mesh.Run(d.workCtx) })
		d.work.Go(func() error { d.meshKey.watch(d.workCtx, d.mesh, d.log); return nil })
	}
	d.work.Go(func() error { d.balancing.watch(d.workCtx, d.opt.RunDir); return nil })
	if d.expiry.file != "" {
		d.work.Go(func() error { d.expiry.watch(d.workCtx, d.log); return nil })
	}
	if d.witness != nil {
		d.work.Go(func() error {
			return d.witness.Watch(d.workCtx, func(o witness.Observation) { d.post(node.WitnessSeen{Observation: o}) })
		})
	}
}

func (d *daemon) close() {
	if d.ledger != nil {
		if err := d.ledger.Close(); err != nil {
			d.log.Error("closing the ledger of fencings", "err", err)
		}
	}
	if d.history != nil {
		d.historyWritten(d.history.Close())
	}
	d.closeWatchdog()
	d.fifos.Close()
	d.bus.Close()
	d.mails.Close(mail.LastWords)
	for _, s := range d.adverts {
		s.Close()
	}
	for _, g := range d.guards {
		g.close()
	}
	if d.witness != nil {
		d.witness.Close()
	}
	d.closeGate()
	if d.routed != nil {
		d.routed.Close()
	}
	if d.routing != nil {
		d.routing.Close()
	}
	if d.links != nil {
		d.links.Close()
	}
	if d.kernel != nil {
		if err := d.kernel.Close(); err != nil {
			d.log.Warn("closing the kernel's sockets", "err", err)
		}
	}
}

// post queues an event for the loop. It waits while the queue is full.
func (d *daemon) post(ev node.Event) {
	select {
	case d.events <- ev: // this costs less than a choice of two
		return
	default:
	}
	select {
	case d.events <- ev:
	case <-d.workCtx.Done():
	}
}

// snapshot asks the loop for a snapshot. It blocks for as long as the loop is blocked.
func (d *daemon) snapshot() status.Snapshot { return ask(d, d.snapshotNow) }

// roles asks the loop what the worker for virtual servers follows. It blocks like snapshot.
func (d *daemon) roles() status.Roles {
	return ask(d, func() status.Roles { return status.Roles{Masters: node.Masters(d.node), BFD: d.sessions()} })
}

// ask lets the loop call a function, and returns the result; zero: the daemon is stopping.
func ask[A any](d *daemon, question func() A) (answer A) {
	done := make(chan struct{})
	select {
	case d.questions <- func() { answer = question(); close(done) }:
		<-done
	case <-d.workCtx.Done():
	}
	return answer
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K {
	return slices.Sorted(maps.Keys(m))
}
