package stories_test

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

const binaryEnv = cluster.BinaryEnv

var binary = cluster.Binary

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// bench is a set of machines on one switch, usually two load balancers and a client. A new story uses package cluster instead.
type bench struct {
	t   testing.TB
	dir string
	net string           // the first three octets
	lan *cluster.Network // nil: it has no switch
}

// machine is a network namespace with its daemon.
type machine struct {
	b    *bench
	host *cluster.Host
	name string // n1, n2 or c1
	addr string
	dir  string
	cmd  *exec.Cmd
	done chan struct{}
	log  *os.File // nil: the file "log" in dir
	// under is a command that starts the daemon and takes its place; empty: it is started directly.
	under []string
	// program is the solovip that it runs; empty: the one that all machines share.
	program string
}

// newBench creates a bench. It skips the test where that is impossible.
func newBench(tb testing.TB, net string) *bench {
	tb.Helper()
	lan := cluster.NewNetwork(tb, net)
	needs.Programs(tb, "ip", "/usr/sbin/nginx")
	return &bench{t: tb, dir: lan.Dir, net: net, lan: lan}
}

func (b *bench) ns(name string) string { return b.lan.Namespace(name) }

func (b *bench) run(args ...string) {
	b.t.Helper()
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		b.t.Fatalf("%s: %v: %s", strings.Join(args, " "), err, out)
	}
}

// meshKey creates a key for the mesh and returns the path of its file.
func (b *bench) meshKey() string {
	b.t.Helper()
	bin, err := binary()
	if err != nil {
		b.t.Fatal(err)
	}
	key := filepath.Join(b.dir, "mesh.key")
	b.run(bin, "keygen", "-o", key)
	return key
}

// machine adds a machine with this last octet.
func (b *bench) machine(name string, octet int) *machine {
	b.t.Helper()
	host := b.lan.Add(name, octet)
	m := &machine{b: b, host: host, name: name, addr: host.Addr, dir: host.Dir}
	b.t.Cleanup(m.kill)
	return m
}

// oneHolder fails the test if two hosts ever answer this machine for the address.
func (m *machine) oneHolder(tb testing.TB, addr string) {
	tb.Helper()
	m.host.ForbidTwoHolders(tb, addr)
}

// write writes a file to the machine's directory, and replaces @DIR@ in the text by that directory.
func (m *machine) write(name, text string, mode os.FileMode) string {
	m.b.t.Helper()
	path := filepath.Join(m.dir, name)
	if mode&0o100 != 0 {
		syscall.ForkLock.RLock() // a process that is started meanwhile would keep the script open for writing, and it could not be run
		defer syscall.ForkLock.RUnlock()
	}
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "@DIR@", m.dir)), mode); err != nil {
		m.b.t.Fatal(err)
	}
	return path
}

// solovip starts a solovip node with a configuration.
func (m *machine) solovip(conf string) {
	m.b.t.Helper()
	bin, err := binary()
	if err != nil {
		m.b.t.Fatal(err)
	}
	m.start(cmp.Or(m.program, bin), "node", "-D", "-f", conf, "--run-dir", filepath.Join(m.dir, "run"), "--state-dir", filepath.Join(m.dir, "state"))
}

// keepalived starts the real keepalived with a configuration.
func (m *machine) keepalived(conf string) {
	m.b.t.Helper()
	needs.Programs(m.b.t, "keepalived")
	m.start("keepalived", "-n", "-l", "-P", "-f", conf, "-p", filepath.Join(m.dir, "k.pid"), "-r", filepath.Join(m.dir, "v.pid"))
}

// keepalivedWhole starts the real keepalived with all its processes, not only that for VRRP.
func (m *machine) keepalivedWhole(conf string) {
	m.b.t.Helper()
	needs.Programs(m.b.t, "keepalived")
	m.start("keepalived", "-n", "-l", "-f", conf, "-p", m.dir+"/k.pid", "-r", m.dir+"/v.pid", "-b", m.dir+"/b.pid", "-c", m.dir+"/c.pid")
}

