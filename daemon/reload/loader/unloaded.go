package loader

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"strings"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/reload/tryout"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
)

// An edit that `solovip reload` has refused stays on the disk, and the next program to start loads it without any preview.
// This file judges such an edit before that can happen.

// checkUnloadedEdit returns an error if a live upgrade would load files that cost clients their service. Unchanged files are not previewed,
// so that a check that happens to fail cannot block an upgrade.
func (p *Previewer) checkUnloadedEdit(ctx context.Context) error {
	harm, err := background.Within(member.ReloadLimit, func() (string, error) { return p.harmOfUpgrade(ctx), nil })
	if err != nil {
		return fmt.Errorf("the configuration files could not be compared with the running configuration: %w", err)
	}
	if harm != "" {
		return fmt.Errorf("the configuration was edited but has not been reloaded, and the upgrade would load that edit. "+
			"Whenever this node is the holder, the edit has this effect: %s. "+
			"Undo the edit, or load it with `solovip reload --all`", harm)
	}
	return nil
}

func (p *Previewer) harmOfUpgrade(ctx context.Context) string {
	l := p.Loader
	next, err := l.plan(ctx, slog.New(slog.DiscardHandler))
	if err != nil {
		return "" // the upgrade reads the files again, and is refused for this error
	}
	var change tryout.Change
	p.InLoop(func() {
		if !maps.Equal(l.inUse, next.digests) {
			change = p.changeTo(next.Next)
		}
	})
	if change.Next == nil {
		return ""
	}
	_, change.Pools = p.changesOfFiles(ctx)
	return change.HarmAsHolder(ctx, tryout.RunChecks)
}

// harmOfEdit returns what clients would lose if this node were restarted with the edited configuration cfg, or "" if they would lose
// nothing. cfg must have no errors.
func (p *Previewer) harmOfEdit(ctx context.Context, cfg *config.Config) string {
	guarding.NameUnits(ctx, cfg, slog.New(slog.DiscardHandler))
	host, _ := vip.LocalAddresses() // without them the settings cannot be made
	next, err := settings.New(cfg, host)
	if err != nil {
		return "" // the watch reports that as an error of the edit
	}
	change := tryout.Change{Next: next}
	p.InLoop(func() { change.Running = detached(p.Loader.claims.Settings()) })
	if change.Running == nil {
		return "" // the daemon is stopping
	}
	return change.HarmAsHolder(ctx, tryout.LookOnly)
}

// heldByPeers returns the addresses that other members say they hold. A member lists them only while its configuration differs from ours.
func heldByPeers(peers []status.Peer) (all []netip.Addr) {
	for _, peer := range peers {
		for _, claim := range peer.Claims {
			for word := range strings.FieldsSeq(claim.Addresses) {
				if addr, err := netip.ParseAddr(word); err == nil && peer.Heard { // the other words name services
					all = append(all, addr.WithZone(""))
				}
			}
		}
	}
	return all
}
