package lvsd

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
)

// tryAgain is the delay before the kernel or the worker for VRRP is contacted again after a failure.
const tryAgain = 500 * time.Millisecond

// followAddresses makes the balancer know the addresses of this host, from the first configuration with ha_suspend on. Nothing else
// depends on them, and the kernel reports each extension of a lifetime: a thousand times a second with as many virtual addresses.
func (d *daemon) followAddresses() {
	if d.knowsAddresses || !slices.ContainsFunc(d.plan.LVS.Servers, func(v lvs.VirtualServer) bool { return v.Follows }) {
		return
	}
	d.knowsAddresses = true
	here := addresses{}
	if err := here.list(d.step); err != nil {
		d.log.Warn("the addresses of this host cannot be read: until that works again, the checks of virtual servers with "+
			"ha_suspend stay suspended", "err", err)
	}
	d.work.Go(func() error {
		for d.workCtx.Err() == nil {
			if err := here.watch(d.workCtx, d.post); err != nil {
				d.log.Warn("listing the addresses of this host failed; trying again", "err", err)
				wait.Pause(d.workCtx, tryAgain)
			}
		}
		return nil
	})
}

// addresses are the addresses of this host, as they were last reported.
type addresses map[netip.Addr]bool

// list reports the addresses that have appeared or disappeared.
func (here addresses) list(tell func(lvs.Event)) error {
	all, err := vip.LocalAddresses()
	if err != nil {
		return err
	}
	gone := maps.Clone(here)
	for _, addr := range all {
		if delete(gone, addr); !here[addr] {
			here[addr] = true
			tell(lvs.Address{Addr: addr, Here: true})
		}
	}
	for addr := range gone {
		delete(here, addr)
		tell(lvs.Address{Addr: addr})
	}
	return nil
}

var errLost = errors.New("the kernel has stopped sending notifications of address changes")

// watch lists all addresses after each change, until ctx ends. The change itself would not do, because the same address may be on
// two interfaces.
func (here addresses) watch(ctx context.Context, tell func(lvs.Event)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	changes := make(chan netlink.AddrUpdate, 256)
	// An error ends the subscription and closes the channel.
	if err := netlink.AddrSubscribeWithOptions(changes, ctx.Done(), netlink.AddrSubscribeOptions{ErrorCallback: func(error) {}}); err != nil {
		return err
	}
	for changed := true; ; {
		if changed && len(changes) == 0 { // one list includes all changes so far
			if err := here.list(tell); err != nil {
				return err
			}
			changed = false
		}
		select {
		case c, ok := <-changes:
			if !ok {
				return errLost
			}
			addr, _ := netip.AddrFromSlice(c.LinkAddress.IP)
			changed = changed || !c.NewAddr || !here[addr.Unmap()] // else only its lifetime is new
		case <-ctx.Done():
			return nil
		}
	}
}

// follows is the instance that is being followed by a goroutine.
type follows struct {
	instance string // empty: none
	cancel   context.CancelFunc
}

func (f *follows) end() {
	if f.instance != "" {
		f.cancel()
	}
	*f = follows{}
}

// followInstance follows the instance of the configured sync daemon.
func (d *daemon) followInstance() {
	name := ""
	if s := d.plan.LVS.Sync; s != nil {
		name = s.Instance
	}
	if name == d.follows.instance {
		return
	}
	d.follows.end()
	if name == "" {
		return
	}
	ctx, cancel := context.WithCancel(d.workCtx)
	d.follows = follows{name, cancel}
	d.work.Go(func() error { d.follow(ctx, name); return nil })
}

// follow reports whether an instance is in state MASTER, until ctx ends. The state comes from the control
// socket of the worker for VRRP. While that is silent, the instance counts as not MASTER.
func (d *daemon) follow(ctx context.Context, name string) {
	was := false
	tell := func(is bool) {
		if is != was {
			was = is
			d.post(lvs.Instance{Name: name, Master: is})
		}
	}
	for ctx.Err() == nil {
		if client, err := control.Dial(d.opt.RunDir); err == nil {
			err = client.WatchRoles(ctx, func(r status.Roles) error {
				tell(slices.Contains(r.Masters, name))
				return nil
			})
			d.log.Debug("lost the connection to solovip's VRRP process, which reports the state of the instance",
				"instance", name, "err", err)
		}
		tell(false)
		wait.Pause(ctx, tryAgain)
	}
}
