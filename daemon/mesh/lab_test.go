package mesh

import (
	"bufio"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

// The lab is a switch and some hosts, each in its own network namespace. The test binary runs itself three
// levels deep: the test itself; the switch (a bridge) in a new namespace, which runs the same test again, this
// time for real; and for each host a process with its own namespace, which runs one Mesh and receives orders
// through a pipe. Nothing has a name outside the lab, and everything disappears with the processes.
const (
	labEnv  = "SOLOVIP_MESH_LAB"  // the test that has to run for real
	hostEnv = "SOLOVIP_MESH_HOST" // set in the processes of hosts
)

func TestMain(m *testing.M) {
	for _, e := range []Event{ReportSeen{}, Asked{}, Answered{}, MemberChanged{}} {
		gob.Register(e)
	}
	if os.Getenv(hostEnv) != "" {
		runHost()
		return
	}
	if clusters := os.Getenv(crowdEnv); clusters != "" {
		runMembers(clusters)
		return
	}
	os.Exit(m.Run())
}

// order is an order to a host. One of its fields is set.
type order struct {
	Number  int
	Shell   string
	Start   *hostConfig
	Publish *arbiter.Report
	Ask     *arbiter.Request
	Counts  bool
	Stop    bool
	Use     *Networks
	Advert  *[2]string // claim and interface; it counts for an hour
	Paths   bool
	NextTo  string // asks for the number of the next packet of reports to this peer
	Outwait bool   // acts as if the time had passed for which a link is distrusted after a late report
}

// hostConfig is the part of a Config that can be sent.
type hostConfig struct {
	Name  string
	Bind  netip.AddrPort
	Peers []Peer
}

// note is a message from a host: an event, or the completion of an order.
type note struct {
	At     time.Time // boot clock
	Event  Event
	Done   int
	Err    string
	Counts *Counts
	Paths  []Path
	Next   uint64
}

// runHost is the main function of a host's process. It carries out orders until the pipe is closed.
func runHost() {
	var mu sync.Mutex // guards out
	out := gob.NewEncoder(os.Stdout)
	tell := func(n note) {
		n.At = boottime.Now()
		mu.Lock()
		defer mu.Unlock()
		if out.Encode(n) != nil {
			os.Exit(1) // the test has ended
		}
	}
	h := &host{tell: tell}
	for in := gob.NewDecoder(bufio.NewReader(os.Stdin)); ; {
		var o order
		if in.Decode(&o) != nil {
			os.Exit(0) // the test has ended
		}
		done := note{Done: o.Number}
		if err := h.do(o, &done); err != nil {
			done.Err = err.Error()
		}
		tell(done)
	}
}

// host has the Mesh of a host's process.
type host struct {
	tell  func(note)
	mesh  *Mesh
	stop  context.CancelFunc
	ended chan error
}

func (h *host) do(o order, done *note) error {
	switch {
	case o.Shell != "":
		return shell(o.Shell)
	case o.Start != nil:
		return h.start(*o.Start)
	case o.Publish != nil:
		return h.mesh.Publish(*o.Publish)
	case o.Ask != nil:
		h.mesh.Ask(*o.Ask)
	case o.Counts:
		counts := h.mesh.Counts()
		done.Counts = &counts
	case o.Use != nil:
		h.mesh.UseNetworks(*o.Use)
	case o.Advert != nil:
		h.mesh.Advertised(o.Advert[0], o.Advert[1], time.Hour)
	case o.Paths:
		done.Paths = h.mesh.Paths()
	case o.NextTo != "":
		h.mesh.mu.Lock()
		defer h.mesh.mu.Unlock()
		done.Next = h.mesh.losses.Next(boottime.Now(), o.NextTo).Number
	case o.Outwait:
		h.mesh.mu.Lock()
		defer h.mesh.mu.Unlock()
		for _, p := range *h.mesh.peers.Load() {
			p.lossyUntil = p.lossyUntil.Add(-distrustIntervals * h.mesh.cfg.Interval)
		}
	case o.Stop:
		h.stop()
		return <-h.ended
	}
	return nil
}

func (h *host) start(c hostConfig) error {
	cfg := Config{
		Name: c.Name, Cluster: "edge", Keys: OneKey(testKey), Bind: c.Bind, Peers: c.Peers,
		Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)).With("host", c.Name),
	}
	cfg.Deliver = func(e Event) {
		if a, ok := e.(Asked); ok {
			h.mesh.Answer(arbiter.Answer{ID: a.Request.ID, To: a.Request.From, Claim: a.Request.Claim, Yes: true, Bind: a.Request.Bind})
		}
		h.tell(note{Event: e})
	}
	var err error
	if h.mesh, err = New(cfg); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	h.stop, h.ended = stop, make(chan error, 1)
	go func() { h.ended <- h.mesh.Run(ctx) }()
	return nil
}

