package daemon

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/vrrp/vip"
)

// awaitAddress waits while this host lacks its address in the cluster block, as when DHCP is late. It returns the configuration
// that is to be used: a reload may have brought another one. Meanwhile the socket tells everybody what the node waits for.
func (d *daemon) awaitAddress(ctx context.Context, socket net.Listener, first configuration) (configuration, error) {
	for {
		why := d.absent(first.config.Cluster)
		if why == "" {
			return first, nil
		}
		if err := d.cleanUpBut(d.workCtx, nil); err != nil {
			return first, err
		}
		d.log.Error("this node takes no part yet", "why", why)
		d.opt.Notify("STATUS=" + why)
		d.opt.Notify(sd.SdNotifyReady) // the boot does not have to wait, and the virtual servers go on
		end := control.Excuse(socket, why)
		err := d.untilMember(ctx, first.config.Cluster)
		end()
		d.opt.Notify("STATUS=")
		if err == nil {
			first, err = d.firstConfig(ctx)
		}
		if err != nil {
			return first, err
		}
	}
}

// absent returns what this host waits for; empty: nothing. A host that has never been a member, and has other addresses, probably
// has the wrong file. It does not wait, so that its start fails.
func (d *daemon) absent(c *config.Cluster) string {
	if c == nil {
		return ""
	}
	host, err := vip.LocalAddresses()
	if _, _, member := c.Host(host); member || err != nil {
		return ""
	}
	was, _ := within(diskAnswers, func() (stored, error) { return readStored(filepath.Join(d.opt.StateDir, "node.json")) }) // without it the host is new
	for _, n := range c.Nodes {
		if was.Cluster == c.Name && was.Node == n.Name {
			return fmt.Sprintf("waiting for %v, the address of %s in cluster %s: give this host that address, or correct the cluster block and reload", n.Addr, n.Name, c.Name)
		}
	}
	if !slices.ContainsFunc(host, netip.Addr.IsGlobalUnicast) {
		return fmt.Sprintf("waiting for the address of a node of cluster %s: this host has no address yet", c.Name)
	}
	return ""
}

// untilMember returns when this host has the address of a member, or a reload is asked for.
func (d *daemon) untilMember(ctx context.Context, c *config.Cluster) error {
	look := time.NewTicker(beatEvery)
	defer look.Stop()
	for {
		d.opt.Beat()
		host, err := vip.LocalAddresses()
		if _, _, member := c.Host(host); member || err != nil {
			return err
		}
		select {
		case <-look.C:
		case <-d.opt.Reload:
			return nil
		case <-ctx.Done():
			return errStopped
		}
	}
}
