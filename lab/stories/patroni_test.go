package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

// patroniTiming says how soon Patroni notices that its leader is gone.
type patroniTiming int

const (
	patroniDefaults patroniTiming = iota // as in the sample: ttl 30, loop_wait 10, retry_timeout 10
	patroniHurried                       // ttl 10, loop_wait 2, retry_timeout 3
	patroniFastest                       // the least that Patroni allows since 3.2: ttl 20, loop_wait 1, retry_timeout 3
)

var patroniMembers = map[string]string{"n1": "db1", "n2": "db2", "w1": "etcd"}

// patroniSite runs deploy/examples/patroni. Its host w1 has Debian's etcd, and no solovip.
type patroniSite struct{ followingSite }

// newPatroniSite sets the sample up as its README.md says. It returns when n1 leads, n2 replicates, and the client writes.
func newPatroniSite(tb testing.TB, timing patroniTiming) *patroniSite {
	tb.Helper()
	needs.Programs(tb, "patroni", "etcd", "curl", "psql")
	awaitDatabaseTurn(tb)
	s := &patroniSite{followingSite{sampleSite: newSampleSite(tb, "patroni", patroniMembers)}}
	s.leads = func(name string) bool { return s.query(name, "select pg_is_in_recovery()") == "f" }
	s.lackedBy = func(name string) []confirmedRow { return s.writer.lackedBy(s.node(name)) }
	defer s.logUnits("patroni")

	s.copy("w1", "etcd.env", "/etc/default/etcd")
	s.node("w1").must("sh", "-ec", "mkdir -p /etc/etcd; cp -r /etc/solovip/tls /etc/etcd; chown -R etcd /etc/etcd/tls; systemctl enable --now etcd")
	s.startPatroni("n1", timing)
	s.awaitWithin(electionWait, "n1 leads", func() bool { return s.node("n1").holds() && s.leads("n1") })
	s.startPatroni("n2", timing)
	if said := s.query("n1", "create user app password 'rows'; grant create on schema public to app"); !strings.HasSuffix(said, "GRANT") {
		tb.Fatalf("create the client's user: %s", said)
	}
	s.writer = s.addClient().writeRows(s.vip, rowLogin{"app", "rows", "postgres"})
	s.awaitLeader("n1")
	s.awaitReplica("n2")
	return s
}

// startPatroni sets a node up, and starts Patroni and solovip there.
func (s *patroniSite) startPatroni(name string, timing patroniTiming) {
	s.t.Helper()
	h := s.node(name)
	s.copy(name, "patroni.yml", "/etc/patroni/config.yml")
	s.copy(name, patroniMembers[name]+".env", "/etc/patroni_env.conf")
	h.must("sh", "-ec", `sed -i "/bin_dir:/s/[0-9]\+/$(ls /usr/lib/postgresql | sort -n | tail -1)/" /etc/patroni/config.yml`)
	if times, other := map[patroniTiming]string{patroniHurried: "10/; s/loop_wait: 10/loop_wait: 2", patroniFastest: "20/; s/loop_wait: 10/loop_wait: 1"}[timing]; other {
		h.must("sed", "-i", "s/ttl: 30/ttl: "+times+"/; s/retry_timeout: 10/retry_timeout: 3/", "/etc/patroni/config.yml")
	}
	h.must("sh", "-ec", `cp -r /etc/solovip/tls /etc/patroni; chown -R postgres /etc/patroni/tls /etc/patroni/config.yml
chmod 600 /etc/patroni/config.yml; systemctl enable --now patroni`)
	s.enable(name)
}

// query returns what the PostgreSQL on a node answers, or the error.
func (s *patroniSite) query(name, sql string) string {
	out, _ := s.node(name).in("env", "-C", "/", "LC_ALL=C", "setpriv", "--reuid=postgres", "psql", "-XAtc", sql) // the text says it
	return out
}

// replicates reports whether a node gets the leader's changes, and Patroni lists it as a replica that it could promote.
func (s *patroniSite) replicates(name string) bool {
	if s.query(name, "select status from pg_stat_wal_receiver") != "streaming" {
		return false
	}
	listed, err := s.node(otherNode(name)).in("curl", "-fsm2", "http://127.0.0.1:8008/cluster")
	return err == nil && strings.Contains(listed, `"name": "`+patroniMembers[name]+`", "role": "replica", "state": "running"`) && strings.Contains(listed, `"lag": 0`)
}

// awaitReplica waits until a node could take over. It must not get the address meanwhile.
func (s *patroniSite) awaitReplica(name string) {
	s.t.Helper()
	s.staysAway(name, s.replicates)
}

