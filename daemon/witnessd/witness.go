package witnessd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/metrics"
	"github.com/solovip/solovip/control/ports"
	"github.com/solovip/solovip/control/remote"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/async/latest"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
	"github.com/solovip/solovip/witness/server"
)

// This file has the witness's main loop. It loads the configuration, starts and stops the clusters at each reload, and runs what they
// share: etcd, the control socket, the metrics and the API.

// site is a running witness. It serves several clusters; a mistake in one of them does not affect the others.
type site struct {
	opt   member.Options
	log   *slog.Logger
	block *config.Witness // the settings of the embedded etcd; nil if there is none, and the witness only votes
	ports sharedPorts

	metrics *ports.Server
	api     *remote.Server
	expiry  member.Expiry

	disabled atomic.Pointer[diagnose.Disabled]
	diskFull atomic.Bool                      // etcd has stopped for lack of space
	ill      atomic.Pointer[[]health.Problem] // the witness's own problems, for its reports; nil until they are known

	first string // the cluster whose state is in the state directory itself

	mu       sync.Mutex // guards the fields below
	etcd     *server.Server
	clusters map[string]*cluster
	problems []string
}

// Run runs the witness of all clusters in the configuration until ctx ends. In each cluster it is a member
// of the mesh that votes and relays; with a witness block it also runs one etcd for all of them.
func Run(ctx context.Context, opt member.Options) error {
	s := &site{opt: opt, log: opt.Logger, clusters: map[string]*cluster{}, ports: sharedPorts{}}
	s.metrics = metrics.New(metrics.Source{Witness: s.snapshot, Events: s.events}, s.log)
	s.api = remote.New(control.WitnessDir(opt.RunDir), s.log)
	reader := latest.New(member.ReloadLimit, s.read)
	reader.Ask()
	var first *config.Site
	select {
	case r := <-reader.Results():
		if r.Err != nil {
			return r.Err
		}
		first = r.Value
	case <-ctx.Done():
		return nil
	}
	// The file node.json in the state directory says which cluster uses that directory itself (see stateDir). If a newer release has
	// written the file, the witness cannot read it, and must not start.
	if err := member.RefuseNewer(opt.StateDir); err != nil {
		return err
	}
	socket, err := control.Listen(control.WitnessDir(opt.RunDir))
	if err != nil {
		return err
	}
	defer s.stop()
	s.block = first.Witness
	if s.apply(first); len(s.clusters) == 0 {
		_ = socket.Close() // nobody has sent a request yet
		if len(s.problems) == 0 {
			return fmt.Errorf("%s: %w: there is no cluster block: `solovip init` creates a cluster with this host as its witness",
				opt.File, member.ErrConfig)
		}
		return fmt.Errorf("%s: %w: there is no cluster that this witness can serve: %s", opt.File, member.ErrConfig, strings.Join(s.problems, "; "))
	}
	work, workCtx := errgroup.WithContext(ctx)
	if s.block != nil {
		etcd, err := newServer(s.block, opt)
		if err != nil {
			return errors.Join(err, socket.Close())
		}
		s.mu.Lock()
		s.etcd = etcd
		s.mu.Unlock()
		s.admit()
		work.Go(func() error { return s.runEtcd(workCtx, etcd) })
		if s.expiry.File, s.expiry.CA, s.expiry.Then = s.block.CertFile, s.block.CAFile, member.WitnessRefused; s.expiry.File != "" {
			work.Go(func() error { s.expiry.Watch(workCtx, s.log); return nil })
		}
	} else {
		s.ready()
	}
	work.Go(func() error { s.metrics.Run(workCtx); return nil })
	work.Go(func() error { s.api.Run(workCtx); return nil })
	work.Go(func() error { s.examine(workCtx); return nil })
	answers := control.Server{Witness: s.snapshot, Explain: s.explain, Logger: s.log}
	work.Go(func() error { return answers.Serve(workCtx, socket) })
	work.Go(func() error {
		for {
			select {
			case <-opt.Reload:
				reader.Ask()
			case r := <-reader.Results():
				s.reload(r.Value, r.Err)
			case <-workCtx.Done():
				return nil
			}
		}
	})
	return work.Wait()
}

func (s *site) runEtcd(ctx context.Context, etcd *server.Server) error {
	err := etcd.Run(ctx, s.ready)
	if err != nil {
		s.awaitRoom(ctx, err)
	}
	return err
}

func (s *site) ready() {
	s.mu.Lock()
	clusters := len(s.clusters)
	s.mu.Unlock()
	s.log.Info("witness ready", "clusters", clusters, "etcd", s.block != nil)
	if _, err := sd.SdNotify(false, sd.SdNotifyReady); err != nil {
		s.log.Warn("systemd cannot be notified", "err", err)
	}
}

