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
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness/etcd"
)

// This file creates the mesh, which is the encrypted network between the members, and keeps its peers up to date. There are two lists of
// members: the one in the configuration file, and the "agreed" list, which the members have settled on among themselves and stored.

// NewMesh creates this member's end of the mesh. Its peers are the members in the agreed list in enrolled, if there is one, any others that
// the configuration names, and the removed members that may not know of their removal yet. port is nil unless several clusters share a
// port.
func NewMesh(c *config.Cluster, self config.Member, enrolled permission.Enrolled, port *mesh.Port, log *slog.Logger, deliver func(mesh.Event)) (*mesh.Mesh, error) {
	cfg := mesh.Config{
		Name: self.Name, Cluster: c.Name, Bind: netip.AddrPortFrom(self.Addr, c.MeshPort), Port: port,
		Insecure: c.Insecure, Logger: log, Deliver: deliver,
		// The loop publishes a report five times a second. If the loop hangs, the mesh must soon stop repeating the last report, or that
		// report would keep the next holder from taking over.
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

// peers merges the lists, and leaves out any entry with the name or the address of self. If two entries share a name or an address, the
// first one counts.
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
	mode  arbiter.Mode    // the mode in this member's configuration
	mesh  *mesh.Mesh
	Self  arbiter.Member
	log   *slog.Logger
	now   atomic.Pointer[arbiter.Members]

	Dropped atomic.Pointer[[]arbiter.Member] // removed members that stay in the mesh until they know of their removal; may be nil
}

// NewRoster returns the roster for a new mesh. agreed is the list that the members have agreed on, which may be empty, and file is the list
// in the configuration.
func NewRoster(m *mesh.Mesh, self arbiter.Member, agreed, file arbiter.Members, log *slog.Logger) *Roster {
	r := &Roster{mesh: m, Self: self, log: log, first: Known(agreed, file), mode: file.Mode}
	r.compare(r.first)
	return r
}

// compare gives the mesh the list that this member follows, so that the mesh can notice if a host that is not a peer follows a newer list.
// That is skipped if the list is for a different mode than the configuration, because this member then takes no VIP anyway.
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

// Use switches the mesh to a new list of members. Removed members are dropped after goodbyeFor, unless ctx ends first.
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
