package executor_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
)

// randomLayout returns settings in which each of four instances is in one of two groups, in none, or missing. One claim has a guard.
func randomLayout(t *testing.T, r *rand.Rand) *settings.Settings {
	t.Helper()
	var text strings.Builder
	groups, claim := map[string][]string{}, ""
	for i := range 4 {
		name, in := fmt.Sprint("VI_", i), []string{"G", "H", "", "missing"}[r.IntN(4)]
		if in == "missing" {
			continue
		}
		fmt.Fprintf(&text, "vrrp_instance %s {\n interface eth0\n virtual_router_id 5%d\n virtual_ipaddress {\n 10.0.0.10%[2]d\n }\n}\n", name, i)
		if groups[in], claim = append(groups[in], name), in; in == "" {
			claim = name
		}
	}
	for _, name := range []string{"G", "H"} {
		if len(groups[name]) > 0 {
			fmt.Fprintf(&text, "vrrp_sync_group %s {\n group {\n%s\n }\n}\n", name, strings.Join(groups[name], "\n"))
		}
	}
	if claim != "" && r.IntN(2) == 0 {
		fmt.Fprintf(&text, "guard web {\n protects %s\n systemd nginx.service\n}\n", claim)
	}
	s := conftest.Settings(t, text.String())
	for _, c := range s.Node.Claims {
		for i := range c.Instances {
			own := netip.MustParseAddr("10.0.0.1")
			c.Instances[i].Address, c.Instances[i].VRRP.Source = own, own
		}
	}
	return s
}

// reloaded is a Follower and the Effects of a node that is reloaded. It fails the test if two claims use the same part.
type reloaded struct {
	parts
	t       *testing.T
	sockets map[string]bool
	serves  string       // the claim for which the service runs
	results []node.Event // of starts and stops that are under way
}

func (f *reloaded) Begin(s executor.Scope) {
	for _, in := range s.Instances {
		if f.sockets[in.Name] || in.Settings.Claim == "" {
			f.t.Errorf("%s begins twice, or without settings", in.Name)
		}
		f.sockets[in.Name] = true
	}
}

func (f *reloaded) End(s executor.Scope) {
	for _, in := range s.Instances {
		delete(f.sockets, in.Name)
	}
}

func (*reloaded) Reload() {}

func (f *reloaded) Do(a node.Action) node.Event {
	if a, is := a.(node.SendAdvert); is && !f.sockets[a.Instance] {
		f.t.Errorf("%s sends without a socket", a.Instance)
	}
	return nil
}

func (f *reloaded) Start(a node.StartGuards) {
	if f.serves != "" && f.serves != a.Claim {
		f.t.Errorf("%s starts the service that %s has not stopped", a.Claim, f.serves)
	}
	f.serves, f.results = a.Claim, append(f.results, node.GuardsDone{Claim: a.Claim, On: true})
}

func (f *reloaded) Stop(a node.StopGuards) {
	f.results = append(f.results, node.GuardsDone{Claim: a.Claim})
}

// pass lets some time pass, in which the oldest start or stop ends.
func (f *reloaded) pass(d time.Duration) {
	f.h.now = f.h.now.Add(d)
	if len(f.results) > 0 {
		if done, _ := f.results[0].(node.GuardsDone); !done.On && f.serves == done.Claim {
			f.serves = ""
		}
		f.h.Post(f.results[0])
		f.results = f.results[1:]
	}
	f.h.Post(node.Link{Interface: "eth0", Up: true})
	f.h.Post(node.Tick{})
	f.h.Run()
}

// TestRandomReloads reloads a real node with random sync groups, also while it is still busy with the reloads before. In the end it
// runs by the last file alone.
func TestRandomReloads(t *testing.T) {
	for seed := range uint64(300) {
		r, h := rand.New(rand.NewPCG(seed, 1)), &host{now: time.Unix(100, 0), known: map[string]bool{}}
		s, f := randomLayout(t, r), &reloaded{parts: parts{h}, t: t, sockets: map[string]bool{}}
		n, err := node.New(s.Node, node.Restored{Incarnation: 1})
		if err != nil {
			t.Fatal(err)
		}
		h.Executor = executor.New(executor.Config{
			Node: n, Claims: conftest.Claims(s), Clock: f, Placer: f, Journal: f, Services: f, Effects: f, Followers: []executor.Follower{f},
		})
		h.Post(node.Start{})
		for range 8 {
			for range []int{0, 1, 30}[r.IntN(3)] {
				f.pass(300 * time.Millisecond)
			}
			h.Run()
			s = randomLayout(t, r)
			h.Reload(s, node.Moves(n, s.Node.Claims))
		}
		for range 100 {
			f.pass(300 * time.Millisecond)
		}
		masters := node.Masters(n)
		if held := slices.Collect(h.Claims.Held()); h.Claims.Reloading() || len(held) != len(s.Claims) || len(masters) != len(s.Instances) || len(f.sockets) != len(s.Instances) {
			t.Errorf("%d of %d claims are held; of %d instances %v are master, and %v have a socket", len(held), len(s.Claims), len(s.Instances), masters, f.sockets)
		}
		if t.Failed() {
			t.Fatalf("with seed %d", seed)
		}
	}
}
