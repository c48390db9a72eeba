package stories_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
)

func (s *replicatedSite) loseStandby() {
	standby := s.standby()
	s.fails("a power failure of the standby", s.primary, func() { s.pullPlug(standby) })
	s.powerOn(standby)
}

func (s *replicatedSite) partition() {
	var mend func()
	s.fails("a partition", s.standby(), func() { mend = s.cut(s.primary) })
	mend()
}

func (s *replicatedSite) freeze() {
	s.fails("a frozen daemon", s.standby(), func() { s.node(s.primary).must("systemctl", "kill", "--signal=STOP", "solovip") })
}

func (s *replicatedSite) killServer() {
	from := s.primary
	s.fails("a killed server", s.standby(), func() { s.node(from).must("systemctl", "kill", "--signal=KILL", serverUnit) })
	s.must(from, "guard", "resume", "db")
}

// replaceProgram upgrades both nodes, which must change no role.
func (s *replicatedSite) replaceProgram() {
	const started = "select pg_postmaster_start_time()"
	for _, name := range siteNodes {
		before := s.query(name, started)
		s.node(name).giveCPUWeight()
		s.fails("a live upgrade", s.primary, func() { s.must(name, "node", "--take-over") })
		if s.awaitReady(); s.query(name, started) != before {
			s.t.Errorf("a live upgrade has restarted the server on %s", name)
		}
	}
}

// fillDisks uses up a tablespace's blocks on the primary, and its inodes on the standby. Both say so, and neither server is restarted.
func (s *replicatedSite) fillDisks() {
	const disk = "/var/lib/postgresql/small"
	before := s.query("n1", startedAt) + s.query("n2", startedAt)
	for _, name := range siteNodes {
		s.sh(name, "mkdir "+disk+"; mount -t tmpfs -o size=20M,nr_inodes=50,uid=postgres none "+disk)
	}
	s.query(s.primary, "create tablespace small location '"+disk+"'")
	s.await("the standby has the tablespace", func() bool { return s.sh(s.standby(), "ls "+disk) != "" })

	s.sh(s.primary, "fallocate -l 20M "+disk+"/dump")
	s.sh(s.standby(), "! touch $(seq -f "+disk+"/dump%g 50)")
	s.awaitSaying(s.primary, "the data disk "+disk+" is full")
	s.awaitSaying(s.standby(), "the data disk "+disk+" is out of inodes")
	s.awaitPrimary(s.primary)

	for _, name := range siteNodes {
		s.sh(name, "rm "+disk+"/dump*")
	}
	s.awaitReady()
	after := s.query("n1", startedAt) + s.query("n2", startedAt)
	if after != before {
		s.t.Errorf("the servers were started at %q, and now at %q", before, after)
	}
	s.query(s.primary, "drop tablespace small") // a tmpfs does not outlast a power failure
}

// TestReplicatedPostgreSQL runs the sample through faults. Two servers are never writable, no confirmed row is lost, and the other node
// becomes a spare again by itself.
func TestReplicatedPostgreSQL(t *testing.T) {
	t.Parallel()
	s := newReplicatedSite(t)
	s.fillDisks()
	s.handOver()
	s.awaitReady()
	s.stopStandbyWhileStarting()
	s.awaitReady()
	s.losePower()
	s.awaitReady()
}

// TestReplicatedPostgreSQLThroughFaults does the same with the rarer faults.
func TestReplicatedPostgreSQLThroughFaults(t *testing.T) {
	t.Parallel()
	s := newReplicatedSite(t)
	s.handOver()
	s.awaitReady()
	for _, step := range []func(){s.loseStandby, s.partition, s.freeze, s.killServer, s.replaceProgram} {
		step()
		s.awaitReady()
	}
}

// blackout switches all hosts off and on. The orders have p for the primary, s for the standby and w for the witness. The client writes
// for as long as a server takes its rows, so the data of the two nodes differ unless the witness goes first.
func (s *replicatedSite) blackout(off, on string) {
	s.t.Logf("%s: off %s, on %s; %s is the primary", clock(time.Now()), off, on, s.primary)
	host := map[byte]string{'p': s.primary, 's': s.standby(), 'w': "w1"}
	newest := s.primary
	if off[0] == 'p' {
		newest = s.standby()
	}
	s.pullPlug(host[off[0]])
	s.awaitPrimary(newest)
	s.pullPlug(host[off[1]])
	s.pullPlug(host[off[2]])

	first := []string{host[on[0]], host[on[1]]}
	for _, name := range first {
		s.powerOn(name)
		s.await("solovip answers on "+name, func() bool { _, err := s.node(name).solovip("status", "--alive"); return err == nil })
	}
	switch other := otherNode(newest); {
	case slices.Contains(first, newest):
	case off[0] == 'w': // the standby has all rows
		newest = other
	default:
		s.await(other+" stays out", func() bool { c := s.claim(other); return c.StaysOut && c.Role == "standby" })
		s.powerOn(newest)
		s.awaitPrimary(newest)
		return
	}
	s.awaitPrimary(newest)
	s.powerOn(host[on[2]])
}

