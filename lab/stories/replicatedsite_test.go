package stories_test

import (
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/status"
)

// replicatedSite runs the pair of docs/tasks/postgresql.md, with a client that writes through the address. Two writable servers fail
// the test.
type replicatedSite struct {
	*bootedSite
	writer  *rowWriter
	primary string // the node whose server was last found to take the writes
}

// aptInstall stands for `apt install postgresql`, and lets the client in.
var aptInstall = `rm -rf /etc/postgresql/* /var/lib/postgresql/* /var/log/postgresql/*
pg_createcluster --locale C ` + serverVersion + ` main -- --no-sync --wal-segsize=1
cat >` + serverConf + `/conf.d/story.conf <<E
ssl = off
shared_buffers = 8MB
dynamic_shared_memory_type = sysv # /dev/shm is that of this machine
E
echo 'host postgres app 10.0.0.200/32 scram-sha-256' >>` + serverConf + `/pg_hba.conf
systemctl daemon-reload; systemctl enable postgresql`

// writableProbe is a program for startWriter. It asks each server at its own address whether it is a primary, and prints a line if so. The
// number is that of the connection, and is odd for the second server.
const writableProbe = `
import itertools, socket, sys, threading, time, psycopg2
def probe(which, host):
    for number in itertools.count(which, 2):
        try:
            socket.create_connection((host, 5432), 0.1).close()
            connection = psycopg2.connect(host=host, user="app", password="rows", dbname="postgres", connect_timeout=2, tcp_user_timeout=1000,
                keepalives_idle=1, keepalives_interval=1)
            connection.autocommit = True
            cursor = connection.cursor()
            while True:
                sent = time.time_ns()
                cursor.execute("select pg_is_in_recovery()")
                if not cursor.fetchone()[0]:
                    sys.stdout.write(f"{number} {sent} {time.time_ns()}\n"); sys.stdout.flush()
                time.sleep(0.025)
        except (OSError, psycopg2.Error):
            time.sleep(0.1)
threading.Thread(target=probe, args=(0, sys.argv[1])).start()
probe(1, sys.argv[2])
`

// commandsOf returns the blocks of commands in a section of a page about PostgreSQL, adapted to the installed version.
func commandsOf(tb testing.TB, page, heading string, want int) (blocks []string) {
	tb.Helper()
	_, section, _ := strings.Cut(textOf(tb, page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, forInstalledPostgreSQL(block[1]))
	}
	if len(blocks) != want {
		tb.Fatalf("%q in %s has %d blocks of commands, want %d", heading, page, len(blocks), want)
	}
	return blocks
}

const pairPage = "../../docs/tasks/postgresql.md"

// databasePairs has a place for each pair of databases that may run at a time. Six of them fill two cores so that the daemons of
// other stories stall for seconds, and fence themselves.
var databasePairs = make(chan struct{}, runtime.NumCPU()+1)

// awaitDatabaseTurn takes a place in databasePairs until the test ends.
func awaitDatabaseTurn(tb testing.TB) {
	tb.Helper()
	databasePairs <- struct{}{}
	tb.Cleanup(func() { <-databasePairs })
}

// newJoinedSite returns a cluster that init and join have made. Its nodes have PostgreSQL as its package leaves it, and n1 has a user.
func newJoinedSite(tb testing.TB) *replicatedSite {
	tb.Helper()
	needs.Programs(tb, "/usr/lib/postgresql/"+serverVersion+"/bin/pg_rewind")
	awaitDatabaseTurn(tb)
	s := &replicatedSite{bootedSite: bootSite(tb, sampleNet, sampleVIP)}
	tb.Cleanup(s.logServers)
	const install = "dpkg --force-unsafe-io -i /srv/1.1.0.deb\n"
	said := s.node("w1").must("sh", "-ec", install+"solovip init n1="+s.addr("n1")+" n2="+s.addr("n2"))
	token := regexp.MustCompile(`(?m)^\s*solovip join (\S+)$`).FindStringSubmatch(said)
	if token == nil {
		tb.Fatalf("init prints no join command:\n%s", said)
	}
	for _, name := range siteNodes {
		s.node(name).must("sh", "-ec", install+"solovip join --yes "+token[1]+"\n"+aptInstall+`
systemctl start `+serverUnit+`; printf 'fencing {\nclear_after 5\n}\n' >>/etc/solovip/solovip.conf`)
	}
	s.query("n1", createApp)
	return s
}

const createApp = "create user app password 'rows'; grant create on schema public to app"

// newReplicatedSite runs the commands of the page. It returns when n1 is the primary, and n2 could take over.
func newReplicatedSite(tb testing.TB) *replicatedSite {
	tb.Helper()
	s := newJoinedSite(tb)
	s.setUp()
	return s
}

func (s *replicatedSite) setUp() {
	s.t.Helper()
	for i, block := range commandsOf(s.t, pairPage, "Setting it up", len(siteNodes)) {
		s.agrees(siteNodes[i], block)
	}
	s.serve()
}

