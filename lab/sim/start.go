package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
)

// begin cleans up what the previous daemon left, and starts a new one. Package restart decides, as it does for the real daemon.
func (h *Host) begin() {
	h.lives++
	life := h.lives
	found := restart.Found{Now: h.boot(), Listed: h.run.Listed, Left: h.run.Left, On: h.run.On}
	h.run.Left = nil // no later run adopts it
	if h.trouble.kernelFails || h.misled() {
		h.after(time.Second, func() { h.beginAgain(life) })
		return
	}
	set, err := h.settings()
	if err != nil {
		panic("sim: " + err.Error())
	}
	found.File = &restart.File{Mode: set.Node.Mode, Claims: map[string]restart.Claim{}}
	for name, c := range set.Claims {
		found.File.Claims[name] = restart.Claim{Addresses: c.Addresses, Guards: c.GuardNames()}
	}
	plan := restart.Decide(found)
	for _, name := range plan.Clean {
		if h.sweep(found.Listed[name].Addresses) {
			found.On = append(found.On, name)
		}
	}
	for name, c := range set.Claims {
		if !slices.Contains(plan.Stay, name) {
			h.sweep(c.Addresses)
		}
	}
	h.run = found
	h.run.Left = nil
	read, text := h.file, h.text()
	h.killGuards(plan.Stay, func() {
		if h.lives != life || h.daemon != nil {
			return
		}
		if h.launch(read, set, found); h.text() != text { // it was edited during the clean-up
			h.reload()
		}
	})
}

// sweep removes addresses from the interface, and then from the gate. It reports whether one was there.
func (h *Host) sweep(all []holding.Address) (on bool) {
	for _, a := range all {
		claim, i := addresses{h}.find(a)
		on = on || h.mono() < h.kernel[claim].addrs[i].gone
		h.kernel[claim].addrs[i] = slot{}
	}
	return on
}

// killGuards kills the services of all claims but those that stay, and calls then when they are gone.
func (h *Host) killGuards(stay []string, then func()) {
	running := 1
	gone := func() {
		if running--; running == 0 {
			then()
		}
	}
	for i := range h.guards {
		if h.guards[i].runs && !slices.Contains(stay, h.claimName(i)) {
			running++
			h.guards[i].life++
			h.endGuard(i, h.world.upTo(guardKill), gone)
		}
	}
	gone()
}

func (h *Host) beginAgain(life int) {
	if h.lives == life && h.daemon == nil {
		h.begin()
	}
}

// misled reports whether this machine is new, or has a new disk, while the witness has lost its data. The machine would
// take this for the first start of a cluster: see docs/reference/limits.md, under Assumptions. So the operator waits until the other
// nodes have restored their list at the witness.
func (h *Host) misled() bool {
	w := h.world
	knowsMore := func(o *Host) bool {
		return w.planned(o) && (h.disk.blank() && !o.disk.blank() || !h.disk.agreed() && o.disk.agreed())
	}
	return w.Shape.Mode == arbiter.ModeLease && !h.Rash && w.Store.data.Members.Version == 0 && slices.ContainsFunc(w.Hosts, knowsMore)
}

// agreed reports whether the disk has a list of members that does not merely come from the host's file.
func (d *disk) agreed() bool { return d.Enrolled.Members.Epoch > 0 }

// blank reports whether the disk has no list of members.
func (d *disk) blank() bool { return len(d.Enrolled.Members.List) == 0 }

// launch starts a daemon on a host that has been cleaned up.
func (h *Host) launch(read file, set *settings.Settings, found restart.Found) {
	w, claims := h.world, len(h.kernel)
	before := h.disk.Start(uint64(wallStart+w.Now+h.trouble.skew) + uint64(w.runs)) // no two machines start at the same nanosecond
	found.Stored = h.disk.Restored(before)
	found.Stored.Fenced = h.openFencings()
	found.Stored.Trials = maps.Clone(h.trials)
	kept := restart.Decide(found).Restored
	h.run = restart.Found{Listed: maps.Clone(found.Listed)}
	maps.DeleteFunc(h.run.Listed, func(name string, _ restart.Claim) bool { _, stays := kept.Kept[name]; return !stays })
	n, err := node.New(set.Node, kept)
	if err != nil {
		panic("sim: " + err.Error())
	}
	d := &daemon{
		file: read, began: h.boot(),
		mesh: newMembership(w, h.number, kept.Enrolled.Dropped, kept.Enrolled.Members, read.members),
		host: h, node: n, trusts: kept.Trusted, holds: make([]bool, claims), handing: make([]bool, claims),
		fenced:   make([]fencing.Result, claims),
		changing: make([]bool, claims), ailing: make([]bool, claims), running: make([]running, claims),
		token: make([]arbiter.Token, claims), told: make([]arbiter.Token, claims),
	}
	h.daemon = d
	d.connect(set)
	for name, k := range kept.Kept {
		claim := w.Shape.claim(name)
		d.holds[claim], d.token[claim] = true, k.Token
	}
	h.able, h.standby = w.Now, h.disk.Standby
	w.note("%s: the daemon starts, incarnation %d, tokens %v", h.Name, kept.Incarnation, h.disk.Tokens)
	w.look()
	for i, r := range h.disk.fenced {
		if d.told[i] = h.token(i); r.ID != "" && !d.holds[i] { // the disk may lack that it was cleared
			d.fenced[i] = fencing.Done // what was left has been cleaned up
		}
	}
	d.takePart()
}

// takePart tells the node the state of its host, and starts it.
func (d *daemon) takePart() {
	h, w := d.host, d.host.world
	d.step(node.Link{Interface: linkName, Up: !h.linkDown})
	d.step(node.Tracked{Tracker: node.Tracker{Name: scriptName}, Value: node.Up(!h.scriptDown)})
	d.step(node.Start{})
	d.measure()
	d.poll()
	if w.Shape.Mode == arbiter.ModeLease {
		d.resync()
	}
	if w.Shape.Bucket {
		tryBucket(d)
	}
}

// measure tells the node how late its gate shuts, if its timing depends on that. The gate of a simulated kernel is never late.
func (d *daemon) measure() {
	if d.file.Timing.Quickens() {
		d.step(node.GateMeasured{})
	}
}

// openFencings returns the fencings on the disk that were not cleared.
func (h *Host) openFencings() []fencing.Record {
	var open []fencing.Record
	for _, r := range h.disk.fenced {
		if h.disk.boots != h.boots {
			r.Began = time.Time{} // an instant of another boot
		}
		if r.ID != "" {
			open = append(open, r)
		}
	}
	return open
}
