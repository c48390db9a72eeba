package stories_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/tinystore"
)

const bucketSecret = "wJalrXUtnFEMI"

const bucketKeys = "[default]\naws_access_key_id = AKIA\naws_secret_access_key = " + bucketSecret + "\n"

// objectStore is a store on a machine of the bench.
type objectStore struct {
	*tinystore.Store
	url, dir string

	mu       sync.Mutex // guards requests
	requests []tinystore.Request
}

func (b *bench) objectStore(c tinystore.Conduct) *objectStore {
	b.t.Helper()
	m := b.machine("s1", 13)
	s := &objectStore{url: "http://" + m.addr + ":9000/votes", dir: m.dir}
	s.Store = tinystore.New(m.dir, c, func(r tinystore.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.requests = append(s.requests, r)
	})
	server := &httptest.Server{Config: &http.Server{Handler: s, ReadHeaderTimeout: time.Minute}}
	var err error
	if m.inside(func() { server.Listener, err = new(net.ListenConfig).Listen(b.t.Context(), "tcp", ":9000") }); err != nil {
		b.t.Fatal(err)
	}
	server.Start()
	b.t.Cleanup(func() { _ = server.Config.Close() })
	return s
}

// since returns when the object that votes has had requests of a method.
func (s *objectStore) since(from time.Time, method string) (all []time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.requests {
		if r.Method == method && r.At.After(from) && strings.HasSuffix(r.Path, "/vote") {
			all = append(all, r.At)
		}
	}
	return all
}

// bucketPair is two nodes with a bucket.
type bucketPair struct {
	*bench
	store  *objectStore
	n1, n2 *machine
}

const bucketVIP = "10.93.0.100"

// startPair starts the nodes, and waits until n1 holds the address.
func startPair(tb testing.TB, c tinystore.Conduct) bucketPair {
	tb.Helper()
	b := newBench(tb, "10.93.0")
	p := bucketPair{b, b.objectStore(c), b.machine("n1", 11), b.machine("n2", 12)}
	b.machine("c1", 200).oneHolder(tb, bucketVIP)
	key := b.meshKey()
	for m, priority := range map[*machine]int{p.n1: 150, p.n2: 100} {
		conf := fmt.Sprintf(returnedConf, "node n1 10.93.0.11\nnode n2 10.93.0.12", key, priority, bucketVIP)
		m.solovip(m.write("a.conf", conf+fmt.Sprintf("bucket {\nurl %s\ncredentials_file %s\n}\n", p.store.url, m.write("keys", bucketKeys, 0o600)), 0o644))
	}
	b.await(40*time.Second, "n1 holds the address", func() bool { return p.n1.has(bucketVIP, "") }, p.n1, p.n2)
	return p
}

// awaitVerdict waits until the first line of the status has the text on both nodes.
func (p bucketPair) awaitVerdict(text string) {
	p.t.Helper()
	p.await(30*time.Second, "both nodes say "+text, func() bool {
		return !slices.ContainsFunc([]*machine{p.n1, p.n2}, func(m *machine) bool {
			said, _ := m.command("status")
			if strings.Contains(said+m.tail(), bucketSecret) {
				p.t.Fatalf("%s shows the secret:\n%s\n%s", m.name, said, m.tail())
			}
			first, _, _ := strings.Cut(said, "\n\n")
			return !strings.Contains(strings.Join(strings.Fields(first), " "), text)
		})
	}, p.n1, p.n2)
}

