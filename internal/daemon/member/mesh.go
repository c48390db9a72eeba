package member

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/permission"
	"github.com/solovip/solovip/witness/etcd"
)

// NewMesh creates the mesh member for self. enrolled has the list that the members have agreed on, if known; the
// configuration may name others. port is nil unless other clusters share it.
func NewMesh(c *config.Cluster, self config.Member, enrolled permission.Enrolled, port *mesh.Port, log *slog.Logger, deliver func(mesh.Event)) (*mesh.Mesh, error) {
	cfg := mesh.Config{
		Name: self.Name, Cluster: c.Name, Bind: netip.AddrPortFrom(self.Addr, c.MeshPort), Port: port,
		Insecure: c.Insecure, Logger: log, Deliver: deliver,
		// The loop publishes five times in that time. A node whose loop hangs must not block its successor for longer.
		Lasts: time.Second,
	}
	cfg.Peers = peers(arbiter.Member{Name: self.Name, Address: self.Addr}, enrolled.Members, settings.Members(c, arbiter.ModeNone), arbiter.Members{List: enrolled.Dropped})
	if !c.Insecure {
		var err error
		if cfg.Keys, err = mesh.LoadKeys(c.KeyFile); err != nil {
			return nil, err
		}
	}
	return mesh.New(cfg)
}

// RecordsID returns the id that distinguishes the cluster's records at the witness from those of another cluster
// with the same name.
func RecordsID(c *config.Cluster) (string, error) {
	if c.Insecure {
		return etcd.ID(nil), nil
	}
	keys, err := mesh.LoadKeys(c.KeyFile)
	return etcd.ID(keys.First), err
}

// peers returns the members of all lists, except for self: any entry with the name or the address of self is left
// out. If two entries share a name or an address, the first one counts.
func peers(self arbiter.Member, lists ...arbiter.Members) []mesh.Peer {
	var all []mesh.Peer
	for _, list := range lists {
		for _, m := range list.List {
			Known := slices.ContainsFunc(all, func(p mesh.Peer) bool { return p.Name == m.Name || p.Addr == m.Address })
			if m.Name != self.Name && m.Address != self.Address && !Known {
				all = append(all, mesh.Peer{Name: m.Name, Addr: m.Address})
			}
		}
	}
	return all
}

// goodbyeFor is how long a removed member remains in the mesh, so that it learns of its removal.
const goodbyeFor = 10 * time.Second

// Roster updates a mesh when the list of members changes.
type Roster struct {
	first arbiter.Members // the members that the mesh was created with
	mode  arbiter.Mode    // by this member's configuration
	mesh  *mesh.Mesh
	Self  arbiter.Member
	log   *slog.Logger
	now   atomic.Pointer[arbiter.Members]

	Dropped atomic.Pointer[[]arbiter.Member] // see permission.Enrolled; nil: none
}

// NewRoster returns the roster of a mesh that was created for the agreed list, if there is one, and that of the configuration.
func NewRoster(m *mesh.Mesh, self arbiter.Member, agreed, file arbiter.Members, log *slog.Logger) *Roster {
	r := &Roster{mesh: m, Self: self, log: log, first: Known(agreed, file), mode: file.Mode}
	r.compare(r.first)
	return r
}

// compare has the mesh compare a list with those of machines that are no peers. A member in another mode than its list takes
// nothing anyway.
func (r *Roster) compare(list arbiter.Members) {
	if list.Mode == r.mode {
		r.mesh.UseList(list)
	}
}

// Known returns the list that a member starts with: the agreed one, or else that of its configuration.
func Known(agreed, file arbiter.Members) arbiter.Members {
	if len(agreed.List) == 0 {
		return file
	}
	return agreed
}

// Agreed returns the list that is in use.
func (r *Roster) Agreed() arbiter.Members {
	if now := r.now.Load(); now != nil {
		return *now
	}
	return r.first
}

// Use switches the mesh to a new list of members. Removed members are dropped after goodbyeFor, unless ctx ends before.
func (r *Roster) Use(ctx context.Context, work *errgroup.Group, m arbiter.Members) {
	before := r.now.Swap(&m)
	if before == nil {
		before = &r.first
	}
	r.set(m, *before)
	r.compare(m)
	work.Go(func() error {
		if wait.Pause(ctx, goodbyeFor) && r.now.Load() == &m {
			r.set(m)
		}
		return nil
	})
}

func (r *Roster) set(lists ...arbiter.Members) {
	if d := r.Dropped.Load(); d != nil {
		lists = append(lists, arbiter.Members{List: *d})
	}
	if err := r.mesh.SetPeers(peers(r.Self, lists...)); err != nil {
		r.log.Error("the new member list cannot be applied to the mesh, so the mesh keeps using the previous list", "err", err)
	}
}
