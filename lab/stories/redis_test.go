package stories_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

// redisWriter is a program for startWriter. It appends to the list "numbered".
const redisWriter = `
import itertools, socket, sys, time
host, password = sys.argv[1:]
def ask(command, good):
    server.sendall(command.encode() + b"\r\n")
    answer = server.recv(1000)
    if not answer.startswith(good):
        raise OSError(answer)
server = None
for number in itertools.count(1):
    time.sleep(0.025)
    try:
        if server is None:
            server = socket.create_connection((host, 6379), 0.1)
            server.settimeout(0.5)
            ask("auth " + password, b"+OK")
        sent = time.time_ns()
        ask("rpush numbered %d" % number, b":")
        print(number, sent, time.time_ns(), flush=True)
    except OSError as error:
        print(error, file=sys.stderr, flush=True)
        server = None
`

const (
	redisPassword = "change-me"
	redisPort     = "6379"
	sentinelPort  = "26379"
)

// redisSite runs deploy/examples/redis: Debian's Redis on the nodes, and a Sentinel on all three hosts.
type redisSite struct{ followingSite }

// newRedisSite sets the sample up as its README.md says. It returns when n1 is the master, n2 replicates, and the client writes.
func newRedisSite(t *testing.T) *redisSite {
	t.Helper()
	needs.Programs(t, "redis-server", "redis-sentinel", "redis-cli")
	s := &redisSite{followingSite{sampleSite: newSampleSite(t, "redis", map[string]string{"n1": "redis1", "n2": "redis2", "w1": "w1"})}}
	s.leads = func(name string) bool { return strings.HasPrefix(s.ask(name, redisPort, "role"), "master\n") }
	s.lackedBy = func(name string) []confirmedRow {
		rows := s.writer.confirmed() // before the server is asked, because the writer goes on
		return lacking(rows, s.ask(name, redisPort, "lrange", "numbered", "0", "-1"))
	}
	defer s.logRedis()

	for name := range s.hosts { // these hosts are in a chroot, where Linux makes no user namespace
		s.put(name, "/etc/systemd/system/redis-.service.d/chroot.conf", "[Service]\nPrivateUsers=no\n")
	}
	for _, name := range siteNodes {
		s.copy(name, "redis/server.conf", "/srv/server.conf")
		s.node(name).must("sh", "-ec", "cat /srv/server.conf >>/etc/redis/redis.conf")
		s.put(name, "/etc/solovip/redis.password", redisPassword+"\n")
	}
	s.node("n2").must("sh", "-ec", "echo replicaof 10.0.0.11 6379 >>/etc/redis/redis.conf")
	for _, name := range siteNodes {
		s.node(name).must("systemctl", "enable", "--now", "redis-server")
	}
	for _, name := range []string{"w1", "n1", "n2"} {
		s.copy(name, "redis/sentinel.conf", "/srv/sentinel.conf")
		s.node(name).must("sh", "-ec", "install -o redis -g redis -m 640 /srv/sentinel.conf /etc/redis; systemctl enable --now redis-sentinel")
		s.enable(name)
	}
	s.writer = s.addClient().startWriter(redisWriter, s.vip, redisPassword)
	s.awaitLeader("n1")
	s.staysAway("n2", s.replicates)
	return s
}

// ask returns what the Redis or the Sentinel on a host answers, a value in each line, or the error.
func (s *redisSite) ask(name, port string, command ...string) string {
	out, _ := s.node(name).in(slices.Concat([]string{"env", "REDISCLI_AUTH=" + redisPassword, "redis-cli", "-p", port}, command)...) // the text says it
	return out
}

