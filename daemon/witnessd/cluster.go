package witnessd

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/peers/eventlog"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/server"
)

// This file starts the witness's work for one cluster, applies reloads to it, and reports that cluster's status.

// cluster is one of the clusters that a witness serves.
type cluster struct {
	config   *config.Config // the whole configuration, with Cluster set to this cluster
	self     config.Member  // this host as a member of the cluster
	id       string         // derived from the mesh key; tells clusters of the same name apart
	me       string         // the name of self
	key      string         // made of the cluster's name and id; identifies the cluster on this witness and on its disk
	stateDir string         // where the witness stores its state for this cluster
	timing   witness.Timing
	port     *sharedPort
	mesh     *mesh.Mesh
	meshKey  member.MeshKey
	members  atomic.Pointer[arbiter.Members] // the list of members that the cluster has last agreed on
	asked    arbiter.Members                 // the list of members that the configuration asks for
	voter    *voter
	events   *eventlog.Log
	story    eventlog.Cache
	cancel   context.CancelFunc
	ended    chan struct{}

	mu      sync.Mutex // guards the fields below
	trouble string     // the error that has stopped this cluster, if any
	left    []control.Departure
}

// idSource returns the ID that tells a cluster from others of the same name, as member.RecordsID does.
type idSource func(*config.Cluster) (string, error)

// refuse returns an error about a place in the configuration.
func refuse(at config.Pos, format string, args ...any) error {
	return &settings.Error{Pos: at, Err: fmt.Errorf(format, args...)}
}

// planCluster works out how a witness serves a cluster. It starts nothing.
func planCluster(cfg *config.Config, host []netip.Addr, recordsID idSource) (*cluster, error) {
	self, isWitness, ok := cfg.Cluster.Host(host)
	switch {
	case !ok:
		return nil, refuse(cfg.Cluster.Pos,
			"this host is not a witness of cluster %s, because no witness line has one of this host's addresses (%s): add this "+
				"host to the cluster block as a witness, "+
				"or configure the witness's address on this host",
			cfg.Cluster.Name, settings.AddressList(host))
	case !isWitness:
		return nil, refuse(self.Pos, "this host (%s, %v) is a node of cluster %s: run `solovip node` here, not `solovip witness`",
			self.Name, self.Addr, cfg.Cluster.Name)
	}
	id, err := recordsID(cfg.Cluster)
	if err != nil {
		return nil, refuse(cfg.Cluster.Pos, "cannot serve cluster %s: %w", cfg.Cluster.Name, err)
	}
	timing, err := settings.Timing(cfg)
	return &cluster{
		config: cfg, me: self.Name, self: self, id: id, timing: timing, ended: make(chan struct{}),
		key: path.Base(witness.Prefix(cfg.Cluster.Name, id)),
	}, err
}

// goesOn reports whether the running cluster can switch to the next configuration without a restart. A change of the members or the timing
// must not cause a restart, because a restarted voter would forget its votes, and could permit a second holder.
func (c *cluster) goesOn(next *cluster) bool {
	return settings.Mode(c.config) == settings.Mode(next.config) && c.self.Name == next.self.Name && c.self.Addr == next.self.Addr &&
		c.config.Cluster.MeshPort == next.config.Cluster.MeshPort && c.alive()
}

// follow switches the running cluster to the next configuration. The caller must hold the site's mu.
func (c *cluster) follow(next *cluster) {
	now := member.Asked(next.config.Cluster, settings.Mode(next.config), *c.members.Load(), c.asked, c.self.Name)
	if !now.Same(c.asked) || c.timing != next.timing {
		c.voter.edited.Store(&edited{members: now, timing: next.timing})
	}
	c.asked = now
	c.config, c.self, c.timing = next.config, next.self, next.timing
	c.meshKey.Use(c.config.Cluster)
	c.voter.alerts.Use(next.config)
	c.events.Note(timeline.New(status.Reloaded, c.me, ""))
}