func shell(script string) error {
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return nil
}

// inLab runs body in a new lab.
func inLab(t *testing.T, body func(t *testing.T, l *lab)) {
	t.Helper()
	inLabOfClass(t, load.Cluster, body)
}

// inLabOfClass runs body in a new lab, once the machine has room for a test of that class.
func inLabOfClass(t *testing.T, class load.Class, body func(t *testing.T, l *lab)) {
	t.Helper()
	if os.Getenv(labEnv) == t.Name() {
		for _, line := range []string{"ip link set lo up", "ip link add br0 type bridge", "ip link set br0 up"} {
			if err := shell(line); err != nil {
				t.Fatal(err)
			}
		}
		body(t, &lab{hosts: make(map[string]*labHost)})
		return
	}
	load.Take(t, class)
	for _, tool := range []string{"ip", "nft"} {
		if _, err := exec.LookPath(tool); err != nil {
			noLab(t, err)
		}
	}
	runtime.LockOSThread() // Pdeathsig follows the thread that started the process
	defer runtime.UnlockOSThread()
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=5m")
	cmd.Env = append(os.Environ(), labEnv+"="+t.Name())
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		needs.OwnNamespaces(t)
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	out, err := cmd.CombinedOutput()
	t.Logf("in the lab:\n%s", out)
	if errors.Is(err, syscall.EPERM) {
		noLab(t, err)
	}
	if err != nil {
		t.Errorf("in the lab: %v", err)
	}
}

// noLab skips the test where there can be no lab. In CI it fails the test.
func noLab(t *testing.T, err error) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf("no network namespaces: %v", err)
	}
	t.Skipf("no network namespaces: %v", err)
}

// lab is the switch, as the test that runs in it sees it.
type lab struct {
	hosts map[string]*labHost
	peers []Peer
	ipv6  bool
}

// labHost is a host of the lab.
type labHost struct {
	*recorder[note]
	lab   *lab
	name  string
	addr  netip.Addr
	cmd   *exec.Cmd
	in    io.WriteCloser
	out   *gob.Encoder
	count int
}

// boot connects hosts with these names, gives them addresses, and starts a Mesh on each.
func (l *lab) boot(t *testing.T, names ...string) {
	t.Helper()
	for i, name := range names {
		addr := netip.AddrFrom4([4]byte{10, 9, 0, byte(i + 1)})
		if l.ipv6 {
			addr = netip.AddrFrom16([16]byte{0: 0xfd, 1: 9, 15: byte(i + 1)})
		}
		l.peers = append(l.peers, Peer{name, addr})
	}
	for i := range names {
		h := l.connect(t, i)
		h.addAddress(t)
		h.startMesh(t)
	}
	for _, h := range l.hosts {
		h.awaitAll(t, 0)
	}
}

// connect creates the i-th host, and a cable from it to the switch.
func (l *lab) connect(t *testing.T, i int) *labHost {
	t.Helper()
	h := &labHost{recorder: newRecorder[note](), lab: l, name: l.peers[i].Name, addr: l.peers[i].Addr}
	h.cmd = exec.Command("/proc/self/exe")
	h.cmd.Env = append(os.Environ(), hostEnv+"="+h.name)
	h.cmd.Stderr = os.Stderr
	h.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	var err error
	if h.in, err = h.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	stdout, err := h.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := h.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.kill() })
	h.out = gob.NewEncoder(h.in)
	go func() {
		for dec := gob.NewDecoder(bufio.NewReader(stdout)); ; {
			var n note
			if dec.Decode(&n) != nil {
				return
			}
			h.record(n)
		}
	}()
	l.hosts[h.name] = h
	cable := fmt.Sprintf("ip link add v%d type veth peer name eth0 netns %d; ip link set v%d master br0 up",
		h.cmd.Process.Pid, h.cmd.Process.Pid, h.cmd.Process.Pid)
	if err := shell(cable); err != nil {
		t.Fatal(err)
	}
	h.do(t, order{Shell: "ip link set lo up; ip link set eth0 up"})
	return h
}

