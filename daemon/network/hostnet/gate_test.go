package hostnet

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/nftcheck"
	"github.com/solovip/solovip/node"
)

// TestGateErrorHasTheRemedy: who has nf_tables is not told to load it.
func TestGateErrorHasTheRemedy(t *testing.T) {
	got := GateError(arbiter.ModeLease, fmt.Errorf("%w tables", nftcheck.ErrRefused)).Error()
	if !strings.HasSuffix(got, "this kernel refuses tables): "+AnotherKernel+", or set fencing { gate lifetime }") {
		t.Error(got)
	}
}

// A firewall removes the gate's tables during a live upgrade, and the new process opens the gate early to clean up another claim. The VIP
// that it adopts afterwards must still be blocked when its permission ends, even if the process freezes before its first renewal.
func TestAdoptedVIPIsGuardedWithoutThePreviousTables(t *testing.T) {
	for name, left := range map[string]time.Duration{"the permission lasts": time.Minute, "the permission has ended": -time.Second} {
		t.Run(name, func(t *testing.T) {
			r := newReloading(t)
			r.load("", "", "")
			r.claims.Settings().Node.Mode = arbiter.ModeLease
			r.ip("address add 10.9.0.100/24 dev veth0")
			r.must(r.LockGate())
			defer r.gateLock.Close()
			r.must(r.OpenGate(map[string]node.Kept{"VI_1": {Leased: boottime.Now().Add(left)}}))

			fromVIP := net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP("10.9.0.100")}}
			conn, err := fromVIP.DialContext(t.Context(), "udp", "10.9.0.2:9000")
			r.must(err)
			defer conn.Close()
			_, err = conn.Write([]byte("still here"))
			if sent := err == nil; sent != (left > 0) {
				t.Errorf("with %v of the permission left, sending from the VIP returns the error %v", left, err)
			}
		})
	}
}

// A reload moves a held VIP to another interface, and the daemon freezes before its next renewal. The gate has to block the VIP there, too.
func TestVIPOnAnotherInterfaceStaysGuarded(t *testing.T) {
	r := newReloading(t)
	r.ip("link set lo up")
	r.load("", "10.9.0.101/32", "")
	r.claims.Settings().Node.Mode = arbiter.ModeLease
	r.must(r.LockGate())
	defer r.gateLock.Close()
	r.must(r.OpenGate(nil))
	r.must(r.Gate.Guard([]netip.Addr{netip.MustParseAddr("10.9.0.101")})) // it is not armed, as after the end of the permission
	r.hold()

	r.load("", "10.9.0.101/32 dev lo", "")
	r.hold()

	fromVIP := net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP("10.9.0.101")}}
	conn, err := fromVIP.DialContext(t.Context(), "udp", "10.9.0.2:9000")
	r.must(err)
	defer conn.Close()
	if _, err = conn.Write([]byte("still here")); !errors.Is(err, syscall.EPERM) {
		t.Errorf("sending from the VIP returns the error %v, but the gate should forbid it", err)
	}
}
