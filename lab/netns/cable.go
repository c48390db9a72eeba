package netns

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// lay creates both ends of the cable. One that can be slow is two tap interfaces, between which this process carries the
// frames, because many kernels have no netem. It ends with the stage.
func (c *cable) lay(h *host, bridge *netlink.Bridge) error {
	if c.delay == nil {
		return netlink.LinkAdd(&netlink.Veth{
			LinkAttrs:        netlink.LinkAttrs{Name: c.port, MasterIndex: bridge.Index},
			PeerName:         c.name,
			PeerHardwareAddr: c.mac,
			PeerNamespace:    netlink.NsFd(h.ns),
		})
	}
	port, err := newTap(c.port, func(l netlink.Link) error { return netlink.LinkSetMaster(l, bridge) })
	if err != nil {
		return err
	}
	return h.inside(func() error {
		own, err := newTap(c.name, func(l netlink.Link) error { return netlink.LinkSetHardwareAddr(l, c.mac) })
		if err == nil {
			go c.carry(port, own)
			go c.carry(own, port)
		}
		return err
	})
}

// newTap creates a tap interface, and calls prepare with it.
func newTap(name string, prepare func(netlink.Link) error) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("cannot open /dev/net/tun to simulate a slow link: %w", err)
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot create the tap interface %s: %w", name, err), unix.Close(fd))
	}
	link, err := netlink.LinkByName(name)
	if err == nil {
		err = prepare(link)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cannot set up the tap interface %s: %w", name, err), unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), name), nil
}

// carry passes frames on in order, each after half of the round trip, until an interface is deleted.
func (c *cable) carry(from, to *os.File) {
	type frame struct {
		data []byte
		due  time.Time
	}
	const room, longest = 4096, 2048 // frames on their way; bytes of one
	frames := make(chan frame, room)
	defer close(frames)
	go func() {
		defer to.Close()
		for f := range frames {
			time.Sleep(time.Until(f.due))
			_, _ = to.Write(f.data) // an interface that is down loses it
		}
	}()
	buf := make([]byte, longest)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		frames <- frame{slices.Clone(buf[:n]), time.Now().Add(time.Duration(c.delay.Load()) / 2)}
	}
}