// read reads the configuration and logs its findings.
func (s *site) read(context.Context) (*config.Site, error) {
	found, report := config.LoadSite(s.opt.File, config.Options{ConfigID: s.opt.ConfigID, FS: member.NewFiles()})
	member.LogFindings(s.log, report)
	if !found.Sound {
		return nil, s.opt.BrokenBy(report)
	}
	return found, nil
}

// reload applies a new configuration. If the new one has errors that concern all clusters, the witness keeps the old one.
func (s *site) reload(next *config.Site, err error) {
	if err != nil {
		s.log.Error("reload refused: the witness continues with its old configuration", "err", err)
		s.mu.Lock()
		s.problems = []string{"the last reload was refused (" + err.Error() + ")"}
		s.mu.Unlock()
		return
	}
	s.apply(next)
	s.admit()
	s.log.Info("witness reloaded", "clusters", len(s.clusters), "problems", len(s.problems))
}

// sitePlan is what a configuration asks of a witness.
type sitePlan struct {
	wanted   map[string]*cluster // by cluster.key
	broken   map[string]bool     // files with an error
	problems []string
	refusals []error // why clusters cannot be served
}

// planSite works out which clusters can be served. An error in one cluster excludes only that one.
func planSite(next *config.Site) sitePlan {
	host, err := vip.LocalAddresses()
	p := planClusters(next, host, member.RecordsID)
	for _, f := range next.LeftOut {
		p.problems = append(p.problems, fmt.Sprintf("%v: %s: %s", f.Pos, f.Text, f.Remedy))
		p.broken[f.Pos.File], p.broken[f.Of.File] = true, true
	}
	if err != nil {
		p.problems = append(p.problems, err.Error())
	}
	for _, refusal := range p.refusals {
		p.problems = append(p.problems, refusal.Error())
	}
	return p
}

// planClusters is the part of planSite that `solovip config check` runs too.
func planClusters(next *config.Site, host []netip.Addr, recordsID idSource) sitePlan {
	p := sitePlan{wanted: map[string]*cluster{}, broken: map[string]bool{}}
	for _, c := range next.Clusters {
		one := *next.Config
		one.Cluster = c
		made, err := planCluster(&one, host, recordsID)
		if err == nil && p.wanted[made.key] != nil {
			err = refuse(c.Pos,
				"cluster %s is already defined at %v, with the same mesh key: "+
					"remove one of the two blocks, or give each its own key",
				c.Name, p.wanted[made.key].config.Cluster.Pos)
		}
		if err != nil {
			p.refusals = append(p.refusals, err)
			p.broken[c.Pos.File] = true
			continue
		}
		p.wanted[made.key] = made
	}
	return p
}

// apply starts new clusters, stops those that are gone, and updates the others. A cluster that cannot be served
// does not affect the others; if it was served before, it continues with its old configuration.
func (s *site) apply(next *config.Site) {
	p := planSite(next)
	if !sameWitness(s.block, next.Witness) {
		p.problems = append(p.problems, "the witness block has changed, and a reload cannot apply changes to that block: "+
			"run `systemctl restart solovip-witness`")
	}
	now := map[string]*cluster{}
	var ending []*cluster
	for key, c := range s.clusters { // no lock is needed, because only this goroutine changes the map
		switch wanted := p.wanted[key]; {
		case wanted == nil && p.broken[c.config.Cluster.Pos.File]:
			now[key] = c
			p.problems = append(p.problems, fmt.Sprintf("cluster %s is served with its old configuration because of the errors in %s", c.config.Cluster.Name, c.config.Cluster.Pos.File))
		case wanted != nil && c.goesOn(wanted):
			now[key] = c
			s.mu.Lock()
			c.follow(wanted)
			s.mu.Unlock()
		default:
			c.cancel()
			ending = append(ending, c)
		}
	}
	for _, c := range ending {
		<-c.ended
		s.log.Info("the witness has disconnected from the mesh of a cluster, and will reconnect if the cluster is still configured",
			"mesh", c.key)
	}
	for _, key := range slices.Sorted(maps.Keys(p.wanted)) {
		if now[key] != nil {
			continue
		}
		c := p.wanted[key]
		if err := s.start(c); err != nil {
			p.problems = append(p.problems, fmt.Sprintf("%v: cannot serve cluster %s: %v",
				c.config.Cluster.Pos, c.config.Cluster.Name, err))
			continue
		}
		now[key] = c
	}
	for _, why := range p.problems {
		s.log.Error("witness: a part of the configuration is not in effect", "why", why)
	}
	s.mu.Lock()
	s.clusters, s.problems = now, p.problems
	s.mu.Unlock()
	s.ports.keep(now)
	s.serveTCP(now, next.API)
}

