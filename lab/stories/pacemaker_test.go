package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/needs"
)

// TestAgentThatNeedsPacemaker: the check names the real agent, the status is never OK, and only an operator promotes a backup.
func TestAgentThatNeedsPacemaker(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "/usr/lib/ocf/resource.d/heartbeat/Stateful")
	s := &replicatedSite{bootedSite: newBootedSite(t, "", "guard db {\nprotects VI_1\npromotable\nhealth_interval 1\nocf heartbeat:Stateful {\nstate /run/stateful\n}\n}\n")}
	for _, name := range siteNodes {
		s.enable(name)
	}
	if said, _ := s.node("n1").solovip("config", "check"); !strings.Contains(said, "needs Pacemaker's") {
		t.Errorf("config check says:\n%s", said)
	}
	s.await("n1 holds", s.node("n1").holds)
	s.awaitOut("n2")
	s.awaitSaying("n1", "the OCF agent needs Pacemaker's")
	if s.snapshot("n1").Verdict == health.OK {
		t.Error("the verdict is OK")
	}
	s.pullPlug("n1")
	s.await("n2 says that nobody holds", func() bool { return s.snapshot("n2").Verdict == health.Down })
	if !s.claim("n2").StaysOut || s.node("n2").holds() {
		t.Fatal("n2 is promoted without an operator's word")
	}
	s.must("n2", "guard", "clear", "db", "--yes")
	s.await("n2 holds", s.node("n2").holds)
}