// start makes the witness join the cluster's mesh and vote in it.
func (s *site) start(c *cluster) error {
	log := s.log.With("mesh", c.key)
	c.stateDir = s.stateDir(c.key)
	if err := member.RefuseNewer(c.stateDir); err != nil {
		return err
	}
	kept := member.OpenStore(c.stateDir, member.Owner{Cluster: c.key, Node: c.self.Name}, log)
	var err error
	if c.port, err = s.ports.open(netip.AddrPortFrom(c.self.Addr, c.config.Cluster.MeshPort), s.log); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.cancel = cancel
	events := make(chan mesh.Event, background.Queue)
	enrolled := kept.Restored().Enrolled
	c.asked = member.Asked(c.config.Cluster, settings.Mode(c.config), enrolled.Members, enrolled.File, c.self.Name)
	first := member.Known(enrolled.Members, c.asked)
	c.members.Store(&first)
	c.mesh, err = member.NewMesh(c.config.Cluster, c.self, enrolled, c.port.port, log, func(ev mesh.Event) { background.Send(ctx, events, ev) })
	if err != nil {
		cancel()
		return err
	}
	v, err := newVoter(arbiter.Member{Name: c.self.Name, Address: c.self.Addr}, c.asked, c.timing, c.mesh, kept, s.opt.Version, log)
	if err != nil {
		cancel()
		return err
	}
	c.voter = v
	v.changed = func(m arbiter.Members) {
		c.agree(m)
		s.admit()
	}
	v.site = &s.ill
	v.alerts = &member.Alerts{File: filepath.Join(c.stateDir, "incident.json"), Log: log}
	v.alerts.Use(c.config)
	work, workCtx := errgroup.WithContext(ctx)
	c.events = eventlog.New(c.me, c.stateDir, log)
	work.Go(func() error { v.alerts.Run(workCtx, c.around); return nil })
	work.Go(func() error { c.keepHistory(workCtx, log); return nil })
	work.Go(func() error { return c.runMesh(workCtx) })
	c.meshKey.Use(c.config.Cluster)
	work.Go(func() error { c.meshKey.Watch(workCtx, c.mesh, log); return nil })
	work.Go(func() error { return v.run(workCtx, work, events) })
	go func() {
		defer close(c.ended)
		if err := work.Wait(); err != nil && !errors.Is(err, context.Canceled) {
			log.Error("the witness has stopped serving this cluster: fix the error and reload", "err", err)
			c.mu.Lock()
			c.trouble = err.Error()
			c.mu.Unlock()
		}
	}()
	return nil
}

// stateDir returns the directory for what a witness has to remember about a cluster. The first cluster uses the
// state directory itself, as on a node; each further one has a directory of its own.
func (s *site) stateDir(key string) string {
	if s.first == "" {
		s.first = member.StoredCluster(s.opt.StateDir)
	}
	own := filepath.Join(s.opt.StateDir, "clusters", key)
	if _, err := os.Stat(own); err == nil || s.first != "" && s.first != key {
		return own
	}
	s.first = key
	return s.opt.StateDir
}

// agree records a new list of members, and which members have left.
func (c *cluster) agree(next arbiter.Members) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.members.Swap(&next)
	if before.Epoch == 0 {
		return // the previous list came only from the file, so nobody has left
	}
	for _, m := range before.List {
		if next.At(m.Address) == "" {
			c.left = slices.DeleteFunc(c.left, func(d control.Departure) bool { return d.Address == m.Address })
			c.left = append(c.left, control.Departure{Address: m.Address, At: time.Now()})
		}
	}
}

func (c *cluster) alive() bool {
	select {
	case <-c.ended:
		return false
	default:
		return true
	}
}

// corner returns the cluster's part of the witness's etcd, with the nodes that may access it. Those are the nodes in the agreed list and
// those in the configuration, because a new node has to read from etcd before the members can agree to add it.
func (c *cluster) corner() server.Corner {
	own := server.Corner{Cluster: c.config.Cluster.Name, Prefix: witness.Prefix(c.config.Cluster.Name, c.id)}
	for _, list := range []arbiter.Members{settings.Members(c.config.Cluster, arbiter.ModeNone), *c.members.Load()} {
		for _, m := range list.List {
			if n := (server.Node{Name: m.Name, Addr: m.Address}); !m.Witness && !slices.Contains(own.Nodes, n) {
				own.Nodes = append(own.Nodes, n)
			}
		}
	}
	return own
}

// heard returns the latest reports of all other members.
func (c *cluster) heard() []status.Heard {
	members := c.members.Load()
	others := slices.DeleteFunc(slices.Clone(members.List), func(m arbiter.Member) bool { return m.Name == c.me })
	all := c.voter.heard.of(boottime.Now(), others)
	for i := range all {
		all[i].New = !c.voter.agreed.Load() && all[i].Report.Incarnation == 0
	}
	return all
}

