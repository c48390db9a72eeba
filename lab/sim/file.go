package sim

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
)

// file is the configuration file of a member. The files of two members may differ.
type file struct {
	Setting
	members arbiter.Members
}

// members returns the initial list of members: the first nodes, and the witness if it votes.
func (s Shape) members(w *World) arbiter.Members {
	var list []arbiter.Member
	if s.Mode == arbiter.ModeVRRP {
		return arbiter.NewMembers(s.Mode, nil)
	}
	for _, h := range w.Hosts[:s.Nodes] {
		list = append(list, arbiter.Member{Name: h.Name, Address: h.addr})
	}
	if s.Voter {
		list = append(list, arbiter.Member{Name: witnessName, Address: witnessAddr(), Witness: true})
	}
	return arbiter.NewMembers(s.Mode, list)
}

// scriptTakes is the longest time that a tracked script takes.
const scriptTakes = 200 * time.Millisecond

// reload has the daemon read its file. The daemon lets go of a claim that has changed, and starts it again.
func (h *Host) reload() {
	h.world.note("%s reloads: %v, %v, revisions %v, without %v", h.Name, h.file.Setting, h.file.members, h.revision, h.without)
	h.world.look()
	d := h.daemon
	if d == nil {
		return
	}
	read := func() {
		next, err := h.settings()
		if err != nil {
			panic("sim: " + err.Error())
		}
		if d.file.Advert != h.file.Advert {
			for i := range d.changing {
				d.changing[i] = true
			}
		}
		d.file = h.file
		for i, r := range d.running {
			if at := slices.IndexFunc(next.Node.Claims, r.config.Same); at >= 0 {
				d.running[i] = running{h.file.Setting, next.Node.Claims[at]}
			}
		}
		d.detail("<-", next.Node)
		d.watchedUntil = h.world.Now + reloadSettles
		d.exec.Reload(next, node.Moves(d.node, next.Node.Claims))
		d.configurePlacer()
		d.measure()
		// A script that was not tracked before now runs for the first time.
		d.after(h.world.upTo(scriptTakes), func() { d.step(node.Tracked{Tracker: node.Tracker{Name: scriptName}, Value: node.Up(!h.scriptDown)}) })
	}
	d.receive(internal, func() { d.whenIdle(read) })
}

// anySetting returns one of the settings that files may have.
func (w *World) anySetting() Setting {
	if i := w.Rand.IntN(1 + len(w.Shape.Other)); i > 0 {
		return w.Shape.Other[i-1]
	}
	return w.Shape.Setting
}

// faultSetting edits the settings in one file, or in all files one after the other.
func (w *World) faultSetting(h *Host) {
	to := w.anySetting()
	if w.chance(3) {
		h.set(to)
		return
	}
	for _, i := range w.Rand.Perm(len(w.Hosts)) {
		w.during(w.spread(20*time.Second), func() { w.Hosts[i].set(to) })
	}
	if w.voter != nil {
		w.during(w.spread(20*time.Second), func() { w.voter.set(to) })
	}
}

// Configure changes the host's settings and has the daemon read them.
func (h *Host) Configure(to Setting) {
	h.file.Setting = h.world.Shape.loaded(to)
	h.reload()
}

// set edits the file. The daemon reads it at once, or at its next start.
func (h *Host) set(to Setting) {
	if h.file.Setting == to {
		return
	}
	h.file.Setting = to
	switch h.world.Rand.IntN(6) {
	case 0:
		h.world.note("%s has other settings in its file: %v", h.Name, to)
	case 1:
		h.Kill()
	case 2:
		h.Replace(h.world.upTo(replaced))
	default:
		h.reload()
	}
}

// set edits the file of the mesh witness and restarts the witness, because it reads the file only then.
func (v *voter) set(to Setting) {
	if v.file.Setting != to {
		v.file.Setting = to
		v.restart()
	}
}

// tidyFiles makes sure that the daemons have read their files and that the files name all claims. In modes without
// permission it also makes all settings the same. In the other modes different settings may cost time, but do no other
// harm, so half of the time they stay different.
func (w *World) tidyFiles() {
	same := !w.Shape.permits() || w.chance(2)
	for _, h := range w.Hosts {
		to := h.file.Setting
		if same {
			to = w.Shape.Setting
		}
		if slices.Contains(h.without, true) || h.file.Setting != to || h.daemon != nil && h.daemon.file.Setting != to {
			clear(h.without)
			h.file.Setting = to
			h.reload()
		}
	}
	if w.voter != nil && same {
		w.voter.set(w.Shape.Setting)
	}
}
