package member

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/internal/testing/deadfs"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
)

// The token that is stored first may be the higher one: a take may follow the promise of a higher token.
func TestStoredTokensNeverFall(t *testing.T) {
	dir := t.TempDir()
	first := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler))
	for _, token := range []arbiter.Token{9, 8} {
		if err := first.SetToken(permission.StoreToken{Claim: "VI_1", Token: token, Bind: time.Duration(token) * time.Second}); err != nil {
			t.Fatal(err)
		}
	}
	again := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler))
	if got := again.Token("VI_1"); got != 9 {
		t.Errorf("after storing 9 and then 8, %d is on disk", got)
	}
	if got := again.Restored().Bind; got != 9*time.Second {
		t.Errorf("after promises of 9 s and then 8 s the next start is bound for %v", got)
	}
}

// A slow configuration that was used once costs every later start its long wait only until those promises have expired.
func TestEarlierPromisesExpire(t *testing.T) {
	dir := t.TempDir()
	runs := func(promise, lasts, next time.Duration) {
		t.Helper()
		s := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler))
		if err := s.SetToken(permission.StoreToken{Claim: "VI_1", Token: 7, Bind: promise}); err != nil {
			t.Fatal(err)
		}
		s.opened = s.opened.Add(-lasts)
		if err := s.Try(); err != nil {
			t.Fatal(err)
		}
		if data, err := ReadStored(s.file.Path); err != nil || data.Next() != next {
			t.Errorf("after a run of %v the next start is bound for %v (%v), want %v", lasts, data.Next(), err, next)
		}
	}
	runs(time.Hour, 2*time.Hour, time.Hour) // it may have given the promise just now
	runs(time.Second, time.Minute, time.Hour)
	runs(0, time.Minute, time.Hour)
	runs(time.Second, 2*time.Hour, time.Second)
	runs(0, time.Minute, 1) // it has promised something once, so the disk is not new
}

// The nodes that may rely on this node's promise, and everything else from earlier starts, have to be restored unchanged.
func TestDebtsAreStored(t *testing.T) {
	dir := t.TempDir()
	first := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler))
	owed := []permission.Debt{{Member: arbiter.Member{Name: "lb01", Address: netip.MustParseAddr("10.0.0.11")}, Start: 7}}
	if err := first.Change(func(s *Stored) { s.Left, s.Owed, s.Beat = true, owed, 500 }); err != nil {
		t.Fatal(err)
	}
	again := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler)).Restored()
	if !again.Left || !slices.Equal(again.Owed, owed) || again.Beat != 500 || again.Before != first.Restored().Incarnation || first.Restored().Before != 0 {
		t.Errorf("the next start finds %+v", again)
	}
}

// A damaged store counts as lost: the node may have left a promise behind, and another etcd may have been its witness.
func TestStoreDamaged(t *testing.T) {
	dir := t.TempDir()
	conftest.Damage(t, filepath.Join(dir, "node.json"), func(t *testing.T) {
		s := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler))
		first := s.Restored()
		if !first.Left || first.Standby || first.Trusted != lostWitness || first.Incarnation == 0 || first.Bind != permission.LostBind {
			t.Errorf("it begins with %+v", first)
		}
		if err := s.SetToken(permission.StoreToken{Claim: "VI_1", Token: 7}); err != nil {
			t.Fatal(err)
		}
		if again := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler)).Restored(); again.Tokens["VI_1"] != 7 || again.Incarnation <= first.Incarnation {
			t.Errorf("the next start finds %+v", again)
		}
	})
}

// A state directory that is removed while the node runs is created again, with everything that the node knows, before
// it is needed. If the directory cannot be written, the node notices that, and notices when it can be written again.
func TestStateDirectoryGone(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "state")
	s := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler))
	if err := s.SetToken(permission.StoreToken{Claim: "VI_1", Token: 7, Bind: time.Second}); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir, nil, 0o600); err != nil { // nothing can be created below a regular file
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var said []bool
	WatchDisk(ctx, s.Try, func(err error) {
		said = append(said, err == nil)
		if err == nil {
			cancel()
		} else if err := os.Remove(dir); err != nil {
			t.Error(err)
		}
	})
	if !slices.Equal(said, []bool{false, true}) {
		t.Errorf("it says %v", said)
	}
	again := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler)).Restored()
	if again.Tokens["VI_1"] != 7 || again.Bind != time.Second || again.Before != s.Restored().Incarnation || again.Left {
		t.Errorf("the next start finds %+v", again)
	}
}

// A node starts even if the state directory cannot be created: it can still release and vote.
func TestNoStateDirectory(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s := OpenStore(file, Owner{}, slog.New(slog.DiscardHandler))
	if s.Restored().Incarnation == 0 || s.SetToken(permission.StoreToken{Claim: "VI_1", Token: 7}) == nil {
		t.Error("a token is said to be stored")
	}
}

// A node starts even if the disk does not answer. Reading what is known does not wait for a write in progress.
func TestStateDirectoryDoesNotAnswer(t *testing.T) {
	t.Parallel()
	s := OpenStore(filepath.Join(deadfs.Mount(t), "state"), Owner{}, slog.New(slog.DiscardHandler))
	go func() { _ = s.SetToken(permission.StoreToken{Claim: "VI_1", Token: 7}) }() // it ends with the test
	// This does not wait for the disk.
	s.Token("VI_1")
	if first := s.Restored(); !first.Left || first.Incarnation == 0 {
		t.Errorf("it begins with %+v", first)
	}
}