// TestBucketTroublesAreToldBeforeTheyMatter: the holder stays through each of them, and the bucket votes again after it.
func TestBucketTroublesAreToldBeforeTheyMatter(t *testing.T) {
	t.Parallel()
	p := startPair(t, tinystore.Conduct{})
	p.awaitVerdict("OK: ")
	lost := watchAddress(func() bool { return p.n1.has(bucketVIP, "") })
	awaitEvent := func(what string) { // the status also shows what only n2 has noticed so far
		p.await(30*time.Second, "n1 has the event "+what, func() bool {
			return strings.Contains(textOf(t, filepath.Join(p.n1.dir, "state/events/events.jsonl")), what)
		}, p.n1)
	}
	p.store.Behave(tinystore.Conduct{Status: http.StatusBadRequest, Code: "ExpiredToken"})
	p.awaitVerdict("the session token of the access keys has expired")
	awaitEvent(`"bucket out"`)
	p.store.Behave(tinystore.Conduct{})
	p.awaitVerdict("OK: ")
	awaitEvent(`"bucket votes"`)
	p.store.Behave(tinystore.Conduct{Away: 600 * time.Millisecond})
	p.awaitVerdict("answers so slowly")
	p.store.Behave(tinystore.Conduct{})
	p.awaitVerdict("OK: ")
	deleted := time.Now()
	if err := os.Remove(filepath.Join(p.store.dir, "%2Fvotes%2Fvote")); err != nil {
		t.Fatal(err)
	}
	p.await(20*time.Second, "the object is written anew", func() bool { return len(p.store.since(deleted, http.MethodPut)) > 0 }, p.n1, p.n2)
	if lost() {
		t.Errorf("n1 has lost the address:\n%s", p.n1.tail())
	}
	p.n1.powerOff()
	p.await(20*time.Second, "n2 takes over", func() bool { return p.n2.has(bucketVIP, "") }, p.n2)
}

func TestBucketThatLiesHasNoVote(t *testing.T) {
	t.Parallel()
	p := startPair(t, tinystore.Conduct{Lie: tinystore.IgnoresAll})
	p.awaitVerdict("ignores the condition of a write")
	p.n1.powerOff()
	p.never(8*time.Second, "n2 takes over", func() bool { return p.n2.has(bucketVIP, "") }, p.n2)
}

// TestPairJoinsByABucket moves a pair from keepalived to solovip, without a third host.
func TestPairJoinsByABucket(t *testing.T) {
	t.Parallel()
	load.Take(t, load.BootedHosts)
	b := newBench(t, "10.97.0")
	store, client := b.objectStore(tinystore.Conduct{Lie: tinystore.SwapsDeleted}), b.machine("c1", 200)
	lb01, lb02 := b.host(t, "lb01", "10.97.0.11", disk(t)), b.host(t, "lb02", "10.97.0.12", disk(t))
	for s, priority := range map[*systemd]string{lb01: "150", lb02: "100"} {
		s.must("sh", "-c", "mkdir -p /etc/keepalived; cat >/etc/keepalived/keepalived.conf <<E\n"+strings.Replace(clusterConf, "PRIORITY", priority, 1)+"E")
		s.must("systemctl", "start", "keepalived")
		s.must("dpkg", "-i", "/srv/1.0.0.deb")
	}
	has := func(s *systemd) bool {
		return strings.Contains(s.must("ip", "-o", "addr", "show", "eth0"), "10.97.0.30")
	}
	b.await(20*time.Second, "keepalived holds the address", func() bool { return has(lb01) && !has(lb02) })
	client.oneHolder(t, "10.97.0.30")

	lb01.must("sh", "-c", "cat >/srv/keys <<E\n"+bucketKeys+"E")
	setup := []string{"solovip", "init", "--bucket", store.url, "--bucket-credentials", "/srv/keys", "lb01=10.97.0.11", "lb02=10.97.0.12"}
	if out, err := lb01.in(setup...); err == nil || !strings.Contains(out, "a deleted object") {
		t.Errorf("a store that lies is accepted: %s", out)
	}
	store.Behave(tinystore.Conduct{})
	said := lb01.must(setup...)
	_, token, _ := strings.Cut(said, "solovip join ")
	said += lb02.must("solovip", "join", "--yes", token) + lb01.must("solovip", "join", "--yes", token)
	if strings.Contains(said, bucketSecret) || !strings.Contains(said, "lb01 is ready to take over") {
		t.Errorf("the commands say:\n%s", said)
	}
	b.await(30*time.Second, "lb01 holds, and the pair is safe", func() bool {
		out, _ := lb02.in("solovip", "status")
		return has(lb01) && strings.HasPrefix(out, "OK: ")
	})

	_, next, _ := strings.Cut(lb02.must("solovip", "invite"), "solovip join ")
	if out, err := lb01.in("solovip", "join", "--yes", token); err == nil || !strings.Contains(out, "not the latest one") {
		t.Errorf("the former token still works: %s", out)
	}
	lb01.must("solovip", "join", "--yes", next)
	b.run("ip", "-n", b.ns("sw"), "link", "set", "plb01", "down")
	b.await(await.Patience, "lb02 takes over", func() bool { return has(lb02) })
}

