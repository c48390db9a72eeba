package stories_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

// TestSubnetRouteComesBack removes the route that the kernel made for a virtual address. It is restored, and goes with the address.
func TestSubnetRouteComesBack(t *testing.T) {
	t.Parallel()
	m, _ := aloneWith(t, strings.Replace(aloneConf, "/24 dev eth0", "/24 dev eth0\n192.168.5.1/24", 1))
	route := func(args ...string) string {
		var out []byte
		var err error
		m.inside(func() {
			out, err = exec.CommandContext(t.Context(), "ip", append([]string{"route"}, args...)...).CombinedOutput()
		})
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return string(out)
	}
	want := route("show", "192.168.5.0/24")
	route("flush", "dev", "eth0")
	m.b.await(await.Patience, "that route is back, and not the host's", func() bool {
		return want != "" && route("show", "dev", "eth0") == strings.Replace(want, " dev eth0", "", 1)
	}, m)
	m.stop()
	if left := route("show", "192.168.5.0/24"); left != "" {
		t.Errorf("left is %s", left)
	}
}
