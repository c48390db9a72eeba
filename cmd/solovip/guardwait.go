package main

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/wait"
)

// guardWaitText is the part of `config timing` that says how long the next holder delays the guarded services. It is empty if none are
// delayed.
func guardWaitText(ctx context.Context, cfg *config.Config) (string, error) {
	if !settings.Mode(cfg).Permits() || len(cfg.Guards) == 0 {
		return "", nil
	}
	s, err := settings.New(cfg, []netip.Addr{cfg.Cluster.Nodes[0].Addr}) // all nodes have the same guards
	if err != nil {
		return "", err
	}
	ctx, cancel := wait.Limit{Name: "the time limit for querying systemd", Time: 5 * time.Second}.Within(ctx)
	defer cancel()
	var text strings.Builder
	for _, c := range s.Node.Claims {
		if !c.Guarded || c.Overlap {
			continue
		}
		endingByKill, reasons := judgeGuards(ctx, cfg.Guards, c.Name)
		fmt.Fprintf(&text, "the guarded services of %s start %v after that takeover\n%s", c.Name, c.GuardWait(endingByKill), reasons)
	}
	if text.Len() == 0 {
		return "", nil
	}
	return text.String() + "The previous holder may still be stopping the services, and its daemon may hang first. " +
		"If another node reports a longer time, that time counts. Add `may_overlap` to a guard to skip this wait\n", nil
}

// judgeGuards returns the guards of a claim whose units SIGKILL ends, and a line for each guard that lengthens the wait.
func judgeGuards(ctx context.Context, all []config.Guard, claim string) (endingByKill []string, reasons string) {
	var text strings.Builder
	for _, g := range all {
		if g.Protects != claim || g.Always || g.MayOverlap {
			continue
		}
		var why string
		switch {
		case g.Systemd != "":
			ends, err := guarding.UnitEndsByKill(ctx, g.Systemd)
			if ends {
				endingByKill = append(endingByKill, g.Name)
				continue
			}
			why = "systemd on this host does not show that SIGKILL ends " + g.Systemd
			if err != nil {
				why += " (" + err.Error() + ")"
			}
		case g.OCF.Type != "":
			why = "its OCF agent has to stop the resource"
		case len(g.StopCmd.Args) > 0:
			why = "it has a stop command"
		default:
			continue
		}
		fmt.Fprintf(&text, "  this includes the kill_timeout of guard %s, because %s\n", g.Name, why)
	}
	return endingByKill, text.String()
}