// TestStateOfSomebodyElse: the state on a copied disk counts as lost. In another cluster the former one's list of members does not
// count, but its promises still bind, and tokens grow.
func TestStateOfSomebodyElse(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	for _, c := range []struct {
		name                 string
		next                 Owner
		left, tokens, listed bool
	}{
		{"the same", Owner{"edge", "lb01", "k1"}, false, true, true},
		{"another cluster of the same name", Owner{"edge", "lb01", "k2"}, false, true, false},
		{"another cluster", Owner{"core", "lb01", "k1"}, false, true, false},
		{"a copy of another node's disk", Owner{"edge", "lb02", "k1"}, true, false, false},
		{"no cluster for a while", Owner{}, false, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			s := OpenStore(dir, Owner{"edge", "lb01", "k1"}, log)
			if err := s.Change(func(d *Stored) {
				d.Tokens["VI_1"], d.Enrolled.Members, d.Witness = 7, arbiter.Members{Epoch: 9, List: []arbiter.Member{{Name: "lb01"}, {Name: "lb02"}}}, 5
				d.Promise(3 * time.Second)
			}); err != nil {
				t.Fatal(err)
			}
			got := OpenStore(dir, c.next, log).Restored()
			if got.Left != c.left || (got.Tokens["VI_1"] == 7) != c.tokens || (got.Enrolled.Members.Epoch == 9) != c.listed || (got.Trusted == 5) != c.listed || got.Bind < 3*time.Second {
				t.Errorf("it begins with %+v; want what the promises and tokens say, and the list of members only in its own cluster", got)
			}
			if c.next == (Owner{}) {
				if got := OpenStore(dir, Owner{"core", "lb01", "k1"}, log).Restored(); got.Enrolled.Members.Epoch != 0 {
					t.Error("it has forgotten its cluster")
				}
			}
		})
	}
}

// TestStateStaysWhileTheAddressIsMissing: a start that fails because the host has no address yet, or because the key cannot be read,
// must not take the state for somebody else's.
func TestStateStaysWhileTheAddressIsMissing(t *testing.T) {
	dir, log, here := t.TempDir(), slog.New(slog.DiscardHandler), netip.MustParseAddr("10.0.0.1")
	open := func(host []netip.Addr, change func(*config.Cluster)) *Store {
		c := &config.Cluster{Name: "edge", Nodes: []config.Member{{Name: "lb01", Addr: here}}, Insecure: true}
		change(c)
		return OpenStore(dir, OwnerOn(&config.Config{Cluster: c}, host), log)
	}
	start := func(host []netip.Addr, change func(*config.Cluster)) node.Restored {
		return open(host, change).Restored()
	}
	well := func(*config.Cluster) {}
	if err := open([]netip.Addr{here}, well).Change(func(d *Stored) { d.Enrolled.Members.Epoch = 9 }); err != nil {
		t.Fatal(err)
	}
	start(nil, well)
	start([]netip.Addr{here}, func(c *config.Cluster) { c.Insecure, c.KeyFile = false, filepath.Join(dir, "no.key") })
	if got := start([]netip.Addr{here}, well); got.Left || got.Enrolled.Members.Epoch != 9 {
		t.Errorf("after two starts that failed it begins with %+v: its state was lost", got)
	}
	if got := start([]netip.Addr{here}, func(c *config.Cluster) { c.Name = "core" }); got.Enrolled.Members.Epoch != 0 {
		t.Error("it has forgotten its cluster")
	}
}

// TestClusterBlockIsInAMissingFile: a node that belongs to a cluster does not start without its cluster block because a file is missing.
func TestClusterBlockIsInAMissingFile(t *testing.T) {
	for _, c := range []struct {
		cluster, missing string
		starts           bool
	}{{"", "x.conf", true}, {"edge", "", true}, {"edge", "x.conf", false}} {
		dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
		OpenStore(dir, Owner{Cluster: c.cluster, Node: "lb01"}, log)
		if err := OpenStore(dir, Owner{}, log).LacksCluster(&config.Config{Defects: config.Defects{Missing: c.missing}}); (err == nil) != c.starts {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestStoreKeepsUnknownFields(t *testing.T) {
	dir, text := conftest.FileWith(t, "node.json", `{"incarnation":1,"tokens":{"VI_1":6},"members":{"revision":1,"inner":1},"later":[2]}`)
	if err := OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler)).SetToken(permission.StoreToken{Claim: "VI_1", Token: 7}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"VI_1":7`, `"inner":1}`, `"later":[2],"format":3}`} {
		if !strings.Contains(text(), want) {
			t.Errorf("%s is not in %s", want, text())
		}
	}
}

func TestNewerStateIsRefused(t *testing.T) {
	const newer = `{"format":99,"incarnation":"later"}`
	dir, text := conftest.FileWith(t, "node.json", newer)
	OpenStore(dir, Owner{}, slog.New(slog.DiscardHandler)) // as if the disk had not answered RefuseNewer
	const want = "node.json: the data has format 99"
	if err := RefuseNewer(dir); !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), want) || text() != newer {
		t.Errorf("%v; it has %s", err, text())
	}
}
