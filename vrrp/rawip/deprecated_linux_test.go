package rawip

import (
	"net"
	"testing"

	"github.com/solovip/solovip/internal/cable"
)

func TestInterfaceIndex(t *testing.T) {
	cable.Pair(t)
	want, err := net.InterfaceByName("veth0")
	must(t, err)
	if got := mustOpen(t, Config{Interface: "veth0", VRID: 1}).InterfaceIndex(); got != want.Index {
		t.Errorf("got %d, want %d", got, want.Index)
	}
}
