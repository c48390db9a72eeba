package peering

import (
	"net/netip"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/peers/eventlog"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/peers/peercall"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/source"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/loss"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/etcd"
	"github.com/solovip/solovip/witness/s3store"
)

// Cluster holds a node's connections to its cluster. If the configuration has no cluster block, it does nothing. Only the daemon's loop may
// call its methods. Mesh, Witness and ID do not change after Open.
type Cluster struct {
	Mesh     *mesh.Mesh   // nil without a cluster
	Witness  *etcd.Client // nil without a witness
	ID       string       // tells this cluster's records at the witness from those of a namesake; empty without a cluster
	Expiry   member.Expiry
	History  History
	Requests Requests
	Written  chan arbiter.Members // receives the members that KeepBlock has written into the cluster block
	Calls    *peercall.Client     // nil without a cluster
	Called   *peercall.Server     // has to be set before Start

	bg       *background.Group
	claims   *executor.Claims
	opt      member.Options
	meshKey  member.MeshKey
	roster   *member.Roster
	store    *s3store.Store  // nil without a bucket
	source   *source.Chooser // nil without a witness or bucket
	portLoss loss.Verdict    // the last verdict that was passed to the node; only deliver uses it
	// heard identifies each member's latest report, by the run of the member's daemon (the incarnation) and the sequence number. Only
	// deliver uses it.
	heard map[string]arbiter.Report
}

// New returns a Cluster that has opened nothing yet.
func New(bg *background.Group, claims *executor.Claims, opt member.Options) *Cluster {
	return &Cluster{bg: bg, claims: claims, opt: opt, Written: make(chan arbiter.Members), heard: map[string]arbiter.Report{}}
}

// Open creates the mesh and the client of the witness or the bucket, if there is a cluster.
func (p *Cluster) Open(restored node.Restored) error {
	s := p.claims.Settings()
	c := s.Config.Cluster
	if c == nil {
		return nil
	}
	var err error
	if p.ID, err = member.RecordsID(c); err != nil {
		return err
	}
	p.meshKey.Use(c)
	if p.Mesh, err = member.NewMesh(c, s.Self, restored.Enrolled, nil, p.bg.Log, p.deliver); err != nil {
		return err
	}
	p.Calls = peercall.NewClient(p.Mesh.Ask)
	p.roster = member.NewRoster(p.Mesh, arbiter.Member{Name: s.Self.Name, Address: s.Self.Addr}, restored.Enrolled.Members, s.Node.Members, p.bg.Log)
	p.roster.Dropped.Store(&restored.Enrolled.Dropped)
	if w := s.Config.Witness; w != nil {
		p.Expiry.File, p.Expiry.CA, p.Expiry.Then = w.CertFile, w.CAFile, member.NodeRefused
		p.source = source.New(s.Self.Addr)
		p.use(s)
		p.Witness, err = etcd.New(etcd.Config{
			Endpoints: w.Endpoints, CAFile: w.CAFile, CertFile: w.CertFile, KeyFile: w.CertKeyFile,
			Cluster: c.Name, ClusterID: p.ID, Node: s.Self.Name, Timeout: s.Node.Timing.Renew, Logger: p.bg.Log,
			Trusted: restored.Trusted, Source: p.source,
		})
	}
	if b := s.Config.Bucket; b != nil {
		p.source = source.New(s.Self.Addr)
		p.use(s)
		p.store, err = s3store.Open(b, p.source.Dialer())
	}
	return err
}

// Start starts the background work: it runs the mesh, tests the bucket, and watches the witness, the mesh key and the certificate. The
// event history is shared with the other members through the mesh.
func (p *Cluster) Start(events *eventlog.Log) {
	if self := p.claims.Settings().Self.Name; p.store != nil {
		p.bg.Go(func() { p.tryBucket(self) })
	}
	if p.Mesh != nil {
		p.bg.Work.Go(func() error { return events.RunMesh(p.bg.Ctx, p.Mesh) })
		p.bg.Go(func() { p.meshKey.Watch(p.bg.Ctx, p.Mesh, p.bg.Log) })
	}
	if p.Expiry.File != "" {
		p.bg.Go(func() { p.Expiry.Watch(p.bg.Ctx, p.bg.Log) })
	}
	if p.Witness != nil {
		p.bg.Go(func() { p.History.watch(p.bg.Ctx, p.Witness, p.bg.Log) })
		p.bg.Work.Go(func() error {
			return p.Witness.Watch(p.bg.Ctx, func(o witness.Observation) { p.bg.Post(node.WitnessSeen{Observation: o}) })
		})
	}
}

