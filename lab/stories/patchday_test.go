package stories_test

import (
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
