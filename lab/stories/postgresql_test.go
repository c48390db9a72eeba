package stories_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/needs"
)

// databaseGuard names Debian's unit that only stands for those of the servers. It sets no timeout.
const databaseGuard = "guard db {\n protects VI_1\n systemd postgresql\n}\n"

const (
	slowStop     = 6 * time.Second  // well above the 2 s within which a service has to end when its permission does
	slowRecovery = 12 * time.Second // above the 10 s that a command has for its start
)

// createDatabase gives a host one cluster of PostgreSQL, in place of any that this machine has. The file slow-stop delays the next
// shutdown by $0 seconds, in the archiver. The file slow-recovery delays the next recovery by $1 seconds.
const createDatabase = `rm -rf /etc/postgresql/* /var/lib/postgresql/* /var/log/postgresql/*
version=$(ls /usr/lib/postgresql | sort -n | tail -1)
pg_createcluster --locale C -d /var/lib/postgresql/data -l /var/log/postgresql/server.log $version main -- --no-sync --wal-segsize=1
cat >/etc/postgresql/$version/main/conf.d/story.conf <<E
ssl = off
shared_buffers = 8MB
log_timezone = UTC
archive_mode = on
archive_command = 'if rm ../slow-stop 2>/dev/null; then sleep $0; fi'
restore_command = 'if rm ../slow-recovery 2>/dev/null; then sleep $1; fi; false'
E
systemctl daemon-reload`

// databaseSite is a site whose nodes guard a PostgreSQL each.
type databaseSite struct {
	*bootedSite
	servers *serverWatch
}

// newDatabaseSite returns a databaseSite in which n1 serves.
func newDatabaseSite(t *testing.T) *databaseSite {
	t.Helper()
	needs.Programs(t, "pg_createcluster")
	s := &databaseSite{newBootedSite(t, "", databaseGuard), watchServers(t)}
	for _, name := range siteNodes {
		s.node(name).must("sh", "-ec", createDatabase, fmt.Sprint(slowStop.Seconds()), fmt.Sprint(slowRecovery.Seconds()))
	}
	t.Cleanup(s.judgeLogs)
	for _, name := range []string{"n1", "n2"} {
		s.servers.add(name, s.node(name).systemd)
		s.node(name).install(program{})
	}
	s.awaitServer("n1")
	s.awaitReady()
	return s
}

// enableAtBoot checks that config check names the unit to disable, also to the guard of one server.
func (s *databaseSite) enableAtBoot() {
	s.node("n1").must("sh", "-ec", `sed "s/systemd postgresql/&@$(ls /etc/postgresql)-main/" /etc/solovip/solovip.conf >/etc/solovip/server.conf
systemctl enable postgresql
for file in solovip server; do solovip config check /etc/solovip/$file.conf 2>&1 | grep 'systemctl disable postgresql.service'; done
systemctl disable postgresql; ! solovip config check 2>&1 | grep 'at boot'`)
}

// bootAgain waits until a node is off, and brings it back into the cluster.
func (s *databaseSite) bootAgain(name string) {
	s.t.Helper()
	s.await(name+" is off", func() bool { return !lives(s.node(name).pid) })
	h := s.boot(name)
	s.servers.add(name, h.systemd)
	h.must("systemctl", "start", "solovip")
}

// log returns what the servers of a node have logged.
func (s *databaseSite) log(name string) string {
	s.t.Helper()
	return s.written(name, "/var/log/postgresql/server.log")
}

func (s *databaseSite) runs(name string) []serverRun { return serverRuns(name, s.log(name)) }

func (s *databaseSite) judgeLogs() {
	if oneAfterTheOther(s.t, slices.Concat(s.runs("n1"), s.runs("n2"))); s.t.Failed() {
		s.t.Logf("the servers on n1 say:\n%s\nthose on n2 say:\n%s", s.log("n1"), s.log("n2"))
	}
}

// awaitServer waits until the node has the address, and its server takes a write.
func (s *databaseSite) awaitServer(name string) {
	s.t.Helper()
	s.await("the server on "+name+" takes a write", func() bool {
		if !s.node(name).holds() {
			return false
		}
		_, err := s.node(name).in("setpriv", "--reuid=postgres", "psql", "-Xc", "create table if not exists t (i int); insert into t values (1)")
		return err == nil
	})
}

