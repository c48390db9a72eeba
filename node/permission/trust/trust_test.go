package trust

import (
	"slices"
	"testing"
)

func TestNext(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		want   Step
	}{
		"all see it, and are stored": {func(*Facts) {}, Switch},
		"no candidate":               {func(f *Facts) { f.Candidate = 0 }, Keep},
		"a node sees the old one":    {func(f *Facts) { f.Peers[1].Cluster = 1 }, AwaitPeers},
		"a node is unreachable":      {func(f *Facts) { f.Peers[1].Reachable = false }, AwaitPeers},
		"a node has stopped":         {func(f *Facts) { f.Peers[1].Stopped = true }, AwaitPeers},
		"a node is not listed":       {func(f *Facts) { f.Unmoved = []string{"n2"} }, ListUnmoved},
		"the list is not stored":     {func(f *Facts) { f.Stored = false }, AwaitDisk},
	} {
		f := Facts{Candidate: 2, Unmoved: []string{"n2", "n3"}, Stored: true}
		f.Peers = []Peer{{Name: "n2", Cluster: 2, Reachable: true}, {Name: "n3", Cluster: 2, Reachable: true}}
		c.change(&f)
		got := Next(f)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestMayHoldElsewhere(t *testing.T) {
	for name, c := range map[string]struct {
		peer Peer
		want bool
	}{
		"nothing is known":              {Peer{}, false},
		"the same witness":              {Peer{Cluster: 2}, false},
		"another witness":               {Peer{Cluster: 1}, true},
		"stopped at another one":        {Peer{Cluster: 1, Stopped: true}, false},
		"sees it, and has not switched": {Peer{Name: "n3", Cluster: 2}, true},
	} {
		got := c.peer.MayHoldElsewhere(2, []string{"n3"})
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestEachChangeIsNotedOnce(t *testing.T) {
	w := NewWitness(1)
	want := []bool{false, true, false, true, false, true}
	got := []bool{
		w.NoteTrusted(1), w.NoteTrusted(2), w.NoteTrusted(2),
		w.NoteReachable(false), w.NoteReachable(false), w.NoteReachable(true),
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
