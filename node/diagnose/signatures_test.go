package diagnose

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// TestSignatures: the status names the cause, in place of adverts that seem to be lost.
func TestSignatures(t *testing.T) {
	for _, c := range []struct {
		flaw      vrrp.Flaw
		byAdverts bool
		kind      health.Kind
		level     health.Verdict
		text      string
		problems  int
	}{
		{
			vrrp.FlawWrongKey, false, health.FilesDiffer, health.Degraded,
			"discards the adverts from 192.0.2.11, because the sender's key 7 differs", 1,
		},
		{vrrp.FlawUnknownKey, true, health.FilesDiffer, health.Unsafe, "signed with key 7, which is not configured on this node", 1},
		{vrrp.FlawAhead, true, health.Clock, health.Unsafe, "clock is ahead by more than time_window", 1},
		{
			vrrp.FlawLoses, true, health.Clock, health.Degraded,
			"may soon discard the adverts from 192.0.2.11, because the sender's clock is behind", 2,
		},
	} {
		h := Host{ByAdverts: c.byAdverts, Signatures: []Signature{{"web", vrrp.Trouble{Source: netip.MustParseAddr("192.0.2.11"), Flaw: c.flaw, Key: 7}}}}
		j := h.Judge("lb02", status.Judgement{Problems: []health.Problem{advertsLost.of(subject{member: "lb02", about: "lb01"})}})
		if p := j.Problems[len(j.Problems)-1]; len(j.Problems) != c.problems || p.Kind != c.kind || p.Level != c.level || p.Claim != "web" || !strings.Contains(p.Text, c.text) {
			t.Errorf("flaw %d: %+v", c.flaw, j.Problems)
		}
	}
}
