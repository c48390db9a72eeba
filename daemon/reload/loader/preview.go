package loader

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/reload/confdiff"
	"github.com/solovip/solovip/daemon/reload/tryout"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/latest"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/node"
)

// Previewer predicts what a reload would do. It uses the same code as the reload to decide, but changes nothing.
type Previewer struct {
	Loader *Loader
	Node   *node.Node
	InLoop func(func()) // has the loop call a function, and waits for it
	Name   string       // of this node
	// AskWorkers makes all workers of this node reload, as SIGHUP does. It is called in the loop.
	AskWorkers func() error
	DeadPools  func(context.Context, *config.Config) []string // see tryout.Pools
	// HostWarnings returns what `solovip config check` finds on this host, beyond the findings of reading the files.
	HostWarnings func(*settings.Settings) []config.Finding

	running  atomic.Int32
	checking atomic.Int32 // the calls of HostWarnings that have not returned
}

// maxPreviews is how many previews may be under way, including those that hang on a file. Further ones are refused.
const maxPreviews = 4

// sighting is the result of reading and testing the files once.
type sighting struct {
	next    Configuration
	refusal error // why the node would refuse the files; if set, the fields below are empty

	unchanged bool // a reload would do nothing
	changes   []string
	change    tryout.Change
	outcome   tryout.Outcome
	// aboutUnits has the warnings about guarded units. They quote nothing but the names of guards and units, so other nodes may see them.
	aboutUnits []config.Finding
}

// Preview reads the files, and returns what reloading them would change. The loop must not call it.
func (p *Previewer) Preview(ctx context.Context) (control.ReloadPreview, error) {
	l := p.Loader
	seen, err := p.look(ctx)
	switch {
	case err != nil:
		return control.ReloadPreview{}, err
	case seen.refusal != nil:
		why := seen.refusal.Error() + seen.next.firstRemedy()
		return control.ReloadPreview{File: l.opt.File, Error: why, Next: remedyOf(seen.refusal)}, ctx.Err()
	}
	return control.ReloadPreview{
		File: l.opt.File, Warnings: seen.next.warnings(), Changes: seen.changes,
		Effects: seen.outcome.Effects, Losses: seen.outcome.Losses, Peers: l.comparePeers(ctx, seen.next.Next),
	}, ctx.Err()
}

// look reads and tests the files, with a timeout.
func (p *Previewer) look(ctx context.Context) (sighting, error) {
	return background.Within(member.ReloadLimit, func() (sighting, error) {
		defer p.running.Add(-1)
		if p.running.Add(1) > maxPreviews {
			return sighting{}, errors.New("earlier attempts to read the configuration are still hanging")
		}
		seen := p.read(ctx)
		return seen, ctx.Err()
	})
}

func (p *Previewer) read(ctx context.Context) sighting {
	l := p.Loader
	l.bg.Post(node.Busy{})
	next, err := l.plan(ctx, slog.New(slog.DiscardHandler))
	seen := sighting{next: next, refusal: errors.New("the node is stopping")}
	p.InLoop(func() {
		seen.refusal = l.Verify(latest.Result[Configuration]{Value: next, Err: err})
		if seen.refusal == nil {
			seen.refusal = l.hindrance(next, p.Node)
			seen.unchanged = l.runs(next)
			seen.change = p.changeTo(next.Next)
		}
	})
	if seen.refusal == nil {
		warnings := make(chan []config.Finding, 1)
		go func() { warnings <- p.hostWarnings(next.Next) }()
		seen.changes, seen.change.Pools = p.changesOfFiles(ctx)
		seen.outcome = seen.change.Try(ctx)
		ofHost := <-warnings
		seen.next.findings = slices.Concat(ofHost, next.findings)
		seen.aboutUnits = aboutUnits(ofHost, next.Config)
	}
	return seen
}

// hostAnswers is how long a preview waits for HostWarnings.
const hostAnswers = 8 * time.Second

