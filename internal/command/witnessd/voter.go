package witnessd

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/daemon/member"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/permission"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
)

// reportEvery is how often a witness reports to the mesh and handles what is due.
const reportEvery = 200 * time.Millisecond

// witnessUnit is the systemd unit of a witness.
const witnessUnit = "solovip-witness"

// voter is the witness's part in the mesh of one cluster: it gives promises, votes on the list of members, and
// reports that it is alive. Except for its atomic fields, only the goroutine of run uses it.
type voter struct {
	keeper *permission.Keeper
	mesh   *mesh.Mesh
	roster *member.Roster
	store  *member.Store
	log    *slog.Logger
	report arbiter.Report
	disk   atomic.Pointer[string] // why the state cannot be stored, for the status; nil: it can
	starts atomic.Bool            // it does not vote yet
	agreed atomic.Bool            // the members have agreed on who belongs to the cluster

	results []func(now time.Time) // results of stores that the keeper has to be told
	goBy    *arbiter.Members      // a new list of members to switch to
	tried   chan error            // results of testing whether the store can be written

	changed func(arbiter.Members) // called with a new list of members, after the mesh has switched to it

	heard  reports // for the status
	alerts *member.Alerts
	site   *atomic.Pointer[[]health.Problem] // what is wrong with the witness itself

	edited atomic.Pointer[edited] // the reloaded configuration, until the voter uses it
}

// edited is what a reloaded configuration says about a cluster that is being served.
type edited struct {
	members arbiter.Members
	timing  witness.Timing
}

func newVoter(self arbiter.Member, list arbiter.Members, timing witness.Timing, m *mesh.Mesh, kept *member.Store, version string, log *slog.Logger) (*voter, error) {
	r := kept.Restored()
	v := &voter{mesh: m, store: kept, log: log, tried: make(chan error), roster: member.NewRoster(m, self, r.Enrolled.Members, list, log)}
	v.report = arbiter.Report{Node: self.Name, Incarnation: r.Incarnation, Mode: list.Mode, Witness: true, Format: format.Current, Version: version}
	v.agreed.Store(r.Enrolled.Members.Epoch > 0) // at once: until then a removed node could renew its keys
	var err error
	v.keeper, err = permission.New(permission.Settings{Name: self.Name, Witness: true, Mode: list.Mode, Members: list, Timing: timing}, permission.Restored{
		Enrolled: r.Enrolled, Tokens: r.Tokens, Incarnation: r.Incarnation, Before: r.Before, Lost: r.Lost, Bind: r.Bind, Runs: r.Runs,
	}, v.do)
	return v, err
}

