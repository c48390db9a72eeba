package loader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
)

// AwaitAddress delays the daemon's start while this host lacks the address that the cluster block lists for it, for example because DHCP is
// late. In the meantime the control socket answers every request with the reason for the wait, and guarded services are kept stopped. After
// a wait the files are read again, so the returned configuration may differ from first.
func (l *Loader) AwaitAddress(ctx context.Context, socket net.Listener, first Configuration) (Configuration, error) {
	var reload status.Reload // counts how often the configuration was read again
	for {
		why := l.absent(first.Config)
		if why == "" {
			if reload.Error != "" { // the command that asked for the reload is still waiting for its result
				l.At, l.Why, l.Next = boottime.Now(), reload.Error, checkFile
			}
			return first, nil
		}
		if err := l.parts.Recovery.CleanUpAll(l.bg.Ctx); err != nil {
			return first, err
		}
		l.bg.Log.Error("this node is not active yet: it will hold no VIP until the cause is fixed", "why", why)
		l.opt.Notify("STATUS=" + why)
		l.opt.Notify(sd.SdNotifyReady) // do not hold up the boot, or the virtual servers
		end := control.Excuse(socket, why, reload)
		unguard := l.parts.Guards.KeepStopped(anyMembers(first.Config))
		err := l.untilMember(ctx, first.Config.Cluster)
		unguard()
		end()
		l.opt.Notify("STATUS=")
		if err != nil {
			return first, err
		}
		reload = status.Reload{Asked: reload.Asked + 1, Done: reload.Asked + 1}
		switch next, err := l.First(ctx); {
		case errors.Is(err, ErrStopped):
			return first, err
		case err != nil || next.Config.Whole() != nil: // as in a reload; the errors have been logged
			reload.Error = cmp.Or(err, member.ErrConfig).Error()
			l.bg.Log.Error("the configuration was read again and has errors: the previous one stays in effect", "remedy", checkFile)
		default:
			first = next
		}
	}
}

// anyMembers returns the claims that some node of the cluster would have with this configuration, including those that are left out because
// of errors. Any node will do, because the result is only used to find the guarded services.
func anyMembers(cfg *config.Config) map[string]settings.Claim {
	var nodes []netip.Addr
	for _, n := range cfg.Cluster.Nodes {
		nodes = append(nodes, n.Addr)
	}
	s, err := settings.New(cfg, nodes)
	if err != nil {
		return nil // the start fails later, and says why
	}
	all := s.LeftOut()
	maps.Copy(all, s.Claims)
	return all
}

// absent returns a message that says what this host is waiting for, or "" if the host should not wait. A host that has never been a member,
// but has other addresses, probably has the wrong file. Such a host does not wait, so that its start fails.
func (l *Loader) absent(cfg *config.Config) string {
	c := cfg.Cluster
	if c == nil {
		return ""
	}
	host, err := vip.LocalAddresses()
	var static []netip.Addr // solovip adds these itself, so it must not wait for them
	for _, a := range cfg.Static.Addresses {
		static = append(static, a.Prefix.Addr())
	}
	if _, _, listed := c.Host(slices.Concat(host, static)); listed || err != nil {
		return ""
	}
	// If the state file cannot be read, the host counts as one that has never been a member.
	was, _ := background.Within(background.DiskAnswers, func() (member.Stored, error) {
		return member.ReadStored(filepath.Join(l.opt.StateDir, "node.json"))
	})
	for _, n := range c.Nodes {
		if was.Cluster == c.Name && was.Node == n.Name {
			return fmt.Sprintf("waiting for %v, the address of %s in cluster %s: add that address to this host. "+
				`If the address has changed permanently, follow "Give a node another address" `+
				`or "All nodes have new addresses" in docs/tasks/cluster.md`,
				n.Addr, n.Name, c.Name)
		}
	}
	if !slices.ContainsFunc(host, netip.Addr.IsGlobalUnicast) {
		return fmt.Sprintf("this host has no IP address yet: waiting until it has the address of one of the nodes of cluster %s",
			c.Name)
	}
	return ""
}

// untilMember waits until this host has the address of a member, or until a reload is requested.
func (l *Loader) untilMember(ctx context.Context, c *config.Cluster) error {
	look := time.NewTicker(background.BeatEvery)
	defer look.Stop()
	for {
		l.bg.Heart.Tell()
		host, err := vip.LocalAddresses()
		if _, _, listed := c.Host(host); listed || err != nil {
			return err
		}
		select {
		case <-look.C:
		case <-l.opt.Reload:
			return nil
		case <-ctx.Done():
			return ErrStopped
		}
	}
}