// serveTCP serves the metrics at every address that one of the clusters configures. It serves the API at this host's address in the first
// cluster.
func (s *site) serveTCP(clusters map[string]*cluster, api *config.API) {
	var at []netip.AddrPort
	var self netip.Addr
	for _, key := range slices.Sorted(maps.Keys(clusters)) {
		c := clusters[key]
		if !self.IsValid() {
			self = c.self.Addr
		}
		for _, a := range member.MetricsAt(c.config.Cluster, c.self) {
			if !slices.Contains(at, a) {
				at = append(at, a)
			}
		}
	}
	s.metrics.Keep(at)
	s.api.Use(api, self)
}

// sameWitness reports whether two witness blocks need the same etcd.
func sameWitness(a, b *config.Witness) bool {
	if a == nil || b == nil {
		return a == b
	}
	one, other := *a, *b
	one.Pos, one.Timing = other.Pos, other.Timing
	return reflect.DeepEqual(one, other)
}

// stop stops all clusters.
func (s *site) stop() {
	for _, c := range s.clusters {
		c.cancel()
	}
	for _, c := range s.clusters {
		<-c.ended
	}
	s.ports.keep(nil)
}

// admit tells etcd which nodes get access.
func (s *site) admit() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.etcd == nil {
		return
	}
	var corners []server.Corner
	for _, key := range slices.Sorted(maps.Keys(s.clusters)) {
		corners = append(corners, s.clusters[key].corner())
	}
	s.etcd.Admit(corners)
}

// newServer creates the embedded etcd.
func newServer(w *config.Witness, opt member.Options) (*server.Server, error) {
	host, err := vip.LocalAddresses()
	if err != nil {
		return nil, err
	}
	return newServerAt(w, host, opt)
}

// newServerAt is newServer for a host with these addresses.
func newServerAt(w *config.Witness, host []netip.Addr, opt member.Options) (*server.Server, error) {
	listen, err := server.Listeners(w.Endpoints, host)
	if err != nil {
		return nil, refuse(w.Pos, "%w", err)
	}
	made, err := server.New(server.Config{
		DataDir: filepath.Join(opt.StateDir, "etcd"), ListenClient: listen,
		CertFile: w.CertFile, KeyFile: w.CertKeyFile, CAFile: w.CAFile, Logger: opt.Logger,
	})
	if err != nil {
		return nil, refuse(w.Pos, "%w", err)
	}
	return made, nil
}

// examine checks the witness's own health every second, until ctx ends. The problems go into its reports, so that the status of every
// member can show them.
func (s *site) examine(ctx context.Context) {
	boot := hostcheck.NewBoot(os.DirFS("/"))
	background.Every(ctx, time.Second, func() {
		disabled := boot.Disabled()
		s.disabled.Store(&disabled)
		s.ill.Store(new(slices.Concat(s.diskProblems(""), s.itself().Own(), disabled.Problems(""))))
	})
}

// itself returns the status of the witness without its clusters.
func (s *site) itself() control.WitnessSnapshot {
	s.mu.Lock()
	snap := control.WitnessSnapshot{At: time.Now(), Version: s.opt.Version, Problems: slices.Clone(s.problems), Clusters: []control.WitnessCluster{}}
	s.mu.Unlock()
	for _, served := range []struct {
		what string
		at   []status.Port
	}{{"metrics are", s.metrics.Status()}, {"the API is", s.api.Status()}} {
		for _, p := range served.at {
			if p.Error != "" {
				snap.Problems = append(snap.Problems, fmt.Sprintf("%s not served at %s: %s", served.what, p.Address, p.Error))
			}
		}
	}
	if s.block != nil {
		snap.Etcd = s.block.Endpoints
	}
	if c := s.expiry.Certificate.Load(); c != nil {
		snap.Certificates = append(snap.Certificates, *c)
	}
	return snap
}

// snapshot returns the status of the witness.
func (s *site) snapshot() control.WitnessSnapshot {
	snap := s.itself()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(s.clusters)) {
		c := s.clusters[key].snapshot()
		if disabled := s.disabled.Load(); disabled != nil && *disabled != (diagnose.Disabled{}) {
			c.Judge(disabled.Problems(s.clusters[key].me), c.Why)
		}
		if full := s.diskProblems(s.clusters[key].me); full != nil {
			c.Judge(full, c.Why)
		}
		snap.Clusters = append(snap.Clusters, c)
	}
	return snap
}
