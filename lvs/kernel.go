package lvs

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// kernel is the assumed state of the kernel: the last state that was read, and the steps since.
type kernel struct {
	known    bool                // state is up to date
	answered bool                // the first attempt to read the state has succeeded or failed
	state    State               // the table contains only our services
	ours     map[ServiceKey]bool // all services that were ever wanted and may still exist
	daemons  [2]bool             // by Role: we have started a sync daemon
	restore  Timeouts            // the original values of the timeouts that we have changed
	expires  bool                // we have turned ExpireNoDest on
	foreign  []ServiceKey        // services of others
	flushed  bool                // the state was read at least once, and Config.Flush has been carried out
	refused  map[ServiceKey]bool // wanted services that the kernel did not have after a failed change

	asked             uint64 // the ID of the last ReadKernel
	waiting           bool   // the answer has not arrived yet
	stale             bool   // steps were emitted since, so the answer may be older than they are
	readAt            time.Time
	all               bool   // compare the whole table
	readErr, applyErr string // why the last read or change failed; empty: it succeeded
	repairs           int    // how many times others had changed our services
}

// read requests the kernel's state.
func (b *Balancer) read(now time.Time) {
	k := &b.kernel
	k.asked++
	k.waiting, k.stale = true, false
	k.readAt = now.Add(AuditEvery)
	b.emit(ReadKernel{k.asked})
}

// kernelRead processes the kernel's state. The comparison that follows corrects all differences.
func (b *Balancer) kernelRead(now time.Time, ev Kernel) {
	k := &b.kernel
	if ev.ID != k.asked || !k.waiting {
		return
	}
	k.waiting, k.readErr = false, ""
	if k.stale {
		k.readAt = now.Add(RetryAfter)
		return
	}
	if b.cfg.Flush && !k.flushed {
		for key := range ev.State.Table {
			k.ours[key] = true
		}
	}
	k.flushed = true
	read := State{Table: make(Table), Timeouts: ev.State.Timeouts, Daemons: ev.State.Daemons, ExpireNoDest: ev.State.ExpireNoDest}
	k.foreign = nil
	for _, key := range ev.State.Table.Keys() {
		if k.ours[key] {
			read.Table[key] = ev.State.Table[key]
		} else {
			k.foreign = append(k.foreign, key)
		}
	}
	if k.known {
		b.drift(read)
	} else if b.cfg.Sync != nil {
		// A previous run may have started one, or one of others may be in the way.
		k.daemons = [2]bool{read.Daemons[Master] != nil, read.Daemons[Backup] != nil}
	}
	k.refused = make(map[ServiceKey]bool)
	for key := range k.ours {
		_, wanted := b.wanted.Table[key]
		_, there := read.Table[key]
		switch {
		case !there && !wanted:
			delete(k.ours, key)
		case !there && k.applyErr != "":
			k.refused[key] = true
		}
	}
	k.known, k.answered, k.state, k.all = true, true, read, true
}

// drift logs what others have changed in our services.
func (b *Balancer) drift(read State) {
	k := &b.kernel
	steps := Diff(read.Table, k.state.Table)
	for _, role := range []Role{Master, Backup} {
		if k.daemons[role] && !read.Daemons[role].same(k.state.Daemons[role]) {
			steps = append(steps, SetDaemon{role, k.state.Daemons[role]})
		}
	}
	if len(steps) == 0 {
		return
	}
	k.repairs++
	const text = "somebody else has changed the IPVS table; solovip has corrected it"
	b.emit(Tell{Warning: true, Again: true, Text: text, Why: inWords(steps)})
}

// applied processes the result of an Apply.
func (b *Balancer) applied(now time.Time, err string) {
	if err == "" {
		b.kernel.applyErr = ""
		return
	}
	b.kernelFailed(now, &b.kernel.applyErr, "the IPVS table could not be changed", err)
}

// kernelFailed marks the kernel's state as unknown and schedules another read. An error is logged only if it
// differs from the previous one.
func (b *Balancer) kernelFailed(now time.Time, before *string, what, err string) {
	k := &b.kernel
	k.known, k.answered, k.waiting = false, true, false
	k.readAt = now.Add(RetryAfter)
	if *before != err {
		*before = err
		b.tell(true, "", what, err)
	}
}

// trouble says why the last read or change failed; empty: it succeeded.
func (k *kernel) trouble() string { return cmp.Or(k.readErr, k.applyErr) }

// lacks reports whether the kernel is known not to have a wanted service: it has no IPVS, or refuses the service.
func (k *kernel) lacks(key ServiceKey) bool {
	return k.readErr != "" && !k.flushed || k.applyErr != "" && k.refused[key]
}

// bring emits the steps and records their effects, except those on the table.
func (b *Balancer) bring(steps []Step) {
	k := &b.kernel
	if len(steps) == 0 {
		k.applyErr = "" // the kernel has everything that is wanted
		return
	}
	for _, s := range steps {
		switch s := s.(type) {
		case SetDaemon:
			k.state.Daemons[s.Role], k.daemons[s.Role] = s.Daemon, s.Daemon != nil
		case SetTimeouts:
			k.restore = k.restore.or(k.state.Timeouts.where(s.Timeouts))
			k.state.Timeouts = s.Timeouts.or(k.state.Timeouts)
		case SetExpireNoDest:
			k.state.ExpireNoDest, k.expires = s.On, s.On
		case AddService, EditService, DeleteService, AddDestination, EditDestination, DeleteDestination, Flush:
		}
	}
	k.stale = true
	b.emit(Apply{steps})
}

// lastSteps returns the steps that restore the kernel's state on shutdown, as configured.
func (b *Balancer) lastSteps() []Step {
	var steps []Step
	for role, ours := range b.kernel.daemons {
		if ours {
			steps = append(steps, SetDaemon{Role: Role(role)})
		}
	}
	if b.kernel.restore != (Timeouts{}) {
		steps = append(steps, SetTimeouts{b.kernel.restore})
	}
	if b.kernel.expires {
		steps = append(steps, SetExpireNoDest{On: false})
	}
	if b.cfg.OnStop == FlushAll {
		return append(steps, Flush{})
	}
	table := b.kernel.state.Table
	for _, key := range table.Keys() {
		if b.cfg.OnStop == DeleteEach {
			for _, d := range table[key].Destinations {
				steps = append(steps, DeleteDestination{key, d.Addr})
			}
		}
		steps = append(steps, DeleteService{key})
	}
	return steps
}

// inWords describes the first steps for a message.
func inWords(steps []Step) string {
	const most = 3
	var words []string
	for _, s := range steps[:min(len(steps), most)] {
		words = append(words, s.String())
	}
	out := strings.Join(words, "; ")
	if more := len(steps) - most; more > 0 {
		out += fmt.Sprintf("; and %d more", more)
	}
	return out
}