// mark creates files in the home of PostgreSQL on a node: see createDatabase.
func (s *databaseSite) mark(name string, files ...string) {
	s.t.Helper()
	s.node(name).must(slices.Concat([]string{"env", "-C", "/var/lib/postgresql", "setpriv", "--reuid=postgres", "touch"}, files)...)
}

// stopsInOrder checks that the server moves to another node when cause is called, and that its slow shutdown is not cut short.
func (s *databaseSite) stopsInOrder(from, to string, cause func()) {
	s.t.Helper()
	s.mark(from, "slow-stop")
	current := len(s.runs(from)) - 1
	cause()
	s.awaitServer(to)
	if took, ok := s.runs(from)[current].between("received fast shutdown request", "database system is shut down"); !ok {
		s.t.Fatalf("a server runs on %s, and that on %s has not finished its shutdown", to, from)
	} else if took < slowStop {
		s.t.Errorf("the shutdown on %s took only %v", from, took)
	}
}

// isCutShort checks that the server moves to another node when cause ends its permission, although a shutdown would be slow.
func (s *databaseSite) isCutShort(from, to string, cause func()) {
	s.t.Helper()
	s.mark(from, "slow-stop")
	cause()
	s.awaitServer(to)
}

// recovers kills the server, and checks that it is started once, on the same node. It returns how long the recovery took.
func (s *databaseSite) recovers(name string) time.Duration {
	s.t.Helper()
	before := len(s.runs(name))
	s.node(name).must("systemctl", "kill", "--signal=KILL", "postgresql@*")
	s.await("another server starts on "+name, func() bool { return len(s.runs(name)) > before })
	s.awaitServer(name)
	runs := s.runs(name)[before:]
	took, ok := runs[0].between("database system was interrupted", "database system is ready to accept connections")
	if !ok || len(runs) != 1 {
		s.t.Fatalf("%d servers were started on %s; the first one has recovered: %t", len(runs), name, ok)
	}
	return took
}

func (s *databaseSite) handOver() {
	s.stopsInOrder("n1", "n2", func() { s.must("n1", "handover", "VI_1", "--to", "n2", "--yes") })
}

func (s *databaseSite) killServer() { s.recovers("n2") }

func (s *databaseSite) reboot() {
	s.stopsInOrder("n2", "n1", func() { s.node("n2").must("systemctl", "--no-block", "poweroff") }) // "reboot" might arm this machine's watchdog
	s.bootAgain("n2")
}

func (s *databaseSite) recoverSlowly() {
	s.mark("n1", "slow-recovery", "data/recovery.signal")
	if took := s.recovers("n1"); took < slowRecovery {
		s.t.Errorf("the recovery took only %v", took)
	}
}

func (s *databaseSite) losePower() {
	s.pullPlug("n1")
	s.awaitServer("n2")
	s.bootAgain("n1")
}

func (s *databaseSite) partition() {
	var mend func()
	s.isCutShort("n2", "n1", func() { mend = s.cut("n2") })
	mend()
}

func (s *databaseSite) freeze() {
	s.isCutShort("n1", "n2", func() { s.node("n1").must("systemctl", "kill", "--signal=STOP", "solovip") })
}

// TestPostgreSQL guards Debian's PostgreSQL on two hosts with systemd. Two servers never run at once, and none is killed while its
// node has permission.
func TestPostgreSQL(t *testing.T) {
	t.Parallel()
	s := newDatabaseSite(t)
	s.play([]databaseStep{
		{"a handover with a slow stop", s.handOver},
		{"a killed server", s.killServer},
	})
}

// TestPostgreSQLThroughFaults does the same with faults of whole hosts.
func TestPostgreSQLThroughFaults(t *testing.T) {
	t.Parallel()
	s := newDatabaseSite(t)
	s.play([]databaseStep{
		{"a handover with a slow stop", s.handOver},
		{"a unit that starts at boot", s.enableAtBoot},
		{"a reboot with a slow stop", s.reboot},
		{"a slow recovery", s.recoverSlowly},
		{"a power failure", s.losePower},
		{"a partition", s.partition},
		{"a frozen daemon", s.freeze},
	})
}

type databaseStep struct {
	name string
	play func()
}

func (s *databaseSite) play(steps []databaseStep) {
	for _, step := range steps {
		s.t.Logf("%s: %s", clock(time.Now()), step.name)
		step.play()
		s.awaitReady()
	}
}
