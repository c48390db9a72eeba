package lvsd

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/daemon/report/fifo"
	"github.com/solovip/solovip/daemon/report/mail"
	"github.com/solovip/solovip/internal/async/latest"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/lvs/settings"
)

// beatEvery is the interval at which the loop reports that it runs.
const beatEvery = 400 * time.Millisecond

// loop owns the balancer. It processes one event at a time and carries out its actions in order. After ctx
// has ended, it shuts down in order, or leaves everything as it is.
func (d *daemon) loop(ctx context.Context) error {
	timer, err := boottime.NewTimer()
	if err != nil {
		return err
	}
	defer timer.Close()
	beat := time.NewTicker(beatEvery)
	defer beat.Stop()
	d.begin()
	defer d.follows.end()
	for {
		if err := timer.Set(d.balancer.Deadline()); err != nil {
			return err
		}
		select {
		case ev := <-d.events:
			d.step(ev)
		case results, ok := <-d.checks.Results():
			if !ok {
				return errNoChecks
			}
			d.results(results)
		case <-timer.C:
			d.step(lvs.Tick{})
		case q := <-d.questions:
			q()
		case op := <-d.operations:
			d.operation(op)
		case <-d.saved:
			d.saving = false
			d.save()
		case <-beat.C:
			d.beat()
		case <-d.opt.Reload:
			d.plans.Ask()
		case l := <-d.plans.Results():
			if rests := d.reload(l); rests {
				d.log.Info("the configuration has no virtual servers any more")
				return errors.Join(d.stop(beat.C), ErrRest)
			}
		case <-d.opt.Leave:
			d.log.Info("health checks stopped; the IPVS table is left unchanged for the next solovip process")
			return nil
		case <-ctx.Done():
			if d.opt.KeepTable {
				d.log.Info("stopped; the IPVS table is left unchanged")
				return nil
			}
			return d.stop(beat.C)
		}
	}
}

// begin passes on what is known before the first check, and starts the balancer.
func (d *daemon) begin() {
	d.followAddresses()
	d.followInstance()
	left := readResults(d.opt.RunDir, d.plan.Checks)
	for _, r := range left {
		d.plan.Checks[r.Check] = keepingFile(d.plan.Checks[r.Check])
	}
	d.step(lvs.Start{})
	d.thinPlan()
	// The results of a worker that died remain valid until the next checks, because the
	// kernel's table is based on them.
	if len(left) > 0 {
		d.log.Info("the previous run was not shut down cleanly; its health check results are used until the next checks", "checks", len(left))
		d.results(left)
	}
}

// thinPlan drops the servers and checks of the plan, once the balancer and the runner have their own. It keeps the checks of
// virtual servers with ha_suspend: only those are started later.
func (d *daemon) thinPlan() {
	later := map[lvs.CheckID]virtual.Checker{}
	for _, v := range d.plan.LVS.Servers {
		if !v.Follows {
			continue
		}
		for _, r := range v.Reals {
			for _, c := range r.Checks {
				later[c.ID] = d.plan.Checks[c.ID]
			}
		}
	}
	d.plan.Checks = later
	d.plan.LVS.Servers = nil
}

// keepingFile returns a check that does not overwrite its file: an operator may have taken a server out by it.
func keepingFile(c virtual.Checker) virtual.Checker {
	if f, is := c.Check.(virtual.FileCheck); is {
		f.File.Overwrite = false
		c.Check = f
	}
	return c
}

// startCheck starts a check. One that a verdict waits for has no warm-up.
func (d *daemon) startCheck(a lvs.StartCheck) {
	c := d.plan.Checks[a.Check]
	if a.Resumes {
		c = keepingFile(c)
		c.Warmup = 0
	}
	d.checks.Add(a.Check, c)
}

// step passes an event to the balancer and carries out its actions.
func (d *daemon) step(ev lvs.Event) {
	for _, a := range d.balancer.Step(boottime.Now(), ev) {
		d.beat() // a long series of actions must not look like a hanging loop
		d.do(a)
	}
}

// do carries out one action.
func (d *daemon) do(a lvs.Action) {
	switch a := a.(type) {
	case lvs.ReadKernel:
		d.kernel.read(a.ID)
	case lvs.Apply:
		d.kernel.apply(a.Steps)
	case lvs.StartCheck:
		d.startCheck(a)
	case lvs.StopCheck:
		d.checks.Remove(a.Check)
		delete(d.known, a.Check)
		d.unsaved = true
	case lvs.Notify:
		d.notify(a)
	case lvs.StoreOverrides:
		d.storeOverrides(a.All)
	case lvs.Respond:
		d.respond(a)
	case lvs.Tell:
		d.tell(a)
	case lvs.Stopped:
		// stop waits until all earlier actions have taken effect
	}
}

// beat reports that the loop runs, unless it has just done so.
func (d *daemon) beat() {
	if now := time.Now(); now.Sub(d.beaten) >= beatEvery/4 {
		d.beaten = now
		d.opt.Beat()
	}
}

