package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/latest"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/permission"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
)

// reloadLimit is how long reading and checking the configuration may take. The largest allowed configuration takes
// some seconds.
const reloadLimit = 30 * time.Second

// configuration is one that was read beside the loop.
type configuration struct {
	config *config.Config
	files  *files
	next   *settings.Settings // the settings made from it; nil at the start
	// unusable has the health programs that cannot be run, with the reason; nil at the start.
	unusable map[string]error
}

// reloads is the state of this run's reloads and take-overs. Only the loop uses it.
type reloads struct {
	reader  *latest.Reader[configuration]
	asked   uint64    // number of the last reload that was requested
	done    uint64    // number of the last reload that is finished
	at      time.Time // when the last reload was requested or, if it is finished, when it finished
	why     string    // why the last reload was refused; empty: it was not
	next    string    // what to do about that
	waiting bool      // claims of the new settings wait until others have ended: see reconfigure
	leaving bool      // a take-over was requested: leave everything in place if the configuration is valid
	stayed  int       // how many take-overs were refused
	stays   string    // why the last take-over was refused
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// readConfig reads the configuration and logs its findings.
func (d *daemon) readConfig(from fs.FS) (*config.Config, error) {
	by := config.Options{ConfigID: d.opt.ConfigID, FS: from}
	if links := d.linked.Load(); links != nil {
		by.Running = *links
	}
	return loadConfig(d.opt, by)
}

// awaitConfig reads the configuration, for as long as it takes or until ctx ends.
func (d *daemon) awaitConfig(ctx context.Context) (*config.Config, error) {
	reader := latest.New(0, func(context.Context) (*config.Config, error) { return d.readConfig(newFiles()) })
	reader.Ask()
	select {
	case r := <-reader.Results():
		return r.Value, r.Err
	case <-ctx.Done():
		return nil, errStopped
	}
}

// errStopped is returned when the daemon is stopped before it has a configuration.
var errStopped = errors.New("stopped before there was a configuration")

// firstConfig returns the configuration to start with. While one of its files does not answer, firstConfig cleans
// up what the previous run left in place as soon as that can no longer be adopted. If the previous run died, its
// configuration is used instead: then its claims are released and this node is a standby again.
func (d *daemon) firstConfig(ctx context.Context) (configuration, error) {
	from := newFiles()
	disk := latest.New(0, func(context.Context) (configuration, error) {
		cfg, err := d.readConfig(from)
		return configuration{config: cfg, files: from}, err
	})
	former := latest.New(0, func(context.Context) (configuration, error) {
		cfg, err := d.readConfig(os.DirFS(configCopy(d.opt.RunDir)))
		return configuration{config: cfg}, err
	})
	look := time.NewTicker(beatEvery)
	defer look.Stop()
	disk.Ask()
	for told, asked := false, false; ; {
		select {
		case r := <-disk.Results():
			if r.Err == nil && r.Value.config.Flaw != "" {
				d.log.Error(Partly, "err", r.Value.config.Flaw, "remedy", "solovip config check "+d.opt.File)
			}
			return r.Value, r.Err
		case r := <-former.Results():
			if r.Err == nil {
				d.log.Warn("starting with the configuration of the previous run; `systemctl reload solovip` reads the file again")
				d.reloads.why = "a file of the configuration does not answer; this node uses the configuration of its previous run"
				d.reloads.at = boottime.Now()
				return r.Value, nil
			}
		case <-look.C:
			if err := d.cleanUpBut(d.workCtx, d.inPlace()); err != nil {
				return configuration{}, err
			}
			if told = told || from.hangs(); told {
				d.opt.Beat() // the file hangs, not this process
			}
			if told && !asked {
				asked = true
				d.log.Error("a file of the configuration does not answer: this node waits for it", "file", d.opt.File)
				d.opt.Notify("STATUS=waiting for a file of the configuration that does not answer")
				if _, err := os.Stat(configCopy(d.opt.RunDir)); err == nil {
					former.Ask()
				}
			}
		case <-d.opt.Reload:
			disk.Ask()
		case <-ctx.Done():
			return configuration{}, errStopped
		}
	}
}

// copyLane is the lane in which the copy of the configuration is written and removed.
const copyLane = "configuration"

// keepCopy stores a copy of the configuration that this daemon uses, beside the loop.
func (d *daemon) keepCopy(r configuration) {
	if r.files == nil {
		return // it was read from that copy
	}
	d.lanes.Run(copyLane, func(context.Context) {
		if err := r.files.keepCopy(d.opt.RunDir); err != nil {
			d.log.Warn("the copy of the configuration cannot be written: if this process dies, its successor has to wait until the configuration can be read", "err", err)
		}
		if r.config.Process.SaveDir == "" {
			return
		}
		if err := r.files.write(filepath.Join(r.config.Process.SaveDir, time.Now().Format("2006-01-02T15.04.05.000"))); err != nil {
			d.log.Warn("the configuration cannot be saved in config_save_dir", "err", err)
		}
	})
}

// planReload reads the configuration again and makes the settings from it. It runs beside the loop, so it uses
// nothing that the loop changes.
func (d *daemon) planReload(ctx context.Context) (configuration, error) {
	r := configuration{files: newFiles()}
	var err error
	if r.config, err = d.readConfig(r.files); err != nil {
		return r, err
	}
	if err := r.config.Whole(); err != nil {
		return r, err
	}
	if c := r.config.Cluster; c != nil && d.mesh != nil {
		if id, err := recordsID(c); err != nil || id != d.clusterID {
			return r, cmp.Or(err, errKey)
		}
	}
	host, err := vip.LocalAddresses()
	if err != nil {
		return r, err
	}
	nameUnits(d.workCtx, r.config, d.log)
	if r.next, err = settings.New(r.config, host); err != nil {
		return r, err
	}
	d.setSources(r.next)
	r.unusable = unusableHealth(ctx, r.config)
	return r, r.next.Err() // the same checks as at a start
}

// askReload requests that the configuration is read again, beside the loop.
func (d *daemon) askReload() {
	d.opt.Notify(sd.SdNotifyReloading)
	d.reloads.asked, d.reloads.at = d.reloads.reader.Ask(), boottime.Now()
}

// loaded continues with a configuration that was read: it applies the configuration, or leaves everything in place for a
// successor. It changes nothing if the configuration has errors or needs a restart. left reports that this run is over.
func (d *daemon) loaded(r latest.Result[configuration]) (stopped, left bool) {
	err, next := r.Err, checkFile
	if errors.Is(err, errKey) {
		next = restart
	}
	if err == nil && !d.settings.SameCluster(r.Value.next) {
		err, next = errCluster, restart
		if from, to := d.settings.Node.Mode, r.Value.next.Node.Mode; from != to && d.settings.Config.Permits() {
			err = fmt.Errorf("the file results in mode %v, and this node runs in mode %v: %s; nothing was changed, and after a restart this node would take nothing, if the members have agreed on %[2]v", to, from, permission.ModeBack(from, to))
			next = status.Rejoin + "reload solovip"
		}
	}
	if err == nil {
		err = d.takesOwnAddress(r.Value.next)
	}
	if d.reloads.leaving {
		d.reloads.leaving = false
		var failed error
		if err != nil {
			failed = fmt.Errorf("a successor could not run: %w", err)
		} else if failed = d.leaveInPlace(r.Value.next); failed == nil {
			return false, true
		}
		d.stay(failed)
	}
	if r.Asked < d.reloads.asked || d.reloads.done >= d.reloads.asked {
		return false, false // read only for a take-over, or about to be read once more
	}
	if err == nil {
		err = r.Value.newUnusableHealth(d.settings.Config)
	}
	if err == nil {
		if claim := d.pausedAndChanged(r.Value.next); claim != "" {
			next = "solovip guard resume " + claim + "; systemctl reload solovip"
			err = fmt.Errorf("the guarded services of %s are paused by an operator, and the new configuration would end that: run `solovip guard resume %[1]s` first; nothing was changed", claim)
		}
	}
	defer d.opt.Notify(sd.SdNotifyReady)
	d.reloads.done, d.reloads.at, d.reloads.why = r.Asked, boottime.Now(), ""
	if err != nil {
		d.reloads.why, d.reloads.next = err.Error(), next
		d.log.Error("reload refused; the running configuration stays", "err", err)
		d.note(status.Event{At: d.reloads.at, What: status.NoReload, Member: d.settings.Node.Name, GapMS: -1, Why: d.reloads.why})
		d.opt.Notify("STATUS=reload refused, the configuration before it stays: " + strings.ReplaceAll(d.reloads.why, "\n", "; "))
		return false, false
	}
	d.log.Info("configuration reloaded", "file", d.opt.File)
	d.opt.Notify("STATUS=")
	d.keepCopy(r.Value)
	stopped = d.adopt(r.Value.next)
	d.tellStates()
	return stopped, false
}

// pausedAndChanged returns a claim whose guarded services are paused, and that the next settings would release; empty: there is none.
func (d *daemon) pausedAndChanged(next *settings.Settings) string {
	var changed []string
	for _, old := range d.settings.Node.Claims {
		goesOn := func(c node.ClaimConfig) bool { return c.Name == old.Name && old.Same(c) }
		if len(old.Guards) > 0 && !slices.ContainsFunc(next.Node.Claims, goesOn) {
			changed = append(changed, old.Name)
		}
	}
	if len(changed) == 0 {
		return ""
	}
	for _, c := range d.node.Snapshot(boottime.Now()).Claims {
		if c.PausedMS > 0 && slices.Contains(changed, c.Name) {
			return c.Name
		}
	}
	return ""
}

// stay refuses a take-over.
func (d *daemon) stay(why error) {
	d.log.Error("take-over refused: this process continues", "err", why)
	d.reloads.stayed++
	d.reloads.stays = why.Error()
}

// snapshotNow returns the status of the node, together with what only the loop knows.
func (d *daemon) snapshotNow() status.Snapshot {
	now := boottime.Now()
	s := d.node.Snapshot(now)
	s.Version = d.opt.Version
	host := d.hostFacts()
	host.Unroutable = unroutable(d.settings, s.Peers)
	s.Judgement, s.Missing, s.FIFOs = host.Judge(s.Node, s.Judgement), host.Missing, host.FIFOs
	if file := status.MembersOf(d.settings.Node.Members); s.Members != nil && !slices.Equal(file, s.Members.List) {
		s.Members.File = file
	}
	if !d.reloads.at.IsZero() {
		s.Reload = &status.Reload{
			Asked: d.reloads.asked, Done: d.reloads.done, AgeMS: now.Sub(d.reloads.at).Milliseconds(), Error: d.reloads.why,
		}
	}
	if d.reloads.stayed > 0 {
		s.TakeOver = &status.TakeOver{Refused: d.reloads.stayed, Error: d.reloads.stays}
	}
	for i := range s.Claims {
		s.Claims[i].Moves = d.moves[s.Claims[i].Name]
	}
	s.Mended = d.mended.snapshot()
	if d.gate != nil && d.gate.Mended() > 0 {
		s.Mended = append(s.Mended, status.Mended{What: "gate", Count: d.gate.Mended()})
	}
	s.BFD = d.sessions()
	if s.Witness != nil {
		s.Witness.Requests = d.requests.snapshot()
	}
	if c := d.expiry.certificate.Load(); c != nil {
		s.Certificates = append(s.Certificates, *c)
	}
	s.Scripts, s.Metrics, s.API = d.scripts(), d.metrics.Status(), d.api.Status()
	return s
}

// sessions returns the states of the BFD sessions.
func (d *daemon) sessions() (all []status.BFD) {
	for _, b := range d.bfd.Sessions() {
		all = append(all, status.BFD{
			Name: b.Name, Neighbor: b.Neighbor.String(), Up: b.State.Up, New: b.State.New, SinceMS: time.Since(b.Since).Milliseconds(), Why: b.State.Why,
		})
	}
	return all
}

// What to type after a reload was refused.
const (
	checkFile = "solovip config check; correct the configuration, then: systemctl reload solovip"
	restart   = "systemctl restart solovip"
)

// errCluster refuses a reload that changes what only a restart can change.
var errCluster = errors.New("the cluster, witness or fencing block, or net_namespace, has changed: restart solovip for that; nothing was changed")

// errKey refuses a reload after the file with the mesh key was replaced.
var errKey = errors.New("the mesh key is another one than at the start: restart solovip for that, or put the former one back; nothing was changed")

// retired is the old settings of a claim that a reload removes or changes. They are used until the claim is released.
type retired struct {
	config    node.ClaimConfig
	claim     settings.Claim
	instances map[string]settings.Instance
}

// retire keeps the old settings of the running claims that the next ones remove or change.
func (d *daemon) retire(next *settings.Settings) {
	for _, old := range d.settings.Node.Claims {
		if _, waiting := d.retired[old.Name]; waiting || d.guards[old.Name] == nil {
			continue // it runs with settings that are older still, or has not begun
		}
		r := retired{config: old, claim: d.settings.Claims[old.Name], instances: map[string]settings.Instance{}}
		for _, name := range r.claim.Instances {
			r.instances[name] = d.settings.Instances[name]
		}
		d.retired[old.Name] = r
	}
	d.resume(next)
}

// resume gives the new settings to the retired claims that can go on with them. It reports whether there were any. A sync group
// that gains an instance of another claim goes on with its old settings until that claim has ended.
func (d *daemon) resume(next *settings.Settings) bool {
	ready := map[string]node.ClaimConfig{}
	for _, c := range next.Node.Claims {
		if r, is := d.retired[c.Name]; is && r.config.Same(c) && !d.lends(c.Name) {
			ready[c.Name] = c
		}
	}
	for before := -1; before != len(ready); { // a group that waits keeps others waiting
		before = len(ready)
		users := d.users(ready)
		maps.DeleteFunc(ready, func(_ string, c node.ClaimConfig) bool { return users.block(c) })
	}
	for name := range ready {
		for in, set := range d.retired[name].instances {
			if !slices.Contains(next.Claims[name].Instances, in) && d.owners[in] == name {
				d.dismissed[in] = set
			}
		}
		delete(d.retired, name)
	}
	return len(ready) > 0
}

// users are claims by the instances and guarded services that they use.
type users map[string]string

// users returns the retired claims, except for some.
func (d *daemon) users(but map[string]node.ClaimConfig) users {
	all := users{}
	for name, r := range d.retired {
		if _, left := but[name]; !left {
			for _, thing := range uses(d.keeps(r.config)) {
				all[thing] = name
			}
		}
	}
	return all
}

// block reports whether the claim needs something that another one uses.
func (u users) block(c node.ClaimConfig) bool {
	return slices.ContainsFunc(uses(c), func(thing string) bool { return u[thing] != "" && u[thing] != c.Name })
}

// reconfigure returns the event that gives the node the claims of the settings, but not those that have an instance or a
// guarded service of a retired claim: they follow when that one has ended. Otherwise both would use the same socket, and
// one would stop what the other one starts.
func (d *daemon) reconfigure() node.Reconfigure {
	users := d.users(nil)
	d.reloads.waiting = false
	var claims []node.ClaimConfig
	for _, c := range d.settings.Node.Claims {
		if !users.block(c) && (!d.lends(c.Name) || !d.retired[c.Name].config.Same(c)) {
			claims = append(claims, c)
			continue
		}
		d.reloads.waiting = true
		if r, runs := d.retired[c.Name]; runs && r.config.Same(c) {
			claims = append(claims, r.config)
		}
	}
	return node.Reconfigure{Claims: claims, Members: d.settings.Node.Members, Timing: d.settings.Node.Timing, Moves: d.awaitedMoves()}
}

// reconfigureAgain returns the events that begin the claims which have waited and need not any more. The node has forgotten the values
// of trackers that only they use, and trackers report nothing but changes.
func (d *daemon) reconfigureAgain() []node.Event {
	var all []node.Event
	for tracker, value := range d.values {
		all = append(all, node.Tracked{Tracker: tracker, Value: value})
	}
	return append(all, node.Reconfigure{})
}

// complete fills in a Reconfigure at the moment at which the node gets it. A group must not get its new settings earlier: until then
// the node does not know its new addresses, and would not leave out those that another node has.
func (d *daemon) complete(ev node.Event) node.Event {
	if _, is := ev.(node.Reconfigure); !is {
		return ev
	}
	if d.resume(d.settings) {
		d.followClaims()
	}
	return d.reconfigure()
}

// uses names the instances and guarded services of a claim.
func uses(c node.ClaimConfig) []string {
	var all []string
	for _, in := range c.Instances {
		all = append(all, "instance "+in.VRRP.Name)
	}
	for _, name := range slices.Concat(c.Services, c.Guards) {
		all = append(all, "service "+name)
	}
	return all
}

// adopt applies new settings. Claims that changed are released with their old settings.
func (d *daemon) adopt(next *settings.Settings) (stopped bool) {
	if d.leftOut != nil { // a reload leaves nothing out
		d.leftOut()
		d.leftOut = nil
	}
	d.planMoves(next)
	d.retire(next)
	if d.roster != nil {
		next.Node.Members = asked(next.Config.Cluster, next.Node.Mode, d.roster.agreed(), d.settings.Node.Members, next.Node.Name)
	}
	d.settings = next
	d.keepBlock()
	d.meshKey.use(next.Config.Cluster)
	d.updateStanding()
	if err := d.hush(); err != nil {
		d.log.Error("the gate cannot be updated: an address that somebody adds by hand could answer for a moment", "err", err)
	}
	d.measureGate()
	d.followClaims()
	d.unmute()
	d.startTrackers(next.Trackers)
	d.logStrangers()
	d.tellAddresses()
	d.useFIFOs()
	d.alerts.use(next.Config)
	d.metrics.Keep(metricsAt(next.Config.Cluster, next.Self))
	d.api.Use(next.Config.API, next.Self.Addr)
	return d.step(node.Reconfigure{})
}

// unmute looks again whether instances can send whose virtual interfaces did not exist when the configuration was read. One that
// joins a group would put it in FAULT otherwise.
func (d *daemon) unmute() {
	for _, in := range d.settings.Instances {
		if len(in.Links) > 0 && in.Speaks.Why != "" {
			d.setSources(d.settings)
			return
		}
	}
}

// followClaims applies what the claims need on this host beside their addresses.
func (d *daemon) followClaims() {
	d.observers.stale = true
	d.keepLinks()
	d.openRouted(sortedKeys(d.added))
	d.updateExtras()
	d.tuneGuards()
}

// claim returns the settings that the claim uses now.
func (d *daemon) claim(name string) settings.Claim {
	if r, ok := d.retired[name]; ok {
		return r.claim
	}
	return d.settings.Claims[name]
}

// instance returns the settings that the instance uses now.
func (d *daemon) instance(name string) settings.Instance {
	if in, ok := d.dismissed[name]; ok {
		return in
	}
	if in, ok := d.retired[d.owners[name]].instances[name]; ok {
		return in
	}
	return d.settings.Instances[name]
}

// begin opens what a claim needs, or an instance that is added to a group.
func (d *daemon) begin(a node.Begin) {
	name, set := a.Claim, d.claim(a.Claim)
	instances := set.Instances
	if a.Instance != "" {
		instances = []string{a.Instance}
	}
	for _, in := range instances {
		if d.owners[in] == "" { // else it is on its way from another claim
			d.owners[in] = name
			d.openAdverts(in)
		}
	}
	if a.Instance != "" {
		return
	}
	d.guards[name] = d.openGuards(name, set)
	d.watchStrays(name, d.guards[name])
	d.observers.stale = true
}

// end closes what a claim needed, or an instance that is taken out of a group.
func (d *daemon) end(a node.End) {
	name, instances := a.Claim, d.claim(a.Claim).Instances
	if a.Instance != "" {
		instances = []string{a.Instance}
	}
	for _, in := range instances {
		if d.owners[in] != name {
			continue // it has moved to another claim, or has never arrived here
		}
		if s := d.adverts[in]; s != nil {
			s.Close()
			delete(d.adverts, in)
		}
		if _, stays := d.settings.Instances[in]; !stays {
			d.deleted(in, d.instance(in).Scripts.Notify())
		}
		delete(d.dismissed, in)
		delete(d.moving, in)
		delete(d.owners, in)
	}
	d.observers.stale = true
	if a.Instance == "" {
		go d.guards[name].close() // it may have to wait for a command
		delete(d.guards, name)
		delete(d.retired, name)
	}
	d.keepLinks()
}
