package stories_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/release"
)

// This file has what a DBA does to the pair of docs/tasks/postgresql.md.

const startedAt = "select pg_postmaster_start_time()"

func (s *replicatedSite) sh(name, script string) string {
	s.t.Helper()
	return s.node(name).must("env", "-C", "/", "LC_ALL=C", "sh", "-ec", script)
}

// alter changes a setting of a running server.
func (s *replicatedSite) alter(name, how string) {
	s.t.Helper()
	s.query(name, "alter system "+how)
	s.query(name, "select pg_reload_conf()")
}

func (s *replicatedSite) awaitOut(name string) {
	s.t.Helper()
	s.await(name+" stays out", func() bool { return s.claim(name).StaysOut })
}

// blockReplication makes the primary drop what the standby sends to its server.
func (s *replicatedSite) blockReplication() (mend func()) {
	s.t.Helper()
	h := s.node(s.primary)
	h.must("nft", "add table inet dba; add chain inet dba in { type filter hook input priority 0; }; add rule inet dba in ip saddr "+s.addr(s.standby())+" tcp dport 5432 drop")
	return func() { _, _ = h.in("nft", "delete table inet dba") } // the host may have lost power
}

// TestPostgreSQLCountsOnItsStandbyAlone: whatever would let a commit be confirmed without the standby puts the standby out.
func TestPostgreSQLCountsOnItsStandbyAlone(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newReplicatedSite(t)
	s.handOver() // now the standby has been started by the sample, after being a primary
	s.awaitReady()

	s.query(s.primary, "create user reports replication")
	s.sh(s.primary, "echo 'host replication reports "+s.addr("w1")+"/32 trust' >>"+serverConf+"/pg_hba.conf; systemctl reload "+serverUnit)
	s.sh("w1", aptInstall+"\nrm -r "+serverData+"; setpriv --reuid=postgres pg_basebackup -R -N -c fast -U reports -h "+s.addr(s.primary)+" -D "+serverData)
	s.put("w1", serverConf+"/conf.d/solovip.conf", s.written(s.standby(), serverConf+"/conf.d/solovip.conf"))
	s.sh("w1", "chmod 644 "+serverConf+"/conf.d/solovip.conf; systemctl start "+serverUnit)
	s.await("the third replica streams", func() bool {
		return strings.TrimSpace(s.query(s.primary, "select count(*) from pg_stat_replication where state = 'streaming'")) == "2"
	})
	mend := s.blockReplication()
	s.awaitOut(s.standby())
	mend()
	s.awaitReady()

	s.alter("w1", "set primary_conninfo = 'host="+s.addr(s.primary)+" user=reports application_name=SOLOVIP/"+s.standby()+"'")
	s.awaitSaying(s.primary, "another replica has the name")
	s.awaitOut(s.standby())
	s.sh("w1", "systemctl stop "+serverUnit)
	s.awaitReady()

	s.alter(s.primary, "set synchronous_commit = local")
	s.awaitSaying(s.primary, "synchronous_commit is off or local")
	s.awaitOut(s.standby())
	s.alter(s.primary, "reset synchronous_commit")
	s.awaitReady()

	s.alter(s.primary, "reset synchronous_standby_names")
	s.await("commits wait again", func() bool {
		return strings.TrimSpace(s.query(s.primary, "show synchronous_standby_names")) == `"solovip/`+s.standby()+`"`
	})
	s.awaitReady()
	s.losePower()
}

// TestPostgreSQLIsReconfigured: limits go down and up, and the data move to another directory.
func TestPostgreSQLIsReconfigured(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newReplicatedSite(t)
	limit := func(value string) {
		for _, name := range siteNodes {
			s.sh(name, setSetting+"max_connections "+value)
		}
	}
	has := func(value string) {
		t.Helper()
		for _, name := range siteNodes {
			if got := strings.TrimSpace(s.query(name, "show max_connections")); got != value {
				t.Fatalf("max_connections on %s is %s, want %s", name, got, value)
			}
		}
	}
	limit("50")
	s.handOver()
	s.awaitReady()
	has("100")
	for _, name := range []string{s.primary, s.standby()} {
		s.fails("a restart", s.primary, func() { s.sh(name, pairTool+" restart") })
		s.awaitReady()
	}
	has("50")
	limit("70") // on the primary first, which is the wrong order
	s.fails("a restart", s.primary, func() { s.sh(s.primary, pairTool+" restart") })
	s.awaitReady()
	has("70")

	s.sh(s.standby(), "solovip guard pause db; systemctl stop "+serverUnit+"; cp -a "+serverData+` /var/lib/postgresql/moved
`+setSetting+`data_directory /var/lib/postgresql/moved; solovip guard resume db`)
	for range 2 {
		s.awaitReady()
		s.handOver()
	}
	s.awaitReady()
}