// Members returns the agreed members of the cluster. It must not be called without a cluster. Any goroutine may call it.
func (p *Cluster) Members() arbiter.Members { return p.roster.Agreed() }

// Plan prepares for a reload. It writes into next which members the new configuration asks for, and switches to the new mesh key file and
// the new settings for the witness. Call it while the claims still have the old settings.
func (p *Cluster) Plan(next *settings.Settings) {
	if p.roster != nil {
		next.Node.Members = member.Asked(next.Config.Cluster, next.Node.Mode, p.roster.Agreed(), p.claims.Settings().Node.Members, next.Node.Name)
	}
	p.meshKey.Use(next.Config.Cluster)
	p.use(next)
}

// use applies those settings for the witness or the bucket that a reload can change. One of them is the list of VIPs, which must not be the
// source address of a connection, because they may move away.
func (p *Cluster) use(s *settings.Settings) {
	if p.source == nil {
		return
	}
	var virtual []netip.Addr
	for _, in := range s.Instances {
		for _, a := range in.Addresses {
			if !in.Owner { // the VIPs of an address owner (priority 255) are the host's own addresses
				virtual = append(virtual, a.Prefix.Addr())
			}
		}
	}
	p.source.Avoid(virtual)
	p.History.compacts.Store(s.Config.Witness != nil && s.Config.Witness.Compact)
}

// Do carries out an action that concerns the mesh.
func (p *Cluster) Do(a node.Action) {
	if p.Mesh == nil {
		return
	}
	switch a := a.(type) { //nolint:gochecksumtype // only those of the mesh
	case node.Publish:
		if err := p.Mesh.Publish(a.Report); err != nil {
			p.bg.Log.Error("this node's state cannot be sent to the other members", "err", err)
		}
	case node.Question:
		p.Mesh.Ask(a.Request)
	case node.Reply:
		p.Mesh.Answer(a.Answer)
	case node.StoreMembers:
		p.roster.Dropped.Store(&a.Enrolled.Dropped)
	case node.UseMembers:
		p.roster.Use(p.bg.Ctx, p.bg.Work, a.Members)
		p.KeepBlock()
	}
}

// Close closes the connections to the witness and the bucket.
func (p *Cluster) Close() {
	if p.store != nil {
		p.store.Close()
	}
	if p.Witness != nil {
		p.Witness.Close()
	}
}

// passOnLoss tells the node when the mesh has changed its verdict on whether this host's network port loses packets. Only deliver calls it.
func (p *Cluster) passOnLoss() {
	if verdict := p.Mesh.LossVerdict(); verdict != p.portLoss {
		p.portLoss = verdict
		p.bg.Post(node.LossMeasured{Verdict: verdict})
	}
}

// deliver turns what the mesh reports into events.
func (p *Cluster) deliver(ev mesh.Event) {
	switch ev := ev.(type) {
	case mesh.ReportSeen:
		p.passOnLoss()
		if last, known := p.heard[ev.Report.Node]; !known || ev.Report.Newer(last) {
			p.heard[ev.Report.Node] = arbiter.Report{Incarnation: ev.Report.Incarnation, Seq: ev.Report.Seq}
		} else if ev.Path.Via != "" {
			return // a relayed copy of a known report needs no handling
		}
		p.bg.Post(node.PeerReport{Report: ev.Report, Path: ev.Path, Said: ev.Said})
	case mesh.Asked:
		if ev.Request.Kind == arbiter.RequestCall {
			p.Called.Serve(p.bg.Ctx, ev.Request)
			return
		}
		p.bg.Post(node.PeerAsked{Request: ev.Request})
	case mesh.Answered:
		if peercall.IsReply(ev.Answer) {
			p.Calls.Deliver(ev.Answer)
			return
		}
		p.bg.Post(node.PeerAnswered{Answer: ev.Answer, Path: ev.Path})
	case mesh.OtherCluster:
		p.bg.Post(node.PeerOther{Name: ev.Name})
	case mesh.OtherRelease:
		p.bg.Post(node.PeerRelease{Name: ev.Name, Mismatch: status.MismatchOf(ev.Newer)})
	case mesh.MemberChanged:
		p.bg.Post(node.PeerAlive{Name: ev.Name, Alive: ev.Alive})
	}
}