func (m *machine) start(args ...string) {
	m.b.t.Helper()
	log := m.log
	if log == nil {
		var err error
		if log, err = os.OpenFile(filepath.Join(m.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644); err != nil {
			m.b.t.Fatal(err)
		}
	}
	m.cmd = exec.Command("ip", slices.Concat([]string{"netns", "exec", m.b.ns(m.name)}, m.under, args)...)
	m.cmd.Stdout, m.cmd.Stderr = log, log
	m.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := m.cmd.Start(); err != nil {
		m.b.t.Fatal(err)
	}
	m.done = make(chan struct{})
	go func(cmd *exec.Cmd, done chan struct{}) {
		_ = cmd.Wait() // the log says how it ended
		log.Close()
		close(done)
	}(m.cmd, m.done)
}

// signal sends a signal to the daemon. It has the process ID of `ip netns exec`, which has replaced itself by the
// daemon.
func (m *machine) signal(s syscall.Signal) {
	m.b.t.Helper()
	if err := m.cmd.Process.Signal(s); err != nil {
		m.b.t.Fatalf("signal %v to %s: %v", s, m.name, err)
	}
}

// stop stops the daemon in order and waits until it has ended.
func (m *machine) stop() {
	m.b.t.Helper()
	m.signal(syscall.SIGTERM)
	m.ended()
}

// ended waits until the daemon has ended, after a signal.
func (m *machine) ended() {
	m.b.t.Helper()
	select {
	case <-m.done:
	case <-time.After(20 * time.Second):
		m.b.t.Fatalf("%s does not stop:\n%s", m.name, m.tail())
	}
}

// kill kills whatever still runs on the machine.
func (m *machine) kill() {
	if m.cmd == nil {
		return
	}
	_ = syscall.Kill(-m.cmd.Process.Pid, syscall.SIGKILL) // it may have ended
	<-m.done
}

func (m *machine) tail() string {
	text, err := os.ReadFile(filepath.Join(m.dir, "log"))
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-4000):])
}

// has reports whether the machine has an address. If label is not empty, the address must have that label.
func (m *machine) has(addr, label string) bool {
	has, err := cluster.HasAddress("/run/netns/"+m.b.ns(m.name), addr, label)
	if err != nil {
		m.b.t.Errorf("addresses of %s: %v", m.name, err)
	}
	await.Note(m.b.t, m.name+" has "+addr, has)
	return has
}

// get fetches a page from inside the machine.
func (m *machine) get(url string) string {
	out, err := exec.Command("ip", "netns", "exec", m.b.ns(m.name), os.Args[0], "-test.run", "^TestGetPage$", "-test.v", "-get", url).Output()
	await.Note(m.b.t, m.name+" gets "+url, string(out))
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(out)) {
		if page, ok := strings.CutPrefix(line, "PAGE "); ok {
			return strings.TrimSpace(page)
		}
	}
	return ""
}

// page fetches a page. TestGetPage calls it in the other namespace.
func page(url string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: (&net.Dialer{}).DialContext}}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1000))
	return string(body), errors.Join(err, resp.Body.Close())
}

// looks returns the polling interval. It is longer in a virtual machine, where every program that is started costs much
// more time.
func looks(here, inMachine time.Duration) time.Duration {
	if os.Getenv(binaryEnv) != "" {
		return inMachine
	}
	return here
}

// await polls until the condition holds, because there is no event to wait for.
func (b *bench) await(limit time.Duration, what string, holds func() bool, ms ...*machine) time.Duration {
	b.t.Helper()
	seen := await.Record(b.t)
	defer seen.Stop()
	begin := time.Now()
	if b.happens(limit, 400*time.Millisecond, holds) {
		return time.Since(begin)
	}
	for _, m := range ms {
		b.t.Logf("log of %s:\n%s", m.name, m.tail())
	}
	b.t.Fatalf("%s: not within %v%v", what, limit, seen)
	return 0
}

// never fails if the condition holds at any time during the window.
func (b *bench) never(window time.Duration, what string, holds func() bool, ms ...*machine) {
	b.t.Helper()
	begin := time.Now()
	if b.happens(window, 200*time.Millisecond, holds) {
		for _, m := range ms {
			b.t.Logf("log of %s:\n%s", m.name, m.tail())
		}
		b.t.Fatalf("%s, within the first %v", what, time.Since(begin))
	}
}

// happens is cluster.Happens. But a benchmark looks at a fixed pace, and so does a story in a virtual machine.
func (b *bench) happens(within, inMachine time.Duration, holds func() bool) bool {
	_, measures := b.t.(*testing.B)
	if !measures && os.Getenv(binaryEnv) == "" {
		return cluster.Happens(within, holds)
	}
	look := time.Tick(looks(5*time.Millisecond, inMachine))
	for end := time.Now().Add(within); time.Now().Before(end); {
		<-look
		if holds() {
			return true
		}
	}
	return false
}
