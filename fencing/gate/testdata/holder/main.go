// Holder arms the VIPs in its arguments as a daemon would, and exits without removing the nftables tables. Tests build it against the
// source of the last release, to check that the current gate can take over the tables of that release.
package main

import (
	"errors"
	"flag"
	"log"
	"log/slog"
	"net/netip"
	"time"

	"github.com/solovip/solovip/fencing/gate"
)

func main() {
	deadline := flag.Int64("until", 0, "the deadline on the boot clock, in nanoseconds")
	flag.Parse()
	var vips []netip.Addr
	for _, arg := range flag.Args() {
		vips = append(vips, netip.MustParseAddr(arg))
	}
	g, err := gate.Open("solovip_test", slog.Default())
	if err != nil {
		log.Fatal(err)
	}
	arm := g.Arm
	if len(vips) > 1 {
		arm = g.Prolong
	}
	until := time.Unix(0, *deadline)
	if err := errors.Join(g.Hush(vips), g.Guard(vips), arm(until, vips), g.Check()); err != nil {
		log.Fatal(err)
	}
}
