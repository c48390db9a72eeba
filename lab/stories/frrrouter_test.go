package stories_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

// frrPrograms is the directory of the daemons in Debian's package frr.
const frrPrograms = "/usr/lib/frr"

// frrDaemon is the name of one of FRR's daemons.
type frrDaemon string

const (
	frrZebra frrDaemon = "zebra" // tells the other daemons about interfaces, and changes interfaces for them
	frrVRRP  frrDaemon = "vrrpd"
	frrBFD   frrDaemon = "bfdd"
)

// frrStart runs the daemon $1 in the background. FRR writes to fixed paths, and runs as a user who cannot enter the test's directory.
// So the script mounts the host's directory frr at those paths. Only this daemon sees the mounts, because `ip netns exec` gives each
// command its own mount namespace.
const frrStart = `mount -t tmpfs none /run
mkdir /run/frr
mount --bind frr /run/frr
mount --bind frr /var/tmp
` + frrPrograms + `/$1 --config_file /run/frr/$1.conf --vty_port 0 --log stdout >>log 2>&1 &
`

// frrRouter is a host on which a story runs FRR, without the machine's service or its configuration.
type frrRouter struct {
	*cluster.Host
	t   *testing.T
	lan *cluster.Network
}

// newFRRRouter adds a host on which only zebra runs. It skips the test if FRR is not installed.
func newFRRRouter(t *testing.T, lan *cluster.Network, octet int) *frrRouter {
	t.Helper()
	needs.Programs(t, filepath.Join(frrPrograms, string(frrZebra)), "vtysh")
	r := &frrRouter{Host: lan.Add("frr", octet), t: t, lan: lan}
	t.Cleanup(r.PowerOff)
	r.Shell("install -d -o frr -g frr frr; touch frr/vtysh.conf")
	r.Write("start.sh", frrStart, 0o644)
	r.startDaemon(frrZebra, "")
	return r
}

// startDaemon starts a daemon with this configuration, and waits until the daemon accepts commands.
func (r *frrRouter) startDaemon(daemon frrDaemon, conf string) {
	r.t.Helper()
	name := string(daemon)
	r.Write("frr/"+name+".conf", conf, 0o644)
	r.Shell("sh -e start.sh " + name)
	r.lan.Await("FRR's "+name+" starts", func() bool {
		_, err := os.Stat(r.Path("frr/" + name + ".vty"))
		r.Log() // shown if the daemon does not start
		return err == nil
	})
}

// vtysh types commands for one daemon, and returns what they print.
func (r *frrRouter) vtysh(daemon frrDaemon, commands ...string) string {
	r.t.Helper()
	line := "vtysh --vty_socket frr --config_dir frr --histfile /dev/null --daemon " + string(daemon)
	for _, command := range commands {
		line += " --command '" + command + "'"
	}
	return r.Shell(line)
}

// frrShow returns the only entry of the list that a command prints as JSON. It returns the zero value while the list is empty.
func frrShow[Entry any](r *frrRouter, daemon frrDaemon, command string) (entry Entry) {
	r.t.Helper()
	var list []Entry
	out := r.vtysh(daemon, command+" json")
	if err := json.Unmarshal([]byte(out), &list); err != nil || len(list) > 1 {
		r.t.Fatalf("%s did not print a list with at most one entry: %v\n%s", command, err, out)
	}
	if len(list) == 1 {
		entry = list[0]
	}
	return entry
}

// dropIncoming makes a host drop the incoming packets that match an expression of nftables, until restore is called.
func dropIncoming(h *cluster.Host, match string) (restore func()) {
	h.Shell("nft 'add table inet deaf; add chain inet deaf input { type filter hook input priority 0; }'")
	h.Shell("nft add rule inet deaf input " + match + " drop")
	return func() { h.Shell("nft delete table inet deaf") }
}
