package witnessd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/witness"
)

// siteUnderTest is a witness with a directory of cluster files.
type siteUnderTest struct {
	t      *testing.T
	dir    string
	log    await.Log
	reload chan struct{}
	ended  chan error
	port   uint16
}

func (s *siteUnderTest) write(file, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, file), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// cluster writes a file with a cluster block. Its mesh key is named after the file.
func (s *siteUnderTest) cluster(file, name, node string) {
	s.t.Helper()
	key := filepath.Join(s.dir, file+".key")
	if _, err := os.Stat(key); err != nil {
		if err := mesh.WriteKey(key, []byte(fmt.Sprintf("%-32s", file))); err != nil {
			s.t.Fatal(err)
		}
	}
	s.write(file+".conf", fmt.Sprintf("cluster %s {\n node lb01 %s\n node lb02 127.9.9.9\n witness w 127.0.0.1\n mesh_port %d\n key_file %s\n}\n", name, node, s.port, key))
}

// shows waits until the status lists these clusters, as NAME/ADDRESS-OF-lb01, and this number of problems.
func (s *siteUnderTest) shows(clusters string, problems int) {
	s.t.Helper()
	got := ""
	await.That(s.t, fmt.Sprintf("%s with %d problems", clusters, problems), func() bool {
		c, err := control.DialWitness(s.dir)
		if err != nil {
			return false
		}
		snap, err := c.Witness(s.t.Context())
		var all []string
		for _, c := range snap.Clusters {
			all = append(all, c.Name+"/"+c.Members[0].Address.String())
		}
		if now := fmt.Sprint(all, snap.Problems); now != got {
			got = now
			s.t.Log(got)
		}
		served := await.Seen(s.t, strings.Join(all, " "))
		return await.Seen(s.t, err) == nil && served == clusters && len(await.Seen(s.t, snap.Problems)) == problems
	})
}

// A reload adds, removes and changes clusters of a witness. The other clusters are not affected, not even by errors
// in a file.
func TestWitnessOfManyClusters(t *testing.T) {
	s := &siteUnderTest{t: t, dir: t.TempDir(), reload: make(chan struct{}), ended: make(chan error, 1), port: port.HoldForMesh(t)}
	s.write("main", "include "+s.dir+"/*.conf\nwitness {\n endpoints http://"+port.Hold(t, "127.0.0.1").String()+"\n}\n")
	s.cluster("a", "edge", "127.0.1.1")
	s.cluster("b", "edge", "127.0.2.1") // a copy, with its own key
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		s.ended <- Run(ctx, member.Options{File: filepath.Join(s.dir, "main"), RunDir: s.dir, StateDir: filepath.Join(s.dir, "state"), Logger: s.log.Logger(), Reload: s.reload})
	}()
	defer func() {
		cancel()
		if err := <-s.ended; err != nil {
			t.Errorf("RunWitness = %v", err)
		}
		if ended := strings.Count(s.log.String(), "has disconnected from the mesh of a cluster"); ended != 1 { // b, whose file was removed
			t.Errorf("%d clusters were ended by reloads, want 1: one that is there still must go on with what it has promised, whatever its members are now\n%s", ended, &s.log)
		}
	}()
	s.shows("edge/127.0.1.1 edge/127.0.2.1", 0)

	s.cluster("b", "edge", "127.0.2.2")
	s.cluster("c", "core", "127.0.3.1")
	s.reload <- struct{}{}
	s.shows("core/127.0.3.1 edge/127.0.1.1 edge/127.0.2.2", 0)

	c, err := os.ReadFile(filepath.Join(s.dir, "c.conf"))
	if err != nil {
		t.Fatal(err)
	}
	s.write("c.conf", strings.Replace(string(c), "mesh_port", "mash_port", 1))
	s.cluster("d", "dmz", "127.0.4.1")
	if err := os.Remove(filepath.Join(s.dir, "b.conf")); err != nil {
		t.Fatal(err)
	}
	s.reload <- struct{}{}
	s.shows("core/127.0.3.1 dmz/127.0.4.1 edge/127.0.1.1", 2) // the error in c, and that c is served with its old configuration

	s.write("main", "witness {\n}\n")
	s.reload <- struct{}{}
	s.shows("core/127.0.3.1 dmz/127.0.4.1 edge/127.0.1.1", 1)
	s.tells("a", "127.0.1.1", "the last reload was refused")
}

