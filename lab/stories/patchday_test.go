package stories_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// awayFor is longer than a permission lasts.
const awayFor = 6 * time.Second

// withoutBackupAndWitness returns a site whose holder serves by the parting vote of n2.
func withoutBackupAndWitness(t *testing.T, mode arbiter.Mode) *mixedSite {
	t.Helper()
	s := plainSite(t, mode, siteFiles(t, mode, "", "", ""))
	s.begin(underTest(t))
	s.plain("n2").stop()
	s.plain("w1").stop()
	s.b.never(awayFor, "n1 has let go", func() bool { return !s.hosts["n1"].holds() }, s.plain("n1").machine)
	return s
}

// TestPatchDay restarts the backup and the witness together. The holding is never broken, and a failover works afterwards.
func TestPatchDay(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, mode arbiter.Mode) {
		s := withoutBackupAndWitness(t, mode)
		token := s.token
		s.hosts["n2"].install(underTest(t))
		s.hosts["w1"].install(underTest(t))
		if s.awaitWell("the reboots"); s.token != token {
			t.Errorf("the token has gone from %d to %d", token, s.token)
		}
		s.powerOff("n1")
		s.awaitHolder("n2")
	})
}

// TestPartingVoteWhileMixed: backup and witness return with release 0.3.0, which knows no parting vote. They are cut off from the
// holder, and must not take its address.
func TestPartingVoteWhileMixed(t *testing.T) {
	t.Parallel()
	old := firstOfFormat(t, 3)
	eachMode(t, func(t *testing.T, mode arbiter.Mode) {
		s := withoutBackupAndWitness(t, mode)
		token, mend := s.token, s.cut("n1")
		s.hosts["w1"].install(old)
		s.hosts["n2"].install(old)
		s.await("n2 says that it waits for n1", func() bool {
			out, _ := s.hosts["n2"].solovip("status") // the exit code is the verdict
			return strings.Contains(out, "n1 may still rely on its absence")
		})
		s.b.never(awayFor, "the VIP has moved", func() bool { return !s.hosts["n1"].holds() || s.hosts["n2"].holds() }, s.plain("n1").machine, s.plain("n2").machine)
		mend()
		if s.awaitWell("the cut"); s.token != token {
			t.Errorf("the token has gone from %d to %d", token, s.token)
		}
	})
}