// results processes results of checks.
func (d *daemon) results(results []lvs.Result) {
	for _, r := range results {
		before, ok := d.known[r.Check]
		if r.Unknown && ok && !before.Unknown {
			continue // the last result stays valid
		}
		if r.Adjust.Kind == lvs.Keep {
			r.Adjust = before.Adjust
		}
		d.known[r.Check] = r
		d.unsaved = d.unsaved || !ok || before.Unknown != r.Unknown || before.Up != r.Up || before.Adjust != r.Adjust
	}
	d.step(lvs.Checked{Results: results})
	d.save()
}

// reload applies a new configuration. If it has errors, nothing changes. It reports whether
// there are no virtual servers left.
func (d *daemon) reload(l latest.Result[settings.Settings]) (rests bool) {
	if l.Err == nil {
		l.Err = l.Value.Whole
	}
	if l.Err != nil {
		d.log.Error("reload refused; virtual servers stay as they are", "err", l.Err)
		return false
	}
	if len(l.Value.LVS.Servers) == 0 {
		return true
	}
	d.plan = l.Value
	d.useFIFOs()
	d.log.Info("virtual servers reloaded", "file", d.opt.File, "virtual_servers", len(l.Value.LVS.Servers), "checks", len(l.Value.Checks))
	d.followAddresses()
	d.followInstance()
	d.step(lvs.Reconfigure{Config: l.Value.LVS})
	d.thinPlan()
	d.save()
	return false
}

// stop shuts down in order: first the checks, then the table, then the last scripts.
func (d *daemon) stop(beat <-chan time.Time) error {
	d.step(lvs.Stop{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		d.kernel.drain(stopLimit)
		d.lanes.Drain(stopLimit)
		d.fifos.Close()
		d.mails.Close(mail.LastWords)
	}()
	for done != nil || d.saving || len(d.events) > 0 {
		select {
		case <-done:
			done = nil
		case <-d.saved:
			d.saving = false
		case <-beat:
			d.beat()
		case ev := <-d.events:
			if applied, ok := ev.(lvs.Applied); ok && applied.Err != "" {
				d.log.Error("the IPVS table could not be cleared", "err", applied.Err)
			}
		case op := <-d.operations:
			op.reply <- response{err: errStopping}
		case q := <-d.questions:
			q()
		}
	}
	d.log.Info("checks and balancing have stopped")
	return forgetResults(d.opt.RunDir)
}

var (
	errStopping  = errors.New("the process that manages the virtual servers is stopping")
	errNoChecks  = errors.New("the health checks have stopped unexpectedly")
	errTooMany   = errors.New("too many IPVS changes are queued, because the kernel is not responding")
	errDiskHangs = errors.New("too many writes are queued, because the disk is not responding")
)

// scriptLimit is how long the next script waits for one.
const scriptLimit = 30 * time.Second

// useFIFOs applies the configured pipes and mail relay. The worker for VRRP starts the reader of the pipe
// that both workers write to.
func (d *daemon) useFIFOs() {
	d.mails.Use(d.plan.Mail)
	all, own := d.plan.FIFOs.All, d.plan.FIFOs.LVS
	d.fifos.Use(
		fifo.Config{Path: all.Path, User: all.User},
		fifo.Config{Path: own.Path, User: own.User, Reader: script.Script{Args: own.Script.Args, User: own.Script.User}},
	)
}

// notify runs the script of a notification, after all earlier ones of the same virtual server.
func (d *daemon) notify(a lvs.Notify) {
	d.fifos.Tell(d.plan.Line(a))
	if line := d.plan.LogLine(a); line != "" {
		d.log.Info(line) //nolint:sloglint // keepalived's words, which programs that watch its log look for
	}
	if subject, body := d.plan.Alert(a); subject != "" {
		d.mails.Send(subject, body)
	}
	c, ok := d.plan.Script(a)
	if !ok {
		return
	}
	s := script.Script{Args: c.Args, User: c.User}
	about := []any{"what", a.What.String(), "server", a.Server}
	if a.Real.IsValid() {
		about = append(about, "real_server", a.Real.String())
	}
	if !d.lanes.Run("notify "+a.Server, func(ctx context.Context) {
		if err := s.Await(ctx, scriptLimit); err != nil {
			d.log.Warn("script of a virtual server failed", append(about, "err", err)...)
		}
	}) {
		d.log.Error("notify script of a virtual server skipped: too many scripts are already queued", about...)
	}
}

// tell logs a message of the balancer.
func (d *daemon) tell(t lvs.Tell) {
	level := slog.LevelInfo
	if t.Warning {
		level = slog.LevelWarn
	}
	var attrs []slog.Attr
	if t.Name != "" {
		attrs = append(attrs, slog.String("server", t.Name))
	}
	if t.Why != "" {
		attrs = append(attrs, slog.String("why", t.Why))
	}
	log := d.log
	if t.Again {
		log = d.often
	}
	log.LogAttrs(context.Background(), level, t.Text, attrs...) //nolint:sloglint // the text comes from the balancer
}
