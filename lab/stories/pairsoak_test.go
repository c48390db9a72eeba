package stories_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/load"
)

var (
	pairSoakFor  = flag.Duration("pair-soak", 0, "how long TestPostgreSQLSoak goes on after its first round")
	pairSoakSeed = flag.Uint64("pair-seed", 1, "the seed of TestPostgreSQLSoak")
)

// pairSoak plays random faults and changes on a pair. It does not wait between those of one round, so any of its commands may fail.
type pairSoak struct {
	*replicatedSite
	random *rand.Rand
	off    map[string]bool
	mends  []func()
}

// try runs a script on a host that may be off or in any state.
func (s *pairSoak) try(name, script string) {
	if !s.off[name] {
		_, _ = s.node(name).in("env", "-C", "/", "LC_ALL=C", "timeout", "20", "sh", "-c", script) // the end of the round judges
	}
}

func asPostgres(sql string) string { return `setpriv --reuid=postgres psql -Xc "` + sql + `"` }

// fault plays one, and returns its name.
func (s *pairSoak) fault() string {
	name := siteNodes[s.random.IntN(len(siteNodes))]
	script := func(text string) func() { return func() { s.try(name, text) } }
	lasting := func(begin, end string) func() {
		return func() { s.try(name, begin); s.mends = append(s.mends, script(end)) }
	}
	switchOff := func(host string) func() {
		return func() {
			if !s.off[host] {
				s.off[host] = true
				s.pullPlug(host)
			}
		}
	}
	drop := func(rule string) func() {
		return lasting("nft 'add table inet soak; add chain inet soak in { type filter hook input priority 0; }; add rule inet soak in "+rule+" drop'", "nft delete table inet soak")
	}
	limit := fmt.Sprint(setSetting+"max_connections ", 40+10*s.random.IntN(8))
	all := []struct {
		what string
		play func()
	}{
		{"a power failure", switchOff(name)},
		{"a power failure", switchOff(name)},
		{"a power failure of the witness", switchOff("w1")},
		{"a partition", drop("ip saddr { " + s.addr(otherNode(name)) + ", " + s.addr("w1") + " }")},
		{"no replication", drop("ip saddr " + s.addr(otherNode(name)) + " tcp dport 5432")},
		{"a frozen solovip", script("systemctl kill --signal=STOP solovip")},
		{"a killed server", script("systemctl kill --signal=KILL " + serverUnit)},
		{"a crash of a backend", script("pkill -KILL -f 'postgres: .* walwrite[r]'")},
		{"a handover", script("solovip handover primary --yes")},
		{"a restart by systemctl", script("systemctl restart " + serverUnit)},
		{"another max_connections", func() { s.try(otherNode(name), limit); s.try(name, limit+"; "+pairTool+" restart") }},
		{"a paused replay", lasting(asPostgres("select pg_wal_replay_pause()"), asPostgres("select pg_wal_replay_resume()"))},
		{"a bulk load", script(asPostgres("set synchronous_commit = local; drop table if exists bulk; create table bulk as select generate_series(1, 30000)"))},
		{"refused logins", func() {
			edit := func(how string) string {
				return "sed -i '/^local/s/" + how + "/' " + serverConf + "/pg_hba.conf; systemctl reload " + serverUnit
			}
			lasting(edit("peer/reject"), edit("reject/peer"))()
		}},
	}
	f := all[s.random.IntN(len(all))]
	f.play()
	return f.what + " on " + name
}

// settle ends all faults, and does what the status names until the pair is healthy. No confirmed row may be lost by that.
func (s *pairSoak) settle() {
	for name := range s.off {
		s.powerOn(name)
	}
	clear(s.off)
	for _, mend := range s.mends {
		mend()
	}
	s.mends = nil
	s.awaitWithin(4*time.Minute, "the pair is healthy", func() bool {
		first, second := s.follows("n1"), s.follows("n2")
		return first && second
	})
	s.writer.awaitWrite(siteWait)
	s.awaitReady()
	if !s.node(s.primary).holds() {
		s.primary = s.standby()
	}
	s.awaitPrimary(s.primary)
}

// follows reports whether a node says OK. Otherwise it types the command that the status names, if that is one for an operator.
func (s *pairSoak) follows(name string) bool {
	snap := s.snapshot(name)
	for _, command := range [][2]string{
		{"Save them, then: " + copyCommand, copyCommand + " --yes"},
		{"pg_rewind has not finished", copyCommand + " --yes"},
		{"guarded services failed when it last had", "solovip guard resume db"},
		{"are paused by an operator", "solovip guard resume db"},
		{"refuses the local login", "systemctl reload " + serverUnit}, // the reload that ended the fault may have come during a start
		{"replay is paused", asPostgres("select pg_wal_replay_resume()")},
	} {
		if slices.ContainsFunc(snap.Problems, func(p health.Problem) bool { return p.Member == name && strings.Contains(p.Text, command[0]) }) {
			s.t.Logf("%s %s says %q", clock(time.Now()), name, command[0])
			s.try(name, command[1])
		}
	}
	return snap.Node != "" && snap.Verdict == health.OK
}

// TestPostgreSQLSoak plays rounds of up to three faults under a writing client. No confirmed row is lost, and two servers are never primaries.
//
//	SOLOVIP_TESTS=search go test ./lab/stories -run PostgreSQLSoak -v -timeout 0 -pair-soak 30m -pair-seed 7
func TestPostgreSQLSoak(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	t.Log("seed", *pairSoakSeed)
	s := &pairSoak{replicatedSite: newReplicatedSite(t), random: rand.New(rand.NewPCG(*pairSoakSeed, 0)), off: map[string]bool{}}
	s.handOver()
	for end, more := time.Now().Add(*pairSoakFor), true; more; more = time.Now().Before(end) {
		s.awaitReady()
		for range 1 + s.random.IntN(3) {
			t.Log(clock(time.Now()), s.fault())
			<-time.After(time.Duration(s.random.IntN(8000)) * time.Millisecond) // how long it lasts before the next
		}
		s.settle()
	}
	t.Log(len(s.writer.confirmed()), "rows were confirmed")
}