// tells waits until the balancer lb01 of a cluster hears from the witness what is wrong with it.
func (s *siteUnderTest) tells(file, node, want string) {
	s.t.Helper()
	heard := make(chan struct{}, 1)
	keys, err := mesh.LoadKeys(filepath.Join(s.dir, file+".key"))
	if err != nil {
		s.t.Fatal(err)
	}
	lb01, err := mesh.New(mesh.Config{
		Name: "lb01", Cluster: "edge", Bind: netip.AddrPortFrom(netip.MustParseAddr(node), s.port), Keys: keys, Logger: s.log.Logger(),
		Peers: []mesh.Peer{{Name: "w", Addr: netip.MustParseAddr("127.0.0.1")}},
		Deliver: func(ev mesh.Event) {
			// The reports follow the status up to a second later, so the first ones may name other problems.
			if seen, is := ev.(mesh.ReportSeen); is && len(seen.Report.Problems) > 0 && strings.Contains(seen.Report.Problems[0].Text, want) {
				select {
				case heard <- struct{}{}:
				default: // enough was heard
				}
			}
		},
	})
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- lb01.Run(ctx) }()
	if err := lb01.Publish(arbiter.Report{Incarnation: 7}); err != nil {
		s.t.Fatal(err)
	}
	select {
	case <-heard:
	case <-time.After(await.Patience):
		s.t.Errorf("the balancers do not hear %q from the witness:\n%s", want, &s.log)
	}
	cancel()
	if err := <-ended; err != nil {
		s.t.Error(err)
	}
}

// A witness started on a balancer returns an error that says so.
func TestWitnessOnNode(t *testing.T) {
	s := &siteUnderTest{t: t, dir: t.TempDir()}
	s.write("main", "cluster edge {\n node lb01 127.0.0.1\n node lb02 127.9.9.9\n insecure on\n}\n")
	err := Run(t.Context(), member.Options{File: filepath.Join(s.dir, "main"), RunDir: s.dir, StateDir: s.dir, Logger: s.log.Logger()})
	if !errors.Is(err, member.ErrConfig) || !strings.Contains(err.Error(), "run `solovip node` here") {
		t.Errorf("RunWitness = %v", err)
	}
}

// The witness's state for a cluster stays with that cluster, whichever cluster is started first. That includes
// state from a version that could serve only one cluster.
func TestStateOfEachCluster(t *testing.T) {
	state := t.TempDir()
	start := func(keys ...string) {
		s := &site{opt: member.Options{StateDir: state}}
		for _, key := range keys {
			kept := member.OpenStore(s.stateDir(key), member.Owner{Cluster: key}, slog.New(slog.DiscardHandler))
			if token := kept.Token(key); token != 0 && token != 7 {
				t.Errorf("cluster %s has the token %d of another one", key, token)
			}
			if err := kept.Change(func(d *member.Stored) { d.Tokens[key] = 7 }); err != nil {
				t.Fatal(err)
			}
		}
	}
	member.OpenStore(state, member.Owner{}, slog.New(slog.DiscardHandler))
	start("b")
	start("a", "b", "c")
	s := &site{opt: member.Options{StateDir: state}}
	for _, key := range []string{"c", "a", "b"} {
		if token := member.OpenStore(s.stateDir(key), member.Owner{Cluster: key}, slog.New(slog.DiscardHandler)).Token(key); token != 7 {
			t.Errorf("cluster %s has the token %d after a restart, want its own, 7", key, token)
		}
	}
	if _, err := os.Stat(filepath.Join(state, "clusters", "b")); err == nil {
		t.Error("the first cluster's state has moved")
	}
}

// TestWitnessOutside: a witness that the members do not hear must not say that they are all down.
func TestWitnessOutside(t *testing.T) {
	at := func(ip string) arbiter.Members {
		return arbiter.Members{Epoch: 4, List: []arbiter.Member{{Name: "w1", Address: netip.MustParseAddr(ip), Witness: true}}}
	}
	self := at("10.0.0.13").List[0]
	for _, c := range []struct {
		members arbiter.Members
		want    string
	}{
		{at("10.0.0.13"), ""},
		{at("10.0.0.99"), "a different address for this witness (10.0.0.99)"},
		{arbiter.Members{Epoch: 5}, "not a member of the cluster any more"},
	} {
		if got := outside(self, c.members); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

// TestWitnessKnowsItsMembersAtOnce: while a restarted witness says that nothing is agreed on, a removed node could renew its keys.
func TestWitnessKnowsItsMembersAtOnce(t *testing.T) {
	t.Parallel()
	log := slog.New(slog.DiscardHandler)
	w1 := arbiter.Member{Name: "w1", Address: netip.MustParseAddr("10.0.0.13"), Witness: true}
	list := arbiter.NewMembers(arbiter.ModeLease, []arbiter.Member{{Name: "lb01", Address: netip.MustParseAddr("10.0.0.11")}, w1})
	kept := member.OpenStore(t.TempDir(), member.Owner{}, log)
	if err := kept.Change(func(s *member.Stored) { s.Enrolled.Members, s.Enrolled.Members.Epoch = list, 2 }); err != nil {
		t.Fatal(err)
	}
	m, err := mesh.New(mesh.Config{Name: w1.Name, Cluster: "edge", Bind: netip.AddrPortFrom(w1.Address, 7946), Insecure: true, Logger: log, Deliver: func(mesh.Event) {}})
	if err != nil {
		t.Fatal(err)
	}
	if v, err := newVoter(w1, list, witness.Fast(), m, kept, "", log); err != nil || !v.agreed.Load() {
		t.Errorf("it does not know that the members have agreed: %v", err)
	}
}