// hostWarnings never fails and never waits for long, because a warning must not keep a reload from happening.
func (p *Previewer) hostWarnings(next *settings.Settings) []config.Finding {
	found, err := background.Within(hostAnswers, func() ([]config.Finding, error) {
		defer p.checking.Add(-1)
		if p.checking.Add(1) > maxPreviews {
			return nil, background.ErrNoAnswer
		}
		return p.HostWarnings(next), nil
	})
	if err != nil {
		found = []config.Finding{{Severity: config.Warning, Text: "the checks of this host have timed out", Remedy: "solovip config check"}}
	}
	for i := range found {
		if found[i].Pos.IsZero() {
			found[i].Pos = config.Pos{File: p.Loader.opt.File, Line: 1, Col: 1}
		}
	}
	return found
}

// aboutUnits returns the findings about guards with a systemd unit, but only as many as easily fit into a message of the mesh.
func aboutUnits(found []config.Finding, cfg *config.Config) (all []config.Finding) {
	const most = 20
	for _, f := range found {
		if len(all) < most && slices.ContainsFunc(cfg.Guards, func(g config.Guard) bool { return g.Pos == f.Pos && g.Systemd != "" }) {
			all = append(all, f)
		}
	}
	return all
}

// changeTo describes a reload from the node's current state to the next settings. Only the loop may call it.
func (p *Previewer) changeTo(next *settings.Settings) tryout.Change {
	now := boottime.Now()
	return tryout.Change{
		Running: detached(p.Loader.claims.Settings()), Next: next,
		Claims: node.Standing(p.Node, now), HeldByPeers: heldByPeers(p.Node.Snapshot(now).Peers),
	}
}

// changesOfFiles returns the statements that have changed, and the virtual servers that they affect.
func (p *Previewer) changesOfFiles(ctx context.Context) (lines []string, pools tryout.Pools) {
	l := p.Loader
	pools = tryout.Pools{Running: l.wholeFrom(control.ConfigCopy(l.opt.RunDir)), Next: l.wholeFrom("/"), Dead: p.DeadPools}
	lines, pools.Changed = l.changes(ctx)
	return lines, pools
}

// detached returns a copy of the settings that other goroutines can read. The original is not safe for that, because the loop writes the
// source addresses of adverts into it.
func detached(s *settings.Settings) *settings.Settings {
	copied := *s
	copied.Node.Claims = slices.Clone(s.Node.Claims)
	for i, c := range copied.Node.Claims {
		copied.Node.Claims[i].Instances = slices.Clone(c.Instances)
	}
	return &copied
}

// wholeFrom returns a function that loads the configuration below the directory root, with all its real servers.
func (l *Loader) wholeFrom(root string) func() *config.Config {
	return func() *config.Config {
		cfg, _ := l.load(os.DirFS(root)) // its findings have already been reported
		return cfg
	}
}

// runs reports whether the node is already running this configuration, so that a reload would do nothing. Even with unchanged files, a
// reload has an effect if it clears an earlier refusal, or finds a script that was missing.
func (l *Loader) runs(next Configuration) bool {
	running := l.claims.Settings().Config
	repaired := running.Flaw != "" || len(running.IdleChecks) != len(next.Config.IdleChecks) ||
		len(running.IgnoredNotify) > len(next.Config.IgnoredNotify)
	return maps.Equal(l.inUse, next.digests) && l.Why == "" && !repaired
}

// changes compares the files with the stored copy of the running configuration.
func (l *Loader) changes(ctx context.Context) (lines []string, pools map[string]bool) {
	defer own.SpareSoon()
	parse := func(from fs.FS) []*syntax.Node { return config.Statements(l.opt.File, l.options(from)) }
	written := make(chan struct{})
	l.bg.Lanes.Run(copyLane, func(context.Context) { close(written) }) // the last reload may still be writing the copy
	select {
	case <-written:
	case <-ctx.Done():
		return nil, nil
	}
	dir := control.ConfigCopy(l.opt.RunDir)
	if _, err := os.Stat(dir); err != nil {
		const missing = "the changes cannot be listed, because solovip's copy of the running configuration is missing: "
		return []string{missing + err.Error()}, nil
	}
	before := parse(os.DirFS(dir))
	after := parse(os.DirFS("/"))
	return confdiff.Changes(before, after), confdiff.ChangedPools(before, after)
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
				lines[i] = []string{peer + " has the same instances, VIPs and guarded services; passwords and URLs are not compared"}
			}
		})
	}
	calls.Wait()
	return slices.Concat(lines...)
}
