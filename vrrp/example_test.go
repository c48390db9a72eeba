package vrrp_test

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/solovip/solovip/vrrp"
)

// A backup hears no master. After three intervals and its skew time it wants to be MASTER, and becomes that
// only when the caller grants it.
func Example() {
	machine, err := vrrp.New(vrrp.Config{
		Name:           "VI_1",
		VRID:           51,
		Version:        vrrp.V3,
		Priority:       128,
		AdvertInterval: time.Second,
		Source:         netip.MustParseAddr("192.0.2.1"),
		Addresses:      []netip.Addr{netip.MustParseAddr("192.0.2.100")},
	})
	if err != nil {
		fmt.Println(err)
		return
	}

	// The machine reads no clock, so the example can jump from one deadline to the next.
	start := time.Unix(0, 0)
	now := start
	step := func(event vrrp.Event) {
		for _, action := range machine.Step(now, event) {
			switch action := action.(type) {
			case vrrp.Changed:
				fmt.Println(now.Sub(start), action.From, "->", action.To)
			case vrrp.Want:
				fmt.Println(now.Sub(start), "wants to be MASTER")
			case vrrp.Send:
				fmt.Println(now.Sub(start), "sends an advert with priority", action.Packet.Priority)
			default: // a daemon also handles the others, such as Announce
			}
		}
	}

	step(vrrp.Start{})
	for !machine.Wants() {
		now = machine.Deadline()
		step(vrrp.Tick{})
	}
	step(vrrp.Grant{}) // a daemon first gets permission, and adds the addresses
	step(vrrp.Stop{})
	// Output:
	// 0s INIT -> BACKUP
	// 3.5s wants to be MASTER
	// 3.5s BACKUP -> MASTER
	// 3.5s sends an advert with priority 128
	// 3.5s sends an advert with priority 0
	// 3.5s MASTER -> INIT
}
