package loss

import (
	"math/rand/v2"
	"testing"
	"time"
)

// network is three members that send each other five packets a second.
type network struct {
	now     time.Time
	meters  map[string]*Meter
	random  *rand.Rand
	percent func(from, to string) int // of the packets that are lost
	older   string                    // a member whose release sends no heads
}

func newNetwork() *network {
	return &network{
		now: time.Unix(0, 0), meters: map[string]*Meter{"n1": {}, "n2": {}, "w1": {}}, random: rand.New(rand.NewPCG(1, 1)),
		percent: func(_, _ string) int { return 0 },
	}
}

// pass lets time pass, and returns for how long each member has doubted its port.
func (n *network) pass(length time.Duration) map[string]time.Duration {
	const interval = 200 * time.Millisecond
	members := []string{"n1", "n2", "w1"}
	doubted := map[string]time.Duration{}
	for range length / interval {
		n.now = n.now.Add(interval)
		for _, from := range members {
			for _, to := range members {
				n.send(from, to)
			}
			if from != n.older && n.meters[from].Judge(n.now).Doubted {
				doubted[from] += interval
			}
		}
	}
	return doubted
}

func (n *network) send(from, to string) {
	if from == to || from == n.older {
		return
	}
	head := n.meters[from].Next(n.now, to)
	n.meters[from].Sent(to)
	if n.random.IntN(100) >= n.percent(from, to) {
		n.meters[to].Receive(n.now, from, 1, head)
	}
}

func atPortOf(member string, percent int) func(from, to string) int {
	return func(from, to string) int {
		if from == member || to == member {
			return percent
		}
		return 0
	}
}

func TestALossyPortIsNamedUntilAMinuteAfterItsRepair(t *testing.T) {
	n := newNetwork()
	n.percent = atPortOf("n1", 10)
	doubted := n.pass(4 * time.Minute)
	if len(doubted) != 1 || doubted["n1"] < 4*time.Minute-15*time.Second {
		t.Errorf("in four minutes the members were doubted for %v", doubted)
	}
	if v := n.meters["n1"].Judge(n.now); v.Lasting || v.Own < 20 || v.Others != 0 {
		t.Errorf("after four minutes the verdict is %+v", v)
	}
	n.pass(90 * time.Second)
	if v := n.meters["n1"].Judge(n.now); !v.Lasting {
		t.Errorf("after five and a half minutes the verdict is %+v", v)
	}
	n.percent = atPortOf("n1", 0)
	if doubted := n.pass(2 * time.Minute); doubted["n1"] > 61*time.Second {
		t.Errorf("the doubt has outlasted the repair by %v", doubted["n1"])
	}
}

func TestOtherLossNamesNobody(t *testing.T) {
	for name, change := range map[string]func(*network){
		"one path": func(n *network) {
			n.percent = func(from, to string) int { return min(atPortOf("n1", 20)(from, to), atPortOf("n2", 20)(from, to)) }
		},
		"an older witness": func(n *network) {
			n.percent = atPortOf("n1", 20)
			n.older = "w1"
		},
		"one interruption": func(n *network) {
			n.percent = atPortOf("n1", 100)
			n.pass(20 * time.Second)
			n.percent = atPortOf("n1", 0)
		},
	} {
		n := newNetwork()
		n.pass(time.Second)
		change(n)
		if doubted := n.pass(10 * time.Minute); len(doubted) > 0 {
			t.Errorf("%s: the members were doubted for %v", name, doubted)
		}
	}
}

func TestWhatCountsAsAGap(t *testing.T) {
	for name, c := range map[string]struct {
		bursts [][]uint64 // the numbers that arrive together
		want   uint64
	}{
		"repeated packets":    {[][]uint64{{7}, {8, 8}, {9}}, 0},
		"overtaken packets":   {[][]uint64{{7}, {10, 8, 9}, {11}}, 0},
		"an older release":    {[][]uint64{{0}, {0}}, 0},
		"a row of losses":     {[][]uint64{{7}, {50}, {51}}, 1},
		"a backlog":           {[][]uint64{{7}, {9, 12, 15}, {16}}, 1},
		"two separate losses": {[][]uint64{{7}, {9}, {11}, {12}}, 2},
	} {
		var m Meter
		for second, burst := range c.bursts {
			for _, number := range burst {
				m.Receive(time.Unix(int64(second), 0), "n2", 1, Head{Number: number})
			}
		}
		// The peer is restarted, and numbers its packets anew.
		m.Receive(time.Unix(50, 0), "n2", 2, Head{Number: 99})
		m.Receive(time.Unix(51, 0), "n2", 2, Head{Number: 100})
		if got := m.Totals("n2").Gaps; got != c.want {
			t.Errorf("%s: %d gaps, want %d", name, got, c.want)
		}
	}
}
