package hostnet

import (
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/vrrp/holding"
)

func TestAFailedRouteIsLoggedAsARoute(t *testing.T) {
	log := &await.Log{}
	h := &Host{bg: background.New(t.Context(), log.Logger(), nil)}
	h.subnetRestored("web", holding.Address{Prefix: netip.MustParsePrefix("10.0.0.100/24"), Interface: "eth0"}, syscall.ENETDOWN)
	if got := log.String(); !strings.Contains(got, "restoring the route to a VIP's subnet failed") {
		t.Error(got)
	}
}