// run takes part in the cluster until ctx ends.
func (v *voter) run(ctx context.Context, work *errgroup.Group, events <-chan mesh.Event) error {
	tick := time.NewTicker(reportEvery)
	defer tick.Stop()
	v.keeper.Start(boottime.Now())
	work.Go(func() error {
		member.WatchDisk(ctx, v.store.Try, func(err error) { background.Send(ctx, v.tried, err) })
		return nil
	})
	for {
		select {
		case err := <-v.tried:
			v.storeTried(err)
		case ev := <-events:
			v.take(ev)
		case <-tick.C:
			v.keeper.Remember()
			v.report.Seq++
			v.report.Alerted, v.report.Runs = v.alerts.Alerted(), v.keeper.Runs.List()
			v.starts.Store(v.keeper.Abstains(boottime.Now()))
			v.report.Problems = slices.Concat(v.abstention(), v.alerts.Problems(witnessUnit))
			if ill := v.site.Load(); ill != nil {
				v.report.Problems = health.Told(slices.Concat(*ill, v.report.Problems))
			}
			members, digest := v.keeper.Members()
			v.report.Epoch, v.report.Members, v.report.Founding = members.Epoch, digest, v.keeper.Founding()
			v.agreed.Store(members.Epoch > 0 || members.Mode == arbiter.ModeQuorum && !v.report.Founding)
			if err := v.mesh.Publish(v.report); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
		if e := v.edited.Swap(nil); e != nil {
			v.follow(*e)
		}
		v.keeper.Settle(boottime.Now())
		for len(v.results) > 0 {
			next := v.results[0]
			v.results = v.results[1:]
			next(boottime.Now())
		}
		if v.goBy != nil {
			v.roster.Use(ctx, work, *v.goBy)
			v.changed(*v.goBy)
			v.goBy = nil
		}
	}
}

// abstention returns the problem that this witness does not vote yet. Whoever restarts one host after the other has to wait for its end.
func (v *voter) abstention() []health.Problem {
	if !v.starts.Load() {
		return nil
	}
	return []health.Problem{{
		Kind: health.Witness, Level: health.Degraded, Member: v.roster.Self.Name,
		Text: "it has just started, and does not vote yet", Next: "solovip status --watch; stop no other member until this has ended",
	}}
}

// follow applies a reloaded configuration. Promises given before remain valid.
func (v *voter) follow(e edited) {
	v.keeper.Retime(boottime.Now(), e.timing)
	if why := v.keeper.Edited(e.members); why != "" {
		v.log.Warn("the edited cluster block is not followed", "why", why)
	}
}

// take handles an event of the mesh.
func (v *voter) take(ev mesh.Event) {
	switch ev := ev.(type) {
	case mesh.Asked:
		v.keeper.Vote(boottime.Now(), ev.Request)
	case mesh.ReportSeen:
		v.heard.note(boottime.Now(), ev.Report)
		v.keeper.Heard(boottime.Now(), ev.Report, ev.Path)
	case mesh.Answered:
		v.keeper.Answered(boottime.Now(), ev.Answer)
	case mesh.MemberChanged:
		v.log.Info("mesh member", "name", ev.Name, "alive", ev.Alive)
	case mesh.OtherRelease:
		v.heard.noteRelease(boottime.Now(), ev.Name, status.MismatchOf(ev.Newer))
	case mesh.OtherCluster: // matters to a node alone, at its first start
	}
}

// do carries out an action of the keeper. A store is on disk when do returns.
func (v *voter) do(a permission.Action) {
	switch a := a.(type) {
	case permission.Ask:
		v.mesh.Ask(a.Request)
	case permission.Reply:
		v.mesh.Answer(a.Answer)
	case permission.StoreToken:
		err := v.store.SetToken(a)
		v.results = append(v.results, func(now time.Time) { v.keeper.Stored(now, a, err) })
		if err != nil {
			v.storeTried(err)
		}
	case permission.StoreMembers:
		err := v.store.Change(func(s *member.Stored) { s.Enrolled = a.Enrolled })
		v.results = append(v.results, func(now time.Time) { v.keeper.MembersStored(now, a.Enrolled, err) })
	case permission.StoreRuns:
		err := v.store.Change(func(s *member.Stored) { s.Runs = a.Kept })
		v.results = append(v.results, func(now time.Time) { v.keeper.Runs.Stored(now, a.Kept, err) })
	case permission.UseMembers:
		v.goBy = &a.Members
	case permission.Tell:
		level := slog.LevelInfo
		if a.Warning {
			level = slog.LevelWarn
		}
		v.log.Log(context.Background(), level, a.Text, "claim", a.Claim, "why", a.Why) //nolint:sloglint // the text is the keeper's
	case permission.AskWitness, permission.StoreLeft, permission.StoreWitness: // only nodes use them
	}
}

// storeTried puts into the report whether promises can be stored, and logs each change of that.
func (v *voter) storeTried(err error) {
	before := v.report.Disk
	v.report.Disk = ""
	v.disk.Store(nil)
	if err != nil {
		why := err.Error()
		v.report.Disk = why
		v.disk.Store(&why)
	}
	switch {
	case err != nil && before == "":
		v.log.Error("the witness's state cannot be stored: it promises nothing until it can. Free the disk, or repair the state directory", "err", err)
	case err == nil && before != "":
		v.log.Info("the witness's state can be stored again")
	}
}
