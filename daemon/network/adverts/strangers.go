package adverts

import (
	"context"
	"net"
	"net/netip"

	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/speaker"
)

// router is a virtual router on an interface.
type router struct {
	iface string
	vrid  vrrp.VRID
	six   bool
}

// logStrangers implements log_unknown_vrids. It logs each virtual router that another host advertises on this node's interfaces, and that
// is not configured here. Each one is logged once, and once more after each reload.
func (so *Sockets) logStrangers() {
	if so.strangers != nil {
		so.strangers()
	}
	var ctx context.Context
	ctx, so.strangers = context.WithCancel(so.bg.Ctx)
	if !so.claims.Settings().Config.Global.LogUnknown {
		return
	}
	ours, ifaces := map[router]bool{}, map[string]bool{}
	for _, in := range so.claims.Settings().Config.Instances {
		six := in.McastGroup.Is6()
		ours[router{in.Interface, vrrp.VRID(in.VRID), six}], ifaces[in.Interface] = true, true
	}
	for _, six := range []bool{false, true} {
		told := map[router]bool{}
		so.bg.Go(func() {
			err := speaker.Overhear(ctx, six, func(index int, vrid vrrp.VRID, source netip.Addr) {
				iface, err := net.InterfaceByIndex(index)
				if err != nil {
					return // the interface has been deleted since
				}
				if r := (router{iface.Name, vrid, six}); ifaces[r.iface] && !ours[r] && !told[r] {
					told[r] = true
					so.bg.Log.Info("received adverts of a virtual router that is not configured on this node",
						"interface", r.iface, "vrid", vrid, "from", source)
				}
			})
			if err != nil {
				so.bg.Log.Warn("log_unknown_vrids: cannot listen for unknown virtual routers", "ipv6", six, "err", err)
			}
		})
	}
}
