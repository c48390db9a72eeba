package etcd_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/etcd"
)

// An etcd of one's own keeps all revisions. The setup says so until somebody has compacted it.
func TestHistoryOfAnotherEtcd(t *testing.T) {
	cfg := etcd.Config{Endpoints: []string{distribution(t, 1)[0].url}, Timeout: patience}
	c := client(t, cfg)
	recovered(t, c)
	var out witness.Outcome
	for beat := range uint64(5) {
		out = do(t, c, renew("lb01", out.Nodes["lb01"].Version, beat+1))
	}
	notes := func(compacts bool) bool {
		t.Helper()
		var said strings.Builder
		s := etcd.Setup{Config: cfg, Members: etcd.Members{Cluster: "edge"}, DryRun: true, Compacts: compacts, Say: func(l string) { said.WriteString(l) }}
		if err := s.Run(within(t)); err != nil {
			t.Fatal(err)
		}
		return strings.Contains(said.String(), "--auto-compaction-retention")
	}
	h, err := c.History(within(t))
	if err != nil || h != (etcd.History{Revision: out.Revision, Whole: true}) || !notes(false) || notes(true) {
		t.Errorf("at first the history is %+v (%v); noted: %t, with compact on: %t", h, err, notes(false), notes(true))
	}
	for _, present := range []int64{h.Revision, 100_003, 100_003} { // too short, long enough, and done already
		if err := c.Compact(within(t), etcd.History{Revision: present}); err != nil {
			t.Fatal(err)
		}
		if h, err := c.History(within(t)); err != nil || h.Whole != (present == out.Revision) || notes(false) != h.Whole {
			t.Errorf("after a compaction at revision %d the history is %+v (%v)", present, h, err)
		}
	}
}

// A learner is a member that is being added. It refuses transactions, so the same call goes on to a member that votes.
func TestLearnerIsPassedBy(t *testing.T) {
	voter := distribution(t, 1)[0]
	recovered(t, client(t, etcd.Config{Endpoints: []string{voter.url}}))
	url, peer := "http://"+freeAddr(t), "http://"+freeAddr(t)
	added, err := raw(t, clientv3.Config{Endpoints: []string{voter.url}}).MemberAddAsLearner(within(t), []string{peer})
	if err != nil {
		t.Fatal(err)
	}
	cluster := "learner=" + peer
	for _, m := range added.Members {
		if !m.IsLearner {
			cluster += "," + m.Name + "=" + m.PeerURLs[0]
		}
	}
	startEtcd(t, "--name", "learner", "--data-dir", t.TempDir(), "--listen-client-urls", url, "--advertise-client-urls", url,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", cluster, "--initial-cluster-state", "existing")
	alone := client(t, etcd.Config{Endpoints: []string{url}, Timeout: time.Second})
	await.That(t, "the learner refuses", func() bool {
		_, err := alone.Do(t.Context(), witness.Swap{})
		return errors.Is(err, etcd.ErrRefused) && strings.Contains(await.Seen(t, err.Error()), "add a voting etcd member")
	})
	if out := do(t, client(t, etcd.Config{Endpoints: []string{url, voter.url}}), renew("lb01", 0, 1)); !out.Done {
		t.Errorf("the renewal was not written: %+v", out)
	}
}
