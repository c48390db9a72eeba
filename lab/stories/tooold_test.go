package stories_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

// tooOldProgram returns the last release, built with the version of a release that is too old. So only one release has to be compiled.
func tooOldProgram(t *testing.T) string {
	t.Helper()
	source, err := newestRelease(t).release.Source(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const script = `cp -r "$1/." "$0" && MAKEFLAGS= make -C "$0" build VERSION=0.7.0`
	return filepath.Join(builtBy(t, "too-old", script, source), "bin", "solovip")
}

// The holder is too old, and a firewall drops the adverts. The backup has to hear the holder through the mesh, or there would be
// two holders.
func TestTooOldMemberIsHeardAndNamed(t *testing.T) {
	t.Parallel()
	old := tooOldProgram(t)
	for _, mode := range []arbiter.Mode{arbiter.ModeLease, arbiter.ModeQuorum, arbiter.ModeVeto} {
		t.Run(mode.String(), func(t *testing.T) {
			t.Parallel()
			c := cluster.New(t, cluster.Config{Mode: mode})
			c.N1.Program = old
			upgraded := []*cluster.Host{c.N2}
			if mode != arbiter.ModeVeto {
				c.W1.StartWitness()
				upgraded = append(upgraded, c.W1)
			}
			c.N1.StartNode()
			c.N2.StartNode()
			c.AwaitHolder(c.N1)
			for _, h := range upgraded {
				awaitStatusText(c, h, "n1 runs a release of solovip that is too old")
			}
			dropAdverts(t, c)
			c.Never(6*time.Second, "n2 takes the VIP", func() bool { return c.N2.Has(cluster.VIP) })

			const refusal = "n1 is running solovip 0.7.0, which is too old"
			c.N1.Program = "" // the new package is installed, and its script asks for a live upgrade
			for _, node := range c.Nodes() {
				expectAnswer(t, node, "node --take-over", 1, refusal, "stop solovip on all members")
				expectAnswer(t, node, "reload --all", 1, refusal)
			}
			c.N1.Stop()
			c.AwaitHolder(c.N2)
			c.N1.StartNode()
			c.AwaitHolder(c.N1)
			c.Await("n1 is no longer named", func() bool { return !strings.Contains(c.N2.Solovip("status").Text, "too old") })
		})
	}
}

// A node of 0.1.0 cannot talk to this release, so it looks as if it were switched off. Only its packets show that it may hold the VIP.
func TestTakeIsRefusedBesideFormat1(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	// Such a packet begins with memberlist's label, which is the cluster's name. The rest is encrypted, and is not read.
	c.N1.Write("packet", "\xf4\x04edge\x01"+strings.Repeat("x", 60), 0o600)
	c.N1.Shell(`bash -c 'while sleep 0.2; do cat packet >/dev/udp/` + c.N2.Addr + `/7946; done' >/dev/null 2>&1 &`)
	c.N2.StartNode()
	awaitStatusText(c, c.N2, "n1 runs a release of solovip that is too old")
	for _, command := range []string{"take VI_1 --yes", "trust-witness --yes"} {
		expectAnswer(t, c.N2, command, 1, "too old")
	}
}