// pid returns the ID of the host's process, which is also in the name of its cable.
func (h *labHost) pid() string { return strconv.Itoa(h.cmd.Process.Pid) }

// do makes the host carry out an order.
func (h *labHost) do(t *testing.T, o order) note {
	t.Helper()
	h.count++
	o.Number = h.count
	if err := h.out.Encode(o); err != nil {
		t.Fatalf("%s: %v", h.name, err)
	}
	done := h.await(t, 0, h.name+" does as told", func(n note) bool { return n.Done == o.Number })
	if done.Err != "" {
		t.Fatalf("%s: %s", h.name, done.Err)
	}
	return done
}

func (h *labHost) addAddress(t *testing.T) {
	t.Helper()
	h.do(t, order{Shell: fmt.Sprintf("ip addr add %s/24 dev eth0 nodad", h.addr)})
}

func (h *labHost) startMesh(t *testing.T) {
	t.Helper()
	peers := slices.DeleteFunc(slices.Clone(h.lab.peers), func(p Peer) bool { return p.Name == h.name })
	h.do(t, order{Start: &hostConfig{Name: h.name, Bind: netip.AddrPortFrom(h.addr, meshPort), Peers: peers}})
	h.publish(t, 1)
}

func (h *labHost) publish(t *testing.T, incarnation uint64) {
	t.Helper()
	h.do(t, order{Publish: &arbiter.Report{
		Incarnation: incarnation, Mode: arbiter.ModeVeto,
		Witness: strings.HasPrefix(h.name, "w"),
	}})
}

// awaitAll waits until the host hears all others directly and considers them alive.
func (h *labHost) awaitAll(t *testing.T, mark int) {
	t.Helper()
	for _, p := range h.lab.peers {
		if p.Name != h.name {
			h.awaitEvent(t, mark, h.name+" hears "+p.Name, report(p.Name, ""))
			h.awaitEvent(t, mark, h.name+" has "+p.Name+" alive", alive(p.Name, true))
		}
	}
}

func (h *labHost) awaitEvent(t *testing.T, mark int, what string, want func(Event) bool) note {
	t.Helper()
	return h.await(t, mark, what, func(n note) bool { return n.Event != nil && want(n.Event) })
}

// cut drops what the host receives from another one and, with both, also what it sends there.
func (h *labHost) cut(t *testing.T, from *labHost, both bool) {
	t.Helper()
	rules := "table inet cut { chain in { type filter hook input priority 0; ip saddr " + from.addr.String() + " drop; }; "
	if both {
		rules += "chain out { type filter hook output priority 0; ip daddr " + from.addr.String() + " drop; }; "
	}
	h.do(t, order{Shell: "nft '" + rules + "}'"})
}

// isolate drops everything that the host receives or sends.
func (h *labHost) isolate(t *testing.T) note {
	t.Helper()
	return h.do(t, order{Shell: "nft 'table inet cut { chain in { type filter hook input priority 0; iif eth0 drop; }; " +
		"chain out { type filter hook output priority 0; oif eth0 drop; }; }'"})
}

// lose drops a part of everything that the host receives.
func (h *labHost) lose(t *testing.T, percent int) note {
	t.Helper()
	return h.do(t, order{Shell: fmt.Sprintf("nft 'table inet cut { chain in { type filter hook input priority 0; "+
		"iif eth0 numgen random mod 100 < %d drop; }; }'", percent)})
}

func (h *labHost) heal(t *testing.T) note {
	t.Helper()
	return h.do(t, order{Shell: "nft delete table inet cut"})
}

func (h *labHost) signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	if err := h.cmd.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
}

// kill ends the host at once: its processes and its namespace.
func (h *labHost) kill() {
	_ = h.cmd.Process.Kill() // it may be dead already
	_ = h.cmd.Wait()         // it returns that the process was killed
}

// plug moves the host's cable to another bridge.
func (h *labHost) plug(t *testing.T, bridge string) {
	t.Helper()
	if err := shell(fmt.Sprintf("ip link set v%d master %s", h.cmd.Process.Pid, bridge)); err != nil {
		t.Fatal(err)
	}
}