func (c *cluster) snapshot() control.WitnessCluster {
	c.mu.Lock()
	defer c.mu.Unlock()
	snap := control.WitnessCluster{
		Name: c.config.Cluster.Name, ID: c.id, Address: netip.AddrPortFrom(c.self.Addr, c.config.Cluster.MeshPort), Trouble: c.trouble,
		Members: []control.WitnessMember{}, Claims: []control.WitnessClaim{}, // null in JSON would break scripts
	}
	snap.Problems, snap.Left = []health.Problem{}, slices.Clone(c.left)
	if c.voter != nil {
		if why := c.voter.disk.Load(); why != nil && snap.Trouble == "" {
			snap.Trouble = "the witness does not vote, because its state cannot be stored: " + *why
		}
	}
	if c.voter != nil && c.voter.agreed.Load() {
		agreed := c.members.Load()
		snap.Agreed = status.MembersOf(*agreed)
		snap.Epoch = agreed.Epoch
		snap.Mode = agreed.Mode.String()
	}
	select {
	case <-c.port.ended:
		snap.Trouble = fmt.Sprint("the witness cannot listen on its mesh port: ", c.port.err)
	default:
	}
	now := boottime.Now()
	var heard []status.Heard
	if c.voter != nil {
		heard = c.heard()
		snap.Judgement, snap.Failover = diagnose.Survey(heard)
		contacts := member.Contacts(c.me, c.mesh)
		contacts.WrongCertificate = snap.Verdict == health.Down && member.WrongCertificate(c.config.Witness, c.self.Addr)
		snap.Judgement = contacts.Explain(snap.Judgement)
		snap.Claims, snap.Formats = claimsOf(heard), status.AgreeOnFormat(c.me, heard)
		snap.Judge(slices.Concat(c.voter.abstention(), c.voter.alerts.Problems(witnessUnit), c.voter.portLoss()), snap.Why)
		c.voter.vips.show(snap.Claims, heard)
		snap.Stop = status.StopOf(c.me, heard, snap.Judgement)
		if why := outside(arbiter.Member{Name: c.me, Address: c.self.Addr}, *c.members.Load()); why != "" {
			snap.Judgement = status.Judgement{}
			const next = "run `solovip member list` on a node; then correct the cluster block on that node, and run `solovip reload`"
			snap.Judge([]health.Problem{{Kind: health.Members, Level: health.Degraded, Member: c.me, Text: why, Next: next}}, "")
		}
	}
	for _, m := range c.mesh.Members() {
		if !m.Alive && len(snap.Agreed) > 0 && c.members.Load().At(m.Addr) == "" {
			continue // a removed member, which stays in the mesh only to be told of its removal
		}
		peer := control.WitnessMember{Name: m.Name, Address: m.Addr, Alive: m.Alive, HeardMS: -1}
		peer.Packets = status.Packets(c.mesh.LossTotals(m.Name))
		if !m.Heard.IsZero() {
			peer.HeardMS = now.Sub(m.Heard).Milliseconds()
		}
		if i := slices.IndexFunc(heard, func(h status.Heard) bool { return h.Report.Node == m.Name }); i >= 0 {
			peer.Version, peer.MeshKey, peer.Claims = heard[i].Report.Version, heard[i].Report.MeshKey, heard[i].Report.Claims
		}
		snap.Members = append(snap.Members, peer)
	}
	return snap
}

// outside returns an explanation if the list of members lacks this witness, or has a different address for it. The witness then hears from
// none of the members. It returns "" if the list is right.
func outside(self arbiter.Member, members arbiter.Members) string {
	switch m, there := members.Member(self.Name); {
	case !there:
		return fmt.Sprintf("this witness is not a member of the cluster any more (%v)", members)
	case m.Address != self.Address:
		return fmt.Sprintf("the member list has a different address for this witness (%v), "+
			"so the other members cannot reach it", m.Address)
	}
	return ""
}

// around returns what the witness needs to decide whether to send an alert: its own view of the cluster's health, and which alerts the
// other members have already sent.
func (c *cluster) around() member.Surroundings {
	heard := c.heard()
	now := member.Surroundings{Member: c.me}
	now.Judgement, _ = diagnose.Survey(heard)
	now.Judgement = member.Contacts(c.me, c.mesh).Explain(now.Judgement)
	for _, h := range heard {
		if h.Fresh {
			now.Add(h.Report.Alerted.Told, h.Report.Alerted.Count, !h.Report.Witness || h.Report.Node < c.me)
		}
	}
	return now
}