// TestPostgreSQLIsLeftAlone: trouble that a restart or a rewind would not end is named, and changes nothing.
func TestPostgreSQLIsLeftAlone(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newReplicatedSite(t)
	before := s.query("n1", startedAt) + s.query("n2", startedAt)
	s.query("n2", "select pg_wal_replay_pause()")
	s.awaitSaying("n2", "replay is paused")
	s.await("a handover would be refused", func() bool { f := s.snapshot("n1").Failover; return f != nil && !f.Ready })
	if said, err := s.node("n1").solovip("handover", "primary", "--yes"); err == nil {
		t.Fatalf("a handover to a standby that does not replay: %s", said)
	}
	s.query("n2", "select pg_wal_replay_resume()")
	s.alter("n1", "set default_transaction_read_only = on")
	s.awaitSaying("n1", "default_transaction_read_only is on")
	s.alter("n1", "reset default_transaction_read_only")
	s.awaitReady()

	hba := func(name, edit string) {
		s.sh(name, "sed -i '"+edit+"' "+serverConf+"/pg_hba.conf; systemctl reload "+serverUnit)
	}
	for _, name := range siteNodes {
		hba(name, "/^local/s/peer/scram-sha-256/")
		s.awaitSaying(name, "refuses the local login")
	}
	s.await("more logins are refused than health_fall allows", func() bool {
		return strings.Count(s.sh("n1", "journalctl -u solovip-postgresql-pair@"+serverCluster), "no password supplied") > 30
	})
	s.writer.awaitWrite(siteWait)
	for _, name := range siteNodes {
		hba(name, "/^local/s/scram-sha-256/peer/")
	}
	s.awaitReady()
	if after := s.query("n1", startedAt) + s.query("n2", startedAt); after != before {
		t.Errorf("the servers were started at %q, and now at %q", before, after)
	}

	s.sh("n2", "echo 'host all all 10.0.0.50/32 scram-sha256' >>"+serverConf+"/pg_hba.conf")
	s.loseStandby()
	s.awaitSaying("n2", "the server does not answer")
	s.sh("n2", "sed -i s/scram-sha256/scram-sha-256/ "+serverConf+"/pg_hba.conf; systemctl reset-failed; systemctl start "+serverUnit+" || true") // a retry of solovip may cancel the job
	s.awaitReady()
	if log := s.sh("n2", "journalctl -u solovip"); strings.Contains(log, "rewound") {
		t.Errorf("a sound standby was rewound:\n%s", log)
	}

	// TCP sends a whole window without an acknowledgement, so n2 could still get the new table unless n1's packets are dropped, too.
	mend := s.blockReplication()
	s.node("n1").must("nft", "add chain inet dba out { type filter hook output priority 0; }")
	s.node("n1").must("nft", "add rule inet dba out ip daddr "+s.addr("n2")+" tcp sport 5432 drop")
	s.query("n1", "set synchronous_commit = local; create table unseen as select 1")
	s.losePower()
	mend()
	s.awaitReady()
	if log := s.sh("n1", "journalctl -u solovip"); !strings.Contains(log, "the data are rewound") {
		t.Errorf("a primary that has diverged was not rewound:\n%s", log)
	}
}

// TestPostgreSQLCannotCommit: the primary's file system is frozen. It gives up the VIP, and the standby serves when its stop is verified.
func TestPostgreSQLCannotCommit(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newJoinedSite(t)
	s.sh("n1", "systemctl stop "+serverUnit+`; truncate -s 200M /var/disk; mkfs.ext4 -q -d `+serverDisk+` /var/disk
mount -o loop /var/disk `+serverDisk+`; systemctl start `+serverUnit)
	s.setUp()
	n1 := s.node("n1")
	thaw := func() { _, _ = n1.in("fsfreeze", "--unfreeze", serverDisk) } // it fails if it is not frozen
	defer thaw()
	s.fails("frozen storage", "n2", func() {
		s.sh("n1", "fsfreeze --freeze "+serverDisk)
		s.await("n1 has released the VIP", func() bool { return !n1.holds() })
		thaw()
	})
	s.must("n1", "guard", "resume", "db")
	s.awaitReady()
}