// switchover has Patroni make the node its leader. It returns when Patroni says that it has.
func (s *patroniSite) switchover(to string) {
	s.t.Helper()
	said := s.node(to).must("patronictl", "-c", "/etc/patroni/config.yml", "switchover", "--candidate", patroniMembers[to], "--force")
	if !strings.Contains(said, "Successfully switched over") { // the exit code is 0 after a refusal, too
		s.t.Fatalf("switchover to %s:\n%s", to, said)
	}
}

// bringBack boots a node that has lost power, and waits until it could take over.
func (s *patroniSite) bringBack(name string) {
	s.t.Helper()
	s.powerOn(name)
	s.awaitReplica(name)
}

// awaitCacheDropped waits until a Patroni that is cut off has given up its copy of the etcd's keys. Before that, version 3.0.2 believes
// the copy when it reaches the etcd again, and overwrites the new leader's lock.
func (s *patroniSite) awaitCacheDropped(name string) {
	s.t.Helper()
	s.await("the Patroni on "+name+" knows of no leader", func() bool {
		_, since, _ := strings.Cut(s.node(name).must("journalctl", "-o", "cat", "-u", "patroni"), "ERROR: KVCache.run")
		return strings.Count(since, "DCS is not accessible") >= 2 // the first of these rounds may have begun with the copy
	})
}

// pauseReplay leaves the replica too far behind to be promoted. Patroni would undo pg_wal_replay_pause.
func (s *patroniSite) pauseReplay() {
	signal := func(name string) { s.node("n2").must("pkill", "-"+name, "-f", "^postgres: .*startup") }
	signal("STOP")
	s.query("n1", "create table filler as select generate_series(1, 50000)")
	s.awaitSaying("n2", "script in_step is down")
	if signal("CONT"); !s.node("n1").holds() {
		s.t.Error("n1 has lost the address")
	}
	s.awaitReady()
	s.awaitReplica("n2")
}

func (s *patroniSite) switchOverInOrder() {
	if lost := s.follows("a switchover", "n2", func() { s.switchover("n2") }); lost > 0 {
		s.t.Errorf("a switchover has lost %d rows", lost)
	}
	s.awaitReplica("n1")
}

func (s *patroniSite) losePower() {
	s.follows("a power failure", "n1", func() { s.pullPlug("n2") })
	s.bringBack("n2")
}

func (s *patroniSite) partition() {
	var mend func()
	s.follows("a partition", "n2", func() { mend = s.cut("n1") })
	s.awaitCacheDropped("n1")
	mend()
	s.awaitReplica("n1")
}

// freezePatroni leaves its PostgreSQL running, so there are two primaries.
func (s *patroniSite) freezePatroni() {
	signal := func(name string) {
		s.node("n2").must("systemctl", "kill", "--kill-who=main", "--signal="+name, "patroni")
	}
	s.follows("a frozen Patroni", "n1", func() { signal("STOP") })
	if !s.leads("n2") {
		s.t.Error("the PostgreSQL of the frozen Patroni is no primary any more")
	}
	signal("KILL") // systemd starts another one. This one might wake with its old copy of the keys: see awaitCacheDropped
	s.awaitReplica("n2")
}

func (s *patroniSite) freezeSolovip() {
	s.follows("a frozen solovip, which systemd restarts", "n1", func() {
		s.node("n1").must("systemctl", "kill", "--signal=STOP", "solovip")
		s.await("systemd restarts solovip", func() bool { return s.node("n1").property("NRestarts") == "1" })
	})
}

// switchOverWhileFrozen leaves it to the kernel to silence the address.
func (s *patroniSite) switchOverWhileFrozen() {
	n1 := s.node("n1")
	s.follows("a switchover while solovip stays frozen", "n2", func() {
		n1.must("sh", "-ec", "systemctl service-watchdogs no; systemctl kill --signal=STOP solovip")
		s.switchover("n2")
	})
	if state := n1.must("ps", "-o", "state=", "-p", n1.property("MainPID")); state != "T" {
		s.t.Errorf("solovip has not stayed frozen: its state is %s", state)
	}
	n1.must("systemctl", "kill", "--signal=CONT", "solovip")
	s.await("n1 has no address", func() bool { return !n1.holds() })
	s.awaitReplica("n1")
}

// TestPatroni runs the sample through the faults of a leader. The address is never on two nodes, and ends up on the leader each time.
func TestPatroni(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newPatroniSite(t, patroniHurried)
	defer s.logUnits("patroni")
	s.awaitReady() // although the replica is in FAULT
	s.must("n2", "status", "--ready")
	s.pauseReplay()
	s.switchOverInOrder()
	s.losePower()
	s.partition()
	s.freezePatroni()
	s.freezeSolovip()
	s.switchOverWhileFrozen()
	s.awaitLeader("n2")
}
