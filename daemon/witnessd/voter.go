package witnessd

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/background"
	voting "github.com/solovip/solovip/daemon/executor/voter"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/peers/peercall"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
)

// reportEvery is how often a witness sends its report to the mesh, and handles whatever has become due.
const reportEvery = 200 * time.Millisecond

// witnessUnit is the systemd unit of a witness.
const witnessUnit = "solovip-witness"

// voter is the witness's role in the mesh of one cluster. The witness votes on which node may hold each claim, votes on the list of
// members, and reports that it is alive. The field keeper makes the decisions, and voter connects it to the mesh and the disk. The atomic
// fields, heard, vips, calls and alerts are shared with other goroutines, such as those for the status. keeper may be used only by the
// goroutine of run.
type voter struct {
	keeper *voting.Voter
	mesh   *mesh.Mesh
	roster *member.Roster
	store  *member.Store
	log    *slog.Logger
	build  string                 // the version of the program
	disk   atomic.Pointer[string] // why the state cannot be stored, or nil if it can; for the status
	starts atomic.Bool            // the witness has just started, and does not vote yet
	agreed atomic.Bool            // the members have agreed on who belongs to the cluster

	tried chan error // results of testing whether the store can be written

	changed func(arbiter.Members) // called with a new list of members, after the mesh has switched to it

	heard  reports // for the status
	vips   vips
	calls  *peercall.Client
	alerts *member.Alerts
	site   *atomic.Pointer[[]health.Problem] // the problems of the witness as a whole, which all its clusters share

	edited atomic.Pointer[edited] // a reloaded configuration that run has not applied yet
}

// edited is what a reloaded configuration says about a cluster that is being served.
type edited struct {
	members arbiter.Members
	timing  witness.Timing
}

func newVoter(self arbiter.Member, list arbiter.Members, timing witness.Timing, m *mesh.Mesh, kept *member.Store, version string, log *slog.Logger) (*voter, error) {
	r := kept.Restored()
	v := &voter{mesh: m, store: kept, log: log, build: version, tried: make(chan error), roster: member.NewRoster(m, self, r.Enrolled.Members, list, log)}
	// The enrolment service refuses a removed node only if the witness's status shows the agreed members. So agreed is set from the stored
	// list now, and not just at the first report. Otherwise a removed node could renew its keys in between.
	v.agreed.Store(r.Enrolled.Members.Epoch > 0)
	v.calls = peercall.NewClient(m.Ask)
	var err error
	v.keeper, err = voting.New(permission.Settings{Name: self.Name, Members: list, Timing: timing}, r, v)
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
			v.take(ctx, ev)
			// Handle all waiting events now, because each vote has to store its fencing token first, and these votes can then share one
			// write to the disk.
			for range len(events) {
				v.take(ctx, <-events)
			}
		case <-tick.C:
			if err := v.mesh.Publish(v.report()); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
		if e := v.edited.Swap(nil); e != nil {
			v.follow(*e)
		}
		if next := v.keeper.Finish(boottime.Now()); next != nil {
			v.roster.Use(ctx, work, *next)
			v.changed(*next)
		}
	}
}

// report returns the witness's next report, and updates the fields that the status reads.
func (v *voter) report() arbiter.Report {
	r := v.keeper.Report(boottime.Now())
	members, _ := v.keeper.Members()
	v.starts.Store(v.keeper.Abstains(boottime.Now()))
	v.agreed.Store(members.Epoch > 0 || members.Mode == arbiter.ModeQuorum && !r.Founding)
	r.Format, r.Version, r.Alerted = format.Current, v.build, v.alerts.Alerted()
	r.Problems = health.Told(slices.Concat(v.troubles(), v.abstention(), v.portLoss()))
	if why := v.disk.Load(); why != nil {
		r.Disk = *why
	}
	return r
}

// troubles returns the problems of this witness. Any goroutine may call it.
func (v *voter) troubles() []health.Problem {
	all := v.alerts.Problems(witnessUnit)
	if ill := v.site.Load(); ill != nil {
		return slices.Concat(*ill, all)
	}
	return all
}

// portLoss returns a warning if this witness's network port seems to lose packets.
func (v *voter) portLoss() []health.Problem {
	return diagnose.OfWitnessPort(v.roster.Self.Name, v.mesh.LossVerdict())
}

// abstention returns a problem while this witness has just started and does not vote yet. An operator who restarts the hosts one after the
// other has to wait until this problem is gone.
func (v *voter) abstention() []health.Problem {
	if !v.starts.Load() {
		return nil
	}
	return []health.Problem{{
		Kind: health.Witness, Level: health.Degraded, Member: v.roster.Self.Name,
		Text: "the witness has just started, and does not vote yet", Next: "solovip status --watch; " +
			"do not stop any other member until the witness votes again",
	}}
}

// follow applies a reloaded configuration. Votes that were given earlier remain valid.
func (v *voter) follow(e edited) {
	v.keeper.Retime(boottime.Now(), e.timing)
	if why := v.keeper.Edited(e.members); why != "" {
		v.log.Warn("the change of members in the cluster block is not applied", "why", why)
	}
}

// take handles an event of the mesh.
func (v *voter) take(ctx context.Context, ev mesh.Event) {
	switch ev := ev.(type) {
	case mesh.Asked:
		v.keeper.Vote(boottime.Now(), ev.Request)
	case mesh.ReportSeen:
		v.heard.note(boottime.Now(), ev.Report)
		v.keeper.Heard(boottime.Now(), ev.Report, ev.Path)
		v.vips.refresh(ctx, v.calls, ev.Report)
	case mesh.Answered:
		if peercall.IsReply(ev.Answer) {
			v.calls.Deliver(ev.Answer)
			return
		}
		v.keeper.Answered(boottime.Now(), ev.Answer)
	case mesh.MemberChanged:
		v.log.Info("the reachability of a member of the gossip mesh has changed", "name", ev.Name, "alive", ev.Alive)
	case mesh.OtherRelease:
		v.heard.noteRelease(boottime.Now(), ev.Name, status.MismatchOf(ev.Newer))
	case mesh.OtherCluster: // only a node needs this, at its first start
	}
}

// Ask, Answer, Keep and Tell implement voting.Host, through which the keeper reaches the mesh, the disk and the log.
func (v *voter) Ask(r arbiter.Request)   { v.mesh.Ask(r) }
func (v *voter) Answer(a arbiter.Answer) { v.mesh.Answer(a) }

func (v *voter) Keep(changes ...node.Action) error {
	err := v.store.Change(func(s *member.Stored) {
		for _, a := range changes {
			s.Keep(a)
		}
	})
	if err != nil {
		v.storeTried(err)
	}
	return err
}

func (v *voter) Tell(t permission.Tell) {
	level := slog.LevelInfo
	if t.Warning {
		level = slog.LevelWarn
	}
	v.log.Log(context.Background(), level, t.Text, "claim", t.Claim, "why", t.Why) //nolint:sloglint // the text is the keeper's
}

// storeTried records whether the witness can store its votes, and logs whenever that changes.
func (v *voter) storeTried(err error) {
	switch {
	case err == nil && v.disk.Swap(nil) != nil:
		v.log.Info("the witness's state can be stored again")
	case err != nil && v.disk.Swap(new(err.Error())) == nil:
		v.log.Error("the witness's state cannot be stored: the witness does not vote until this is fixed. Free some disk space, "+
			"or repair the state directory", "err", err)
	}
}