// TestPostgreSQLSetUp: it asks first, refuses foreign data, shows no password, and can be repeated.
func TestPostgreSQLSetUp(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newJoinedSite(t)
	commands := commandsOf(t, pairPage, "Setting it up", len(siteNodes))
	refuses := func(name, script, why string) {
		t.Helper()
		const files = "find /etc/solovip /etc/postgresql /etc/systemd/system -type f | sort | xargs cksum"
		before := s.sh(name, files)
		if said, err := s.node(name).in("sh", "-c", script); err == nil || !strings.Contains(said, why) || s.sh(name, files) != before {
			t.Fatalf("%s: want %q, and no change (%v):\n%s", script, why, err, said)
		}
	}
	refuses("n2", "yes | "+commands[1], "Run set-up on n1 first")
	refuses("n1", "echo n | "+commands[0], "+wal_log_hints = on")
	s.alter("n1", "set log_statement = 'all'")
	said := s.agrees("n1", commands[0])
	s.query("n2", "create database other")
	refuses("n2", "yes | "+commands[1], "has data of its own")
	s.query("n2", "drop database other")
	said += s.agrees("n2", commands[1])
	s.serve()

	s.sh("n2", "systemctl is-enabled solovip-renew.timer")
	password := strings.TrimSpace(s.sh("n1", "sed 's/.*://' /var/lib/postgresql/.solovip-"+serverCluster+".pgpass"))
	if logs := said + s.sh("n1", "journalctl; cat /var/log/postgresql/*"); len(password) != 64 || strings.Contains(logs, password) {
		t.Errorf("the password has %d characters, or is in a log", len(password))
	}
	s.alter("n1", "reset log_statement")
	before := s.query("n1", startedAt)
	for i, name := range siteNodes {
		s.agrees(name, commands[i])
	}
	if s.awaitReady(); s.query("n1", startedAt) != before {
		t.Error("a second set-up has restarted the primary")
	}
	s.handOver()
}

// TestPostgreSQLOfARelease: a pair that was made from the sample of release 0.3.0 goes on, and takes the page's way to the package's.
func TestPostgreSQLOfARelease(t *testing.T) {
	t.Parallel()
	source, err := release.Release{Commit: "905f750c9b41f9bad845761c2d3714b6598283a7"}.Source(t.Context())
	if errors.Is(err, release.ErrNoHistory) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	awaitDatabaseTurn(t)
	dir := sampleForInstalledPostgreSQL(t, filepath.Join(source, "deploy/examples/postgresql"))
	sample := sampleSiteOf(t, dir, map[string]string{"n1": "db1", "n2": "db2", "w1": "w1"})
	s := &replicatedSite{bootedSite: sample.bootedSite}
	t.Cleanup(s.logServers)
	blocks := commandsOf(t, filepath.Join(sample.dir, "README.md"), "Setting it up", 1+len(siteNodes))
	typed := strings.NewReplacer("apt install postgresql", aptInstall, "systemctl enable --now solovip", "")
	s.enable("w1")
	for i, name := range siteNodes {
		if err := os.CopyFS(operator{systemd: s.node(name).systemd}.file("/srv/sample"), os.DirFS(sample.dir)); err != nil {
			t.Fatal(err)
		}
		s.sh(name, "cd /srv/sample\n"+typed.Replace(blocks[0]+blocks[1+i]))
		s.enable(name)
	}
	s.query("n1", createApp)
	s.serve()
	s.handOver()
	s.awaitReady()

	way := commandsOf(t, "../../docs/reference/releases.md", "A PostgreSQL pair from 0.3.0", len(siteNodes))
	s.fails("the way to the package's sample", s.primary, func() {
		s.agrees(s.standby(), way[0])
		s.agrees(s.primary, way[1])
		s.awaitReady()
	})
	s.losePower()
	s.awaitReady()
}
