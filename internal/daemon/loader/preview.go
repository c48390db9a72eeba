package loader

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/daemon/confdiff"
	"github.com/solovip/solovip/internal/daemon/member"
	"github.com/solovip/solovip/internal/latest"
	"github.com/solovip/solovip/internal/own"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// Previewer says what a reload would do. It decides with the code of the reload, and changes nothing.
type Previewer struct {
	Loader *Loader
	Node   *node.Node
	InLoop func(func()) // lets the loop call a function, and waits for that

	running atomic.Int32
}

// maxPreviews is how many previews may be under way, those included that hang at a file. Further ones are refused.
const maxPreviews = 4

// Preview reads the configuration and compares it. The loop must not call it.
func (p *Previewer) Preview(ctx context.Context) (control.ReloadPreview, error) {
	return background.Within(member.ReloadLimit, func() (control.ReloadPreview, error) {
		defer p.running.Add(-1)
		if p.running.Add(1) > maxPreviews {
			return control.ReloadPreview{}, errors.New("earlier readings of the configuration have not ended")
		}
		preview := p.preview(ctx)
		return preview, ctx.Err()
	})
}

func (p *Previewer) preview(ctx context.Context) control.ReloadPreview {
	l := p.Loader
	l.bg.Post(node.Busy{})
	next, err := l.plan(ctx, slog.New(slog.DiscardHandler))
	preview := control.ReloadPreview{File: l.opt.File, Warnings: next.warnings}
	p.InLoop(func() {
		err = l.Verify(latest.Result[Configuration]{Value: next, Err: err})
		if err == nil {
			err = l.hindrance(next, p.Node)
			preview.Effects = l.effects(next.Next)
		}
	})
	if err != nil {
		return control.ReloadPreview{File: l.opt.File, Error: err.Error(), Next: remedyOf(err)}
	}
	preview.Effects = append(missingInterfaces(next.Config), preview.Effects...)
	preview.Changes = l.changes(ctx)
	preview.Peers = l.comparePeers(ctx, next.Next)
	return preview
}

// missingInterfaces returns a line for each instance whose interface this host lacks. The file is valid all the same.
func missingInterfaces(cfg *config.Config) (lines []string) {
	links, err := net.Interfaces()
	if err != nil {
		return []string{"the interfaces of this host cannot be read: " + err.Error()}
	}
	for _, in := range cfg.Instances {
		exists := slices.ContainsFunc(links, func(link net.Interface) bool { return link.Name == in.Interface })
		if in.Interface != "" && !exists {
			lines = append(lines, in.Name+" is in FAULT here, because this host has no interface "+in.Interface)
		}
	}
	return lines
}

// effects says what the clients of this node would notice. It runs in the loop.
func (l *Loader) effects(next *settings.Settings) (lines []string) {
	stays := map[netip.Addr]bool{}
	for _, a := range next.Config.Static.Addresses {
		stays[a.Prefix.Addr()] = true
	}
	nextClaims := map[string]node.ClaimConfig{}
	for _, c := range next.Node.Claims {
		nextClaims[c.Name] = c
		for _, a := range next.Claims[c.Name].Addresses {
			stays[a.Prefix.Addr()] = true
		}
	}
	held := map[string]bool{}
	for c := range l.claims.Held() {
		held[c.Name] = true
	}
	running := l.claims.Settings()
	for _, old := range running.Node.Claims {
		if !held[old.Name] {
			continue
		}
		for _, a := range running.Claims[old.Name].Addresses {
			if !stays[a.Prefix.Addr()] {
				lines = append(lines, fmt.Sprintf("this node STOPS SERVING %v", a.Prefix.Addr()))
			}
		}
		switch c, remains := nextClaims[old.Name]; {
		case !remains:
			lines = append(lines, old.Name+" ends here: VIPs that go on in another resource group may be down for a moment")
		case !old.Same(c):
			lines = append(lines, "this node releases "+old.Name+" for the change: a backup takes over, or this node takes it again")
		}
	}
	return lines
}

// changes compares the files with the copy of the configuration in use.
func (l *Loader) changes(ctx context.Context) []string {
	defer own.SpareSoon()
	parse := func(from fs.FS) []*syntax.Node { return config.Statements(l.opt.File, l.options(from)) }
	written := make(chan struct{})
	l.bg.Lanes.Run(copyLane, func(context.Context) { close(written) }) // the last reload may still be writing the copy
	select {
	case <-written:
	case <-ctx.Done():
		return nil
	}
	dir := control.ConfigCopy(l.opt.RunDir)
	if _, err := os.Stat(dir); err != nil {
		return []string{"not known, because the copy of the running configuration is lost: " + err.Error()}
	}
	return confdiff.Changes(parse(os.DirFS(dir)), parse(os.DirFS("/")))
}

// comparePeers asks all other nodes where their running configurations differ from the next one of this node.
func (l *Loader) comparePeers(ctx context.Context, next *settings.Settings) []string {
	cluster := l.parts.Cluster
	if cluster.Calls == nil {
		return nil
	}
	outline := confdiff.OutlineOf(next)
	peers, _ := cluster.Members().Others(next.Node.Name)
	lines := make([][]string, len(peers))
	var calls sync.WaitGroup
	for i, peer := range peers {
		calls.Go(func() {
			theirs, err := cluster.Calls.Outline(ctx, peer)
			if err != nil {
				lines[i] = []string{"NOT COMPARED: " + err.Error()}
				return
			}
			lines[i] = outline.Differences(peer, theirs)
			if len(lines[i]) == 0 {
				lines[i] = []string{peer + " has the same instances, VIPs and guarded services; passwords, scripts and URLs are not compared"}
			}
		})
	}
	calls.Wait()
	return slices.Concat(lines...)
}