// replicates reports whether a node gets the master's changes, and each Sentinel knows that, and knows the other two.
func (s *redisSite) replicates(name string) bool {
	if !strings.Contains(s.ask(name, redisPort, "info", "replication"), "master_link_status:up") {
		return false
	}
	for sentinel := range s.hosts {
		known := s.ask(sentinel, sentinelPort, "sentinel", "replicas", "main") + "\n" + s.ask(sentinel, sentinelPort, "sentinel", "ckquorum", "main")
		for _, want := range []string{"\nip\n" + s.addr(name) + "\n", "\nflags\nslave\n", "\nmaster-link-status\nok\n", "\nOK 3 usable"} {
			if !strings.Contains(known, want) {
				return false
			}
		}
	}
	return true
}

// logRedis shows the logs of servers and Sentinels if the test fails.
func (s *redisSite) logRedis() {
	if !s.t.Failed() {
		return
	}
	for name := range s.hosts {
		log, _ := s.node(name).in("sh", "-c", "tail -n 40 /var/log/redis/*.log") // it may be off
		s.t.Logf("Redis on %s:\n%s", name, log)
	}
}

// cutRedis drops what Redis and Sentinel send between a node and the other hosts, until the returned function is called. solovip
// notices nothing of it.
func (s *redisSite) cutRedis(name string) (mend func()) {
	s.t.Helper()
	nft := func(text string) { s.b.run("ip", "netns", "exec", s.b.ns("sw"), "nft", text) }
	nft(fmt.Sprintf(`table bridge cut {
		chain redis { tcp sport { %[2]s, %[3]s } drop; tcp dport { %[2]s, %[3]s } drop; }
		chain forward { type filter hook forward priority 0; iifname "pc1" accept; oifname "pc1" accept; iifname "p%[1]s" jump redis; oifname "p%[1]s" jump redis; }
	}`, name, redisPort, sentinelPort))
	return func() { nft("delete table bridge cut") }
}

// awaitDeluded waits until the Redis and the Sentinel of a former master both say that it still is one.
func (s *redisSite) awaitDeluded(name string) {
	s.t.Helper()
	s.await(name+" takes itself for the master", func() bool {
		return s.leads(name) && strings.HasPrefix(s.ask(name, sentinelPort, "sentinel", "get-master-addr-by-name", "main"), s.addr(name)+"\n")
	})
}

func (s *redisSite) failOver(to string) {
	s.follows("a failover by command", to, func() {
		if said := s.ask("w1", sentinelPort, "sentinel", "failover", "main"); said != "OK" {
			s.t.Fatalf("sentinel failover: %s", said)
		}
	})
	s.staysAway(otherNode(to), s.replicates)
}

// lockReplicaOut makes the replica use a user that the master lacks.
func (s *redisSite) lockReplicaOut() {
	s.ask("n2", redisPort, "config", "set", "masteruser", "nobody")
	s.ask("n1", redisPort, "client", "kill", "type", "replica")
	s.awaitSaying("n2", "script in_step is down")
	s.ask("n2", redisPort, "config", "set", "masteruser", "")
	s.awaitReady()
	s.staysAway("n2", s.replicates)
}

// losePower lets n1 come back as a master. It has the higher priority, so only the check keeps the address from it.
func (s *redisSite) losePower() {
	s.follows("a power failure", "n2", func() { s.pullPlug("n1") })
	s.powerOn("n1")
	s.await("n1 has booted as a master", func() bool { return s.leads("n1") })
	s.staysAway("n1", s.replicates)
}

// partition cuts the master off, in one of two ways.
func (s *redisSite) partition(what, master string, cut func(name string) (mend func())) {
	var mend func()
	s.follows(what, otherNode(master), func() { mend = cut(master) })
	s.awaitDeluded(master)
	mend()
	s.staysAway(master, s.replicates)
}

// TestRedis runs the sample through the faults of a master. The address is never on two nodes, ends up on the one that Sentinel has
// chosen, and does not return to a former master.
func TestRedis(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newRedisSite(t)
	defer s.logRedis()
	s.lockReplicaOut()
	s.losePower()
	s.failOver("n1")
	s.partition("a partition of Redis and Sentinel alone", "n1", s.cutRedis)
	s.partition("a partition", "n2", s.cut)
	s.awaitLeader("n1")
}
