package mesh

import (
	"encoding/json"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/await"
)

func listOf(epoch uint64, peers ...Peer) arbiter.Members {
	var all []arbiter.Member
	for _, p := range peers {
		all = append(all, arbiter.Member{Name: p.Name, Address: p.Addr})
	}
	list := arbiter.NewMembers(arbiter.ModeQuorum, all)
	list.Epoch = epoch
	return list
}

func theVIP() string { return "10.0.0.100" }

func only(address string) map[string]bool { return map[string]bool{address: true} }

// lists returns the epochs of the lists that a member has got by knocks.
func (m *member) lists() (epochs []uint64) {
	for _, e := range m.since(0) {
		if a, is := e.(Answered); is && a.Answer.Members != nil {
			epochs = append(epochs, a.Answer.Members.Epoch)
		}
	}
	return epochs
}

// strangers starts two machines with lists of the epochs 1 and 7. The second one speaks to the first one, as to a member that it
// has dropped.
func strangers(t *testing.T) (old, recent *member) {
	t.Helper()
	peers := loopbackPeers(t, "old", "new")
	cfg := configOf(peers, 0)
	cfg.Peers = nil
	old, recent = start(t, cfg), start(t, configOf(peers, 1))
	old.UseList(listOf(1, peers[0]))
	recent.UseList(listOf(7, peers[1]))
	old.UseAddresses(only(theVIP()))
	recent.UseAddresses(only(theVIP()))
	publish(t, old, 1)
	publish(t, recent, 1)
	return old, recent
}

// TestTheOlderListGivesWay: whichever knocks, the one with the older list gets the newer one, and not the other way round.
func TestTheOlderListGivesWay(t *testing.T) {
	for _, who := range []string{"old", "new"} {
		t.Run(who, func(t *testing.T) {
			old, recent := strangers(t)
			setPeers(t, recent)
			await.That(t, "the old one has the list", func() bool {
				if who == "old" {
					old.Knock(recent.cfg.Bind.Addr(), theVIP)
				} else {
					recent.Knock(old.cfg.Bind.Addr(), theVIP)
				}
				return len(old.lists()) > 0
			})
			if old.lists()[0] != 7 || len(recent.lists()) > 0 {
				t.Errorf("the old one got %v, the new one %v", old.lists(), recent.lists())
			}
		})
	}
}

// TestTrafficAloneBringsNoList: a former member has begun a cluster of its own. The cluster that it has left is not disturbed.
func TestTrafficAloneBringsNoList(t *testing.T) {
	old, _ := strangers(t)
	await.That(t, "it is refused for a while", func() bool { return await.Seen(t, old.Counts().NotMember) > 8 })
	if got := old.lists(); len(got) > 0 {
		t.Errorf("it got the lists %v", got)
	}
}

// TestForgedAdvertBringsNoList: somebody makes adverts in the name of that former member, which has other virtual addresses.
func TestForgedAdvertBringsNoList(t *testing.T) {
	old, recent := strangers(t)
	recent.UseAddresses(only("10.0.0.101"))
	await.That(t, "it has knocked for a while", func() bool {
		old.Knock(recent.cfg.Bind.Addr(), theVIP)
		recent.Knock(old.cfg.Bind.Addr(), func() string { return "10.0.0.101" })
		return await.Seen(t, old.Counts().NotMember) > 8
	})
	if got := old.lists(); len(got) > 0 {
		t.Errorf("it got the lists %v", got)
	}
}

// TestFloodLeavesRoomForKnocks: adverts come from one address every millisecond, and from another one a single time.
func TestFloodLeavesRoomForKnocks(t *testing.T) {
	flood, other := netip.MustParseAddr("10.0.0.50"), netip.MustParseAddr("10.0.0.14")
	var p pace
	now := time.Unix(1, 0)
	for range 1300 {
		now = now.Add(time.Millisecond)
		p.allows(now, flood)
	}
	if !p.allows(now, other) {
		t.Error("no knock at the other one")
	}
}

// TestKnocksAreFew: forged adverts name many addresses.
func TestKnocksAreFew(t *testing.T) {
	cfg := configOf(loopbackPeers(t, "lb01"), 0)
	m, err := New(cfg) // it does not run, so that each knock is counted as unsent
	if err != nil {
		t.Fatal(err)
	}
	m.UseList(listOf(1, Peer{cfg.Name, cfg.Bind.Addr()}))
	m.UseAddresses(only(theVIP()))
	begun := time.Now()
	for i := range byte(200) {
		m.Knock(netip.AddrFrom4([4]byte{127, 9, 9, 1 + i}), theVIP)
	}
	if n, most := m.Counts().Unsent, 2+uint64(time.Since(begun)/knockEvery); n == 0 || n > most {
		t.Errorf("%d knocks, want 1 to %d", n, most)
	}
}

// FuzzKnock: no list counts that was not asked for just now, so a recorded one does not. Nothing causes a panic.
func FuzzKnock(f *testing.F) {
	from := Peer{"lb02", netip.MustParseAddr("10.0.0.12")}
	newer := listOf(7, from)
	for _, body := range []knockBody{{Nonce: 1}, {Nonce: 1, Epoch: 9}, {Nonce: 1, Epoch: 7, Members: &newer}, {Epoch: 7, Members: &newer}} {
		text, err := json.Marshal(body)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	m, err := New(Config{
		Name: "lb01", Cluster: "edge", Bind: netip.MustParseAddrPort("10.0.0.11:7946"), Keys: OneKey(testKey),
		Logger: slog.New(slog.DiscardHandler), Deliver: func(Event) {},
	})
	if err != nil {
		f.Fatal(err)
	}
	m.UseList(listOf(1, Peer{"lb01", m.cfg.Bind.Addr()}))
	m.UseAddresses(only(theVIP()))
	f.Fuzz(func(t *testing.T, text []byte) {
		m.Knock(from.Addr, theVIP)
		if m.knocked(from.Addr, text); len(m.events) > 0 {
			t.Errorf("delivered: %+v", <-m.events)
		}
	})
}

// Two resets can give two lists the same epoch. The tie can be broken only if one side gets the other's list.
func TestKnockBringsAListOfTheSameEpoch(t *testing.T) {
	old, recent := strangers(t)
	setPeers(t, recent)
	old.UseList(listOf(7, Peer{Name: old.cfg.Name, Addr: old.cfg.Bind.Addr()}))
	await.That(t, "the one that knocks has the other list", func() bool {
		old.Knock(recent.cfg.Bind.Addr(), theVIP)
		return len(old.lists()) > 0
	})
}