// agrees runs commands on a node, and answers each question with yes.
func (s *replicatedSite) agrees(name, commands string) string {
	s.t.Helper()
	return s.node(name).must("sh", "-c", `yes | sh -ec "$0" 2>&1`, commands)
}

// serve starts the client, and waits until n1 is the primary and n2 could take over.
func (s *replicatedSite) serve() {
	s.t.Helper()
	client := s.addClient()
	probe := client.startWriter(writableProbe, s.addr("n1"), s.addr("n2"))
	s.t.Cleanup(func() { oneWritable(s.t, probe.confirmed()) })
	s.writer = client.writeRows(s.vip, rowLogin{"app", "rows", "postgres"})
	s.awaitPrimary("n1")
	s.awaitReady()
}

func (s *replicatedSite) logServers() {
	for _, name := range siteNodes {
		if s.t.Failed() {
			lines := strings.Split(s.written(name, "/var/log/postgresql/postgresql-"+serverCluster+".log"), "\n")
			s.t.Logf("the server on %s:\n%s", name, strings.Join(lines[max(0, len(lines)-40):], "\n"))
		}
	}
}

// query returns what the server on a node answers.
func (s *replicatedSite) query(name, sql string) string {
	s.t.Helper()
	return s.node(name).must("env", "-C", "/", "LC_ALL=C", "setpriv", "--reuid=postgres", "psql", "-XAtc", sql)
}

// claim returns what a node says about the claim; zero: it does not answer.
func (s *replicatedSite) claim(name string) status.Claim {
	if all := s.snapshot(name).Claims; len(all) > 0 {
		return all[0]
	}
	return status.Claim{}
}

// awaitPrimary waits until the node has the address, and takes writes. It has to have each row that was ever confirmed.
func (s *replicatedSite) awaitPrimary(name string) {
	s.t.Helper()
	s.await(name+" has the address", s.node(name).holds)
	s.writer.awaitWrite(siteWait)
	if s.primary = name; !s.node(name).holds() {
		s.t.Fatalf("%s has lost the address again", name)
	}
	if lost := s.writer.lackedBy(s.node(name)); len(lost) > 0 {
		s.t.Fatalf("%s lacks %d confirmed rows; the first was confirmed at %s", name, len(lost), clock(lost[0].confirmed))
	}
}

// fails calls cause, waits for the node to be the primary, and returns the longest time without writes.
func (s *replicatedSite) fails(what, to string, cause func()) time.Duration {
	s.t.Helper()
	begin := time.Now()
	cause()
	s.awaitPrimary(to)
	gap := s.writer.longestGap(begin)
	s.t.Logf("%s %s: no writes for %.1f s", clock(begin), what, gap.Seconds())
	return gap
}

func (s *replicatedSite) standby() string { return otherNode(s.primary) }

func (s *replicatedSite) handOver() time.Duration {
	return s.fails("a handover", s.standby(), func() { s.must(s.primary, "handover", "primary", "--yes") })
}

func (s *replicatedSite) losePower() time.Duration {
	from := s.primary
	gap := s.fails("a power failure", s.standby(), func() { s.pullPlug(from) })
	s.powerOn(from)
	return gap
}

// primaryRun is a time for which one server is known to have been a primary.
type primaryRun struct {
	server   int
	from, to time.Time
}

// primaryRuns returns the runs in the lines of writableProbe. A server that answers on one connection twice was a primary in between.
func primaryRuns(lines []confirmedRow) map[int]primaryRun {
	runs := map[int]primaryRun{}
	for _, l := range lines {
		r, known := runs[l.number]
		if !known {
			r = primaryRun{server: l.number % 2, from: l.confirmed}
		}
		r.to = l.sent
		runs[l.number] = r
	}
	return runs
}

// together returns when two servers were primaries at once; zero: never.
func together(runs map[int]primaryRun) time.Time {
	for _, a := range runs {
		for _, b := range runs {
			if a.server != b.server && !b.from.Before(a.from) && b.from.Before(a.to) && b.from.Before(b.to) {
				return b.from
			}
		}
	}
	return time.Time{}
}

func oneWritable(tb testing.TB, lines []confirmedRow) {
	tb.Helper()
	if at := together(primaryRuns(lines)); !at.IsZero() {
		tb.Errorf("both servers were writable at %s", clock(at))
	}
	if !tb.Failed() && !slices.ContainsFunc(lines, func(l confirmedRow) bool { return l.number%2 == 1 }) {
		tb.Error("the probe has never seen the second server as a primary")
	}
}

func TestTwoWritableServersAreSeen(t *testing.T) {
	line := func(number int, second int64) confirmedRow {
		return confirmedRow{number, time.Unix(second, 0), time.Unix(second, 1)}
	}
	inTurn := []confirmedRow{line(0, 1), line(0, 4), line(1, 5), line(1, 8), line(2, 9), line(2, 12)}
	if at := together(primaryRuns(inTurn)); !at.IsZero() {
		t.Errorf("servers that take turns are seen together at %v", at)
	}
	if at := together(primaryRuns(append(inTurn, line(1, 10)))); at.Unix() != 9 {
		t.Errorf("seen together at %v, want second 9", at.Unix())
	}
}
