package netns

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/rawip"
)

// forging is the interval between two forged adverts. It is so short that a node hears one between any two of its
// actions.
const forging = 100 * time.Millisecond

// forge sends adverts from the host as if it owned the VIP. They are correct, except that nobody has configured this.
func (p *player) forge(ctx context.Context, h *host, length time.Duration) error {
	var conn *rawip.Conn
	err := h.inside(func() (err error) {
		conn, err = rawip.Open(rawip.Config{Interface: iface, Source: h.Addr, VRID: routerID})
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot open a VRRP socket on %s: %w", h.Name, err)
	}
	defer conn.Close()
	advert := vrrp.Packet{
		Version: vrrp.V3, VRID: routerID, Priority: vrrp.PriorityOwner,
		AdvertInterval: p.job.Scenario.AdvertInterval(), Addresses: []netip.Addr{p.job.Scenario.VIP().Addr()},
	}
	payload, err := advert.Append(nil, h.Addr, vrrp.Group())
	if err != nil {
		return fmt.Errorf("cannot build a forged VRRP advert: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	return steadily(ctx, forging, func() error {
		if err := conn.Send(payload, vrrp.Group()); err != nil {
			return fmt.Errorf("cannot send a forged advert from %s: %w", h.Name, err)
		}
		return nil
	})
}
