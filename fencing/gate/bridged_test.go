package gate

import (
	"bytes"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/solovip/solovip/internal/testing/needs"
)

// hypervisor makes the holder's interface the port of a bridge with br_netfilter. The client gets the VIP, as the next holder. The script
// then runs in a guest on that bridge.
const hypervisor = `echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
ip link add br0 up type bridge; ip link set h0 master br0; ip address flush dev h0; ip address add 10.9.0.1/24 dev br0
nsenter --net=$0 ip address add 10.9.0.100/24 dev c0; nsenter --net=$0 ip neighbour flush all nud permanent
unshare --net bash -ec 'ip link add g0 up type veth peer name tap0 netns $0; nsenter -t $0 -n ip link set tap0 up master br0
ip address add 10.9.0.60/24 dev g0; busybox ping -c 1 -W $1 10.9.0.100 || busybox ping -c 1 -W $1 10.9.0.100' $$ $1
exit # otherwise the shell would become its last command, and $$ would be the guest`

// A shut gate does not cut the host's guests off from the next holder. Without the rules for bridges it does.
func TestGuestsReachTheNextHolder(t *testing.T) {
	needs.Programs(t, "busybox", "nsenter", "unshare")
	sparing := func(table string, log *slog.Logger) (*Gate, error) { return Resume(table, log, nil) }
	for seconds, open := range map[string]func(string, *slog.Logger) (*Gate, error){"20": sparing, "1": Open} {
		t.Run(seconds, func(t *testing.T) {
			l := newUntimedLink(t)
			if _, err := os.Stat("/proc/sys/net/bridge"); err != nil {
				t.Skip("needs the module br_netfilter")
			}
			g, err := open("solovip_test", slog.New(slog.DiscardHandler))
			check(t, err)
			defer g.drop()
			check(t, g.Guard([]netip.Addr{vip}))
			client := "/proc/" + strconv.Itoa(os.Getpid()) + "/fd/" + strconv.Itoa(int(l.client))
			out, err := exec.CommandContext(t.Context(), "bash", "-ec", hypervisor, client, seconds).CombinedOutput() // busybox's sh would run its own ip
			if (err == nil) != (seconds == "20") || !bytes.Contains(out, []byte("packets transmitted")) {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
}
