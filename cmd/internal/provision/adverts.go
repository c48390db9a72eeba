package provision

import (
	"context"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/rawip"
)

// This file listens to the VRRP adverts of other hosts. The commands use them to find out which router IDs and VIPs are in use, and whether
// adverts reach this host at all.

// longestListen limits the wait for an advert, whatever advert_int says.
const longestListen = 10 * time.Second

// advertisedPriorities waits for one advert of each instance from another host. It returns the adverts' priorities in the order of the
// instances, with 0 for an instance whose advert was not heard.
func advertisedPriorities(ctx context.Context, instances []config.Instance) []uint8 {
	priorities := make([]uint8, len(instances))
	var listeners sync.WaitGroup
	for i, in := range instances {
		listeners.Go(func() { priorities[i] = advertisedPriority(ctx, in) })
	}
	listeners.Wait()
	return priorities
}

func advertisedPriority(ctx context.Context, in config.Instance) uint8 {
	socket := rawip.Config{Interface: in.Interface, Source: in.UnicastSrc, Group: in.McastGroup, Peers: in.UnicastPeers, VRID: in.VRID}
	if in.AuthAH {
		socket.AHKey = []byte(in.AuthPass)
	}
	conn, err := rawip.Open(socket)
	if err != nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, min(2*in.AdvertInt+time.Second, longestListen))
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // closing the socket ends a blocked Receive
	const priorityAt = 2                                // the offset of the priority in the packet: RFC 9568 section 5.1
	for {
		advert, err := conn.Receive()
		if err != nil {
			return 0
		}
		if len(advert.Payload) > priorityAt && !isLocal(advert.Source.WithZone("")) {
			return advert.Payload[priorityAt]
		}
	}
}

// advert holds the fields of a received advert that show which router ID and VIPs another host uses.
type advert struct {
	source   netip.Addr
	routerID uint8
	vips     []netip.Addr // empty if the advert could not be parsed
}

// hearAdverts listens on an instance's link for a few seconds, and returns one multicast advert for each other host and router ID.
func hearAdverts(ctx context.Context, in preset.Instance) (heard []advert, err error) {
	const (
		listenFor  = 3200 * time.Millisecond // long enough to hear a master with advert_int 3
		maxMasters = 512
	)
	listener, err := listenForAll(in)
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	for until := time.Now().Add(listenFor); time.Now().Before(until) && ctx.Err() == nil && len(heard) < maxMasters; {
		if _, err := listener.Wait(100 * time.Millisecond); err != nil {
			return nil, err
		}
		d, arrived, err := listener.Next()
		if err != nil {
			return nil, err
		}
		source := d.Source.WithZone("")
		isSame := func(a advert) bool { return a.source == source && a.routerID == d.VRID() }
		if !arrived || slices.ContainsFunc(heard, isSame) || isLocal(source) {
			continue
		}
		// An advert that cannot be parsed, such as a signed one, still shows that its router ID is in use.
		packet, _ := vrrp.Parse(d.Payload, d.Source, d.Destination)
		heard = append(heard, advert{source, d.VRID(), packet.Addresses})
	}
	return heard, ctx.Err()
}

// listenForAll listens for the multicast adverts of all router IDs.
func listenForAll(in preset.Instance) (*rawip.Listener, error) {
	socket := rawip.Config{Interface: in.Interface, VRID: 1}
	if in.Is6() {
		socket.Group = netip.MustParseAddr("ff02::12")
	}
	// Nothing is sent. The sender is opened only to find the interface and the multicast group on which to listen.
	sender, err := rawip.OpenSender(socket)
	if err != nil {
		return nil, err
	}
	defer sender.Close()
	var all rawip.VRIDs
	for id := range uint8(math.MaxUint8) {
		all.Add(id + 1)
	}
	return sender.Place().Listen(all)
}