// TestPostgreSQLAfterABlackout has each order of switching off, and each order of switching on. Both kinds of stale nodes boot first.
func TestPostgreSQLAfterABlackout(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newReplicatedSite(t)
	for _, order := range [][2]string{{"psw", "pws"}, {"spw", "swp"}, {"pws", "psw"}, {"swp", "spw"}, {"wps", "wsp"}, {"wsp", "wps"}} {
		s.blackout(order[0], order[1])
		s.awaitReady()
	}
}

// TestPostgreSQLAfterAnAcceptedLoss promotes a stale node on an operator's word. The other one returns with the same timeline, and would
// seem to follow. It has to stay out with its own rows until it gets a new copy.
func TestPostgreSQLAfterAnAcceptedLoss(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newReplicatedSite(t)
	s.fails("a power failure", "n2", func() { s.pullPlug("n1") })
	s.query("n2", "create table only_here as select 'kept' as word")
	s.query("n2", "checkpoint")
	s.pullPlug("n2")
	s.powerOn("n1")
	s.await("n1 stays out", func() bool { c := s.claim("n1"); return c.StaysOut && c.Role == "standby" })
	s.must("n1", "guard", "clear", "db", "--yes")
	s.writer.awaitWrite(siteWait)
	s.writer.forget()
	s.query("n1", "create table filler as select generate_series(1, 5000)") // WAL at the place of n2's checkpoint
	s.powerOn("n2")
	s.awaitSaying("n2", "may have rows that the primary lacks. Save them, then: "+copyCommand)
	s.node("n2").must("sh", "-ec", "solovip guard pause db; systemctl restart "+serverUnit) // a start needs its own WAL
	s.await("n2 still has its own rows", func() bool {
		said, _ := s.node("n2").in("setpriv", "--reuid=postgres", "psql", "-XAtc", "select word from only_here") // it may be starting
		return strings.Contains(said, "kept")
	})
	if said, err := s.node("n2").in("sh", "-c", "echo n | "+copyCommand); err == nil || !strings.Contains(said, "nothing was changed") {
		t.Fatalf("the copy does not ask first (%v):\n%s", err, said)
	}
	s.agrees("n2", copyCommand+"; [ $(ls "+serverData+".before-*/PG_VERSION | wc -l) = 2 ]") // the first is from set-up
	s.awaitReady()
	s.primary = "n1"
	s.losePower()
}

// TestPostgreSQLAfterAStaleStandbyWasCleared: the lost primary has confirmed rows alone. Its timeline is in the history of the new one,
// so pg_rewind could erase them.
func TestPostgreSQLAfterAStaleStandbyWasCleared(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newReplicatedSite(t)
	s.fails("a power failure of the standby", "n1", func() { s.pullPlug("n2") })
	s.query("n1", "create table only_here as select 'kept' as word")
	s.pullPlug("n1")
	s.powerOn("n2")
	s.await("n2 stays out", func() bool { c := s.claim("n2"); return c.StaysOut && c.Role == "standby" })
	s.must("n2", "guard", "clear", "db", "--yes")
	s.writer.awaitWrite(siteWait)
	s.powerOn("n1")
	s.awaitSaying("n1", "may have rows that the primary lacks")
	if got := s.query("n1", "select word from only_here"); strings.TrimSpace(got) != "kept" {
		t.Errorf("n1 has %q", got)
	}
}

// BenchmarkTimeWithoutWrites measures how long a client that writes through the address gets no row confirmed: with the sample for
// PostgreSQL, and with Patroni at its defaults and at its fastest timing. All have advert_int 1.
//
//	go test ./lab/stories -run - -bench TimeWithoutWrites
func BenchmarkTimeWithoutWrites(b *testing.B) {
	b.Run("solovip", func(b *testing.B) {
		s := newReplicatedSite(b)
		ready := func(fault func() time.Duration) func() time.Duration {
			return func() time.Duration { defer s.awaitReady(); return fault() }
		}
		reportGaps(b, ready(s.handOver), ready(s.losePower))
	})
	measure := func(b *testing.B, timing patroniTiming) {
		b.Helper()
		s, leader := newPatroniSite(b, timing), "n1"
		moves := func(cause, mend func(former string)) func() time.Duration {
			return func() time.Duration {
				former, begin := leader, time.Now()
				leader = otherNode(former)
				cause(former)
				s.awaitLeader(leader)
				defer mend(former)
				return s.writer.longestGap(begin)
			}
		}
		reportGaps(b, moves(func(string) { s.switchover(leader) }, s.awaitReplica), moves(s.pullPlug, s.bringBack))
	}
	b.Run("patroni", func(b *testing.B) { measure(b, patroniDefaults) })
	b.Run("patroni-fastest", func(b *testing.B) { measure(b, patroniFastest) })
}

// reportGaps plays each fault five times, and reports the median and the longest time without writes.
func reportGaps(b *testing.B, handover, powerFailure func() time.Duration) {
	b.Helper()
	gaps := map[string][]time.Duration{}
	for b.Loop() {
		for range 5 {
			gaps["handover"] = append(gaps["handover"], handover())
			gaps["power-failure"] = append(gaps["power-failure"], powerFailure())
		}
	}
	for fault, all := range gaps {
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2].Seconds(), fault+"-median-s")
		b.ReportMetric(all[len(all)-1].Seconds(), fault+"-longest-s")
	}
	b.ReportMetric(0, "ns/op")
}
