package member

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/node/permission"
)

// TestMembersThatSwappedAddresses: in the list on disk, another member has this node's address. The mesh starts all
// the same, and reaches that member at its address in the file. Otherwise no command could correct the list.
func TestMembersThatSwappedAddresses(t *testing.T) {
	at := func(name, addr string) arbiter.Member {
		return arbiter.Member{Name: name, Address: netip.MustParseAddr(addr)}
	}
	kept := arbiter.NewMembers(arbiter.ModeQuorum, []arbiter.Member{at("n1", "10.0.0.11"), at("n2", "10.0.0.12")})
	file := arbiter.NewMembers(arbiter.ModeQuorum, []arbiter.Member{at("n1", "10.0.0.12"), at("n2", "10.0.0.11")})
	want := []mesh.Peer{{Name: "n2", Addr: netip.MustParseAddr("10.0.0.11")}}
	if got := peers(at("n1", "10.0.0.12"), kept, file); !slices.Equal(got, want) {
		t.Errorf("n1 talks to %v, want %v", got, want)
	}
}

// TestRemovedMemberIsToldSo: a member that is removed by the first change since the start stays in the mesh a
// little longer, so that it learns of its removal and can release its claims in order.
func TestRemovedMemberIsToldSo(t *testing.T) {
	at := func(name, addr string) config.Member {
		return config.Member{Name: name, Addr: netip.MustParseAddr(addr)}
	}
	bind := port.Hold(t, "127.0.0.1")
	c := &config.Cluster{Name: "c", Insecure: true, MeshPort: bind.Port(), Nodes: []config.Member{at("n1", "127.0.0.1"), at("n2", "127.0.0.2"), at("n3", "127.0.0.3")}}
	before := settings.Members(c, arbiter.ModeQuorum)
	m, err := NewMesh(c, c.Nodes[0], permission.Enrolled{Members: before}, nil, slog.New(slog.DiscardHandler), func(mesh.Event) {})
	if err != nil {
		t.Fatal(err)
	}
	next, err := before.With(arbiter.Change{Remove: "n3"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var work errgroup.Group
	r := &Roster{mesh: m, Self: arbiter.Member{Name: "n1"}, log: slog.New(slog.DiscardHandler), first: before}
	r.Use(ctx, &work, next)
	if !slices.ContainsFunc(m.Members(), func(m mesh.Member) bool { return m.Name == "n3" }) {
		t.Errorf("n3 was removed, and is talked to no more at once: %v", m.Members())
	}
	cancel()
	if err := work.Wait(); err != nil {
		t.Error(err)
	}
}

// TestKeptBlockAsksForNothing: a reload of a file that is older than the agreed list, and that nobody has edited, brings no removed node back.
func TestKeptBlockAsksForNothing(t *testing.T) {
	t.Parallel()
	addr := netip.MustParseAddr
	lb01, lb02, lb03 := arbiter.Member{Name: "lb01", Address: addr("10.0.0.11")}, arbiter.Member{Name: "lb02", Address: addr("10.0.0.12")}, arbiter.Member{Name: "lb03", Address: addr("10.0.0.14")}
	w1, w2 := arbiter.Member{Name: "w1", Address: addr("10.0.0.13"), Witness: true}, arbiter.Member{Name: "w2", Address: addr("10.0.0.23"), Witness: true}
	moved := lb01
	moved.Address = addr("10.0.0.21")
	list := func(epoch uint64, m ...arbiter.Member) arbiter.Members {
		all := arbiter.NewMembers(arbiter.ModeLease, m)
		all.Epoch = epoch
		return all
	}
	file := list(0, lb01, lb02, lb03, w1)
	for _, c := range []struct {
		name   string
		edited bool
		agreed arbiter.Members
		before arbiter.Members // what the file asked for
		want   arbiter.Members
	}{
		{"lb03 was removed", false, list(5, lb01, lb02, w1), list(0, lb01, lb02, w1), list(0, lb01, lb02, w1)},
		{"lb03 was removed, and the file edited", true, list(5, lb01, lb02, w1), list(0, lb01, lb02, w1), file},
		{"lb03 has come", false, list(5, lb01, lb02, lb03, w1), list(0, lb01, lb02, w1), file},
		{"a first start", false, list(0), arbiter.Members{}, file},
		{"the file has another witness", false, list(5, lb01, lb02, w2), list(0, lb01, lb02, w2), list(0, lb01, lb02, w1)},
		{"this node has another address", false, list(5, moved, lb02, w1), list(0, moved, lb02, w1), file},
	} {
		block := &config.Cluster{
			Kept: !c.edited, Nodes: []config.Member{{Name: "lb01", Addr: lb01.Address}, {Name: "lb02", Addr: lb02.Address}, {Name: "lb03", Addr: lb03.Address}},
			Witnesses: []config.Member{{Name: "w1", Addr: w1.Address}},
		}
		if got := Asked(block, arbiter.ModeLease, c.agreed, c.before, "lb01"); !got.Same(c.want) {
			t.Errorf("%s: it asks for %v, want %v", c.name, got, c.want)
		}
	}
}