// BenchmarkBucket measures a pair whose store is 50 ms away: the take-over after a power failure beside mode lease, and its requests.
func BenchmarkBucket(b *testing.B) {
	b.Run("power-off", func(b *testing.B) {
		took := takeovers(b, 3, fmt.Sprintf(powerOff, "1"), "lease", "bucket")
		b.ReportMetric(milliseconds(quantile(took["bucket"], 0.5)), "median-ms")
		b.ReportMetric(milliseconds(quantile(took["lease"], 0.5)), "lease-median-ms")
		b.ReportMetric(float64(quantile(took["bucket"], 0.5))/float64(quantile(took["lease"], 0.5)), "median-ratio")
		b.ReportMetric(0, "ns/op")
	})
	b.Run("requests", func(b *testing.B) {
		const healthy, alone = 3 * time.Minute, 20 * time.Second
		p := startPair(b, tinystore.Conduct{Away: 50 * time.Millisecond})
		p.awaitVerdict("OK: ")
		begin := time.Now()
		p.never(healthy, "n1 loses the address", func() bool { return !p.n1.has(bucketVIP, "") }, p.n1)
		b.ReportMetric(float64(len(p.store.since(begin, http.MethodPut)))/healthy.Minutes(), "healthy-writes/min")
		b.ReportMetric(float64(len(p.store.since(begin, http.MethodGet)))/2/(healthy.Seconds()/5), "healthy-reads/5s/node")
		p.n1.powerOff()
		p.await(await.Patience, "n2 takes over", func() bool { return p.n2.has(bucketVIP, "") }, p.n2)
		begin = time.Now()
		p.never(alone, "n2 loses the address", func() bool { return !p.n2.has(bucketVIP, "") }, p.n2)
		writes := p.store.since(begin, http.MethodPut)
		b.ReportMetric(float64(len(writes)-1)/writes[len(writes)-1].Sub(writes[0]).Seconds(), "alone-writes/s")
		b.ReportMetric(0, "ns/op")
	})
}

// TestBucketWhileMixed takes one node back to the newest release. Each node then has to take over by the object that the other one wrote.
func TestBucketWhileMixed(t *testing.T) {
	t.Parallel()
	old, next := newestRelease(t), underTest(t)
	p := startPair(t, tinystore.Conduct{})
	run := func(m *machine, with program) {
		m.start(with.path, "node", "-D", "-f", m.dir+"/a.conf", "--run-dir", m.dir+"/run", "--state-dir", m.dir+"/state")
		p.awaitVerdict("OK: ")
	}
	p.awaitVerdict("OK: ")
	p.n2.stop()
	run(p.n2, old)
	p.await(20*time.Second, "n1 holds", func() bool { return p.n1.has(bucketVIP, "") }, p.n1, p.n2)
	p.n1.powerOff()
	p.await(20*time.Second, "the old release takes over", func() bool { return p.n2.has(bucketVIP, "") }, p.n2)
	p.sh("sw", "ip link set pn1 up")
	run(p.n1, next)
	p.n1.must("standby", "on", "--yes")
	p.await(20*time.Second, "n2 holds", func() bool { return p.n2.has(bucketVIP, "") }, p.n1, p.n2)
	p.n1.must("standby", "off")
	p.n2.powerOff()
	p.await(20*time.Second, "the new program takes over", func() bool { return p.n1.has(bucketVIP, "") }, p.n1)
	if n := p.n1.told("is treated as deleted"); n > 0 {
		t.Errorf("n1 takes the old release's object for a restored one:\n%s", p.n1.tail())
	}
}
