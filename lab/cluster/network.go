package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

// switchName is the namespace of the switch. It has the bridge br0, with a port pNAME for each host.
const switchName = "sw"

// networks counts the networks of this process.
var networks atomic.Int32 //nolint:gochecknoglobals // the names of namespaces are global, too

// Network is a switch with hosts. It lasts as long as the test.
type Network struct {
	Dir string // has the directory of each host

	tb     testing.TB
	prefix string
	tag    string // begins the names of its namespaces
	quiet  bool   // see Config

	keptLogs string // the directory with the logs, once the test has failed
}

// NewNetwork makes a switch for a /24, which is given by its first three octets. It skips the test where that is impossible.
func NewNetwork(tb testing.TB, prefix string) *Network {
	tb.Helper()
	load.Take(tb, load.Cluster)
	needs.Namespaces(tb)
	needs.Programs(tb, "ip")
	n := &Network{Dir: tb.TempDir(), tb: tb, prefix: prefix, tag: fmt.Sprintf("sv%d-%d-", os.Getpid(), networks.Add(1))}
	n.addNamespace(switchName)
	n.ip(switchName, "link", "add", "br0", "type", "bridge")
	n.ip(switchName, "link", "set", "br0", "up")
	return n
}

// Add plugs in a host whose eth0 has the address with this last octet. Nothing runs on it yet.
func (n *Network) Add(name string, octet int) *Host {
	n.tb.Helper()
	h := &Host{Name: name, Addr: fmt.Sprintf("%s.%d", n.prefix, octet), Dir: filepath.Join(n.Dir, name), tb: n.tb, network: n}
	if err := os.MkdirAll(h.Dir, 0o755); err != nil {
		n.tb.Fatal(err)
	}
	n.addNamespace(name)
	n.tb.Cleanup(h.keepLog)
	n.tb.Cleanup(h.cleanUp)
	n.ip(switchName, "link", "add", h.port(), "type", "veth", "peer", "name", "eth0", "netns", n.Namespace(name))
	n.ip(switchName, "link", "set", h.port(), "master", "br0", "up")
	n.ip(name, "addr", "add", h.Addr+"/24", "dev", "eth0")
	n.ip(name, "link", "set", "eth0", "up")
	n.ip(name, "link", "set", "lo", "up")
	return h
}

// Namespace returns the name by which `ip netns` knows a host, or the switch "sw".
func (n *Network) Namespace(host string) string { return n.tag + host }

func (n *Network) addNamespace(host string) {
	n.tb.Helper()
	n.run("ip", "netns", "add", n.Namespace(host))
	n.tb.Cleanup(func() {
		_ = command("ip", "netns", "del", n.Namespace(host)).Run() // the story may have removed it
	})
}

func (n *Network) ip(host string, args ...string) {
	n.tb.Helper()
	n.run(append([]string{"ip", "-n", n.Namespace(host)}, args...)...)
}

// run runs a program that has to succeed, and returns its standard output.
func (n *Network) run(argv ...string) string {
	n.tb.Helper()
	var stderr strings.Builder
	cmd := command(argv...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		n.tb.Fatalf("%s: %v: %s%s", strings.Join(argv, " "), err, out, &stderr)
	}
	return string(out)
}

// command does not use the test's context, which ends before the test cleans up.
func command(argv ...string) *exec.Cmd {
	return exec.CommandContext(context.Background(), argv[0], argv[1:]...)
}
