package sim

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
)

// The operator has a plan of who should belong to the cluster, and changes it while everything else goes wrong: by
// edited files, by commands, or by both, on some members and not on others. During the calm the operator has the
// members agree on the plan, and makes the files the same.

// faultMembers changes the plan and tells some of the members.
func (w *World) faultMembers(h *Host) {
	if !w.Shape.permits() || len(w.Hosts) < 3 {
		return
	}
	o := w.Hosts[w.Rand.IntN(len(w.Hosts))]
	switch w.Rand.IntN(8) {
	case 0, 1:
		if !w.planned(o) {
			w.replan(o, "", o.Member())
		}
	case 7:
		w.addUnseen(o)
	case 2, 3:
		w.replan(h, h.Name, arbiter.Member{})
	case 4:
		w.succeed(h, o)
	case 5:
		w.move(h)
	case 6:
		h.misread()
	}
}

// addUnseen adds a node that a holder does not hear. The holder does not reach the witness either, and holds by
// promises of the other nodes in its list.
func (w *World) addUnseen(o *Host) {
	holder, etcd := w.anyHost(), len(w.Hosts)
	if w.planned(o) || o == holder {
		return
	}
	w.cut(holder.number, etcd, Etcd)
	w.cut(etcd, holder.number, Etcd)
	w.cut(holder.number, o.number, All()...)
	w.cut(o.number, holder.number, All()...)
	w.during(w.most.Timing.Wait+w.spread(8*time.Second), func() {
		if !w.planned(o) {
			o.Start()
			w.replan(o, "", o.Member())
			w.command([]arbiter.Change{{Add: o.Member()}})
		}
	})
	w.ends(w.Heal)
}

// planned reports whether the host belongs to the cluster according to the plan.
func (w *World) planned(h *Host) bool {
	m, there := w.plan.Member(h.Name)
	return there && m.Address == h.addr
}

// leastNodes is how many nodes the operator keeps at least.
const leastNodes = 2

// replan removes a member from the plan, adds one, or both, and tells the cluster.
func (w *World) replan(fresh *Host, out string, in arbiter.Member) {
	before, next := w.plan, arbiter.Members{Mode: w.plan.Mode}
	for _, m := range before.List {
		if m.Name != out {
			next.List = append(next.List, m)
		}
	}
	if in.Name != "" {
		next = arbiter.NewMembers(next.Mode, append(next.List, in))
	}
	nodes, _ := next.Others("")
	if len(nodes) < leastNodes || len(nodes) > w.Shape.Nodes+1 || next.Check() != nil {
		return
	}
	w.plan, w.data.doubted = next, w.data.doubted || out != "" // that member may have the only data
	w.note("the operator wants %v", next)
	if w.chance(3) { // the witness fails soon after, perhaps the network, too
		w.during(w.spread(8*time.Second), func() {
			w.Store.Switch(false)
			w.ends(func() { w.Store.Switch(true) })
			if w.chance(2) {
				w.faultPart(w.anyHost())
			}
		})
	}
	if w.chance(2) {
		w.command(before.Changes(next))
	}
	if in.Name != "" { // a new node always has the new file
		fresh.file.members = next
		w.during(w.spread(5*time.Second), fresh.Start)
	}
	if !w.chance(3) {
		w.spreadFiles(next)
	}
	if in.Name == "" && w.chance(2) {
		w.during(w.spread(20*time.Second), fresh.Stop)
	}
}

// command gives the changes to one member.
func (w *World) command(steps []arbiter.Change) {
	if len(steps) > 0 {
		w.anyHost().Change(steps...)
	}
}

// Change asks the cluster for other members, as an operator does on this host. It does nothing if the daemon cannot
// act.
func (h *Host) Change(steps ...arbiter.Change) {
	if d := h.daemon; d != nil && d.runs() {
		h.world.note("%s: the operator commands %v", h.Name, steps)
		h.world.words++
		d.step(node.ChangeMembers{ID: h.world.words, Steps: steps})
	}
}

// spreadFiles edits the members' files one after the other, and forgets some.
func (w *World) spreadFiles(list arbiter.Members) {
	for _, i := range w.Rand.Perm(len(w.Hosts)) {
		h := w.Hosts[i]
		if w.chance(6) {
			continue
		}
		w.during(w.spread(20*time.Second), func() {
			if m, there := list.Member(h.Name); there && m.Address == h.addr {
				h.names(list)
			}
		})
	}
	if w.voter != nil && !w.chance(3) {
		w.during(w.spread(20*time.Second), func() { w.voter.names(list) })
	}
}

// Names puts these nodes into the host's file. The witnesses in the file stay.
func (h *Host) Names(nodes ...arbiter.Member) {
	for _, m := range h.file.members.List {
		if m.Witness {
			nodes = append(nodes, m)
		}
	}
	h.names(arbiter.NewMembers(h.file.members.Mode, nodes))
}

// names edits the list in the file. The daemon reads it at once, or at its next start.
func (h *Host) names(list arbiter.Members) {
	if h.file.members.Same(list) {
		return
	}
	h.file.members = list
	if h.world.chance(6) {
		h.world.note("%s has %v in its file", h.Name, list)
		return
	}
	h.reload()
}

func (v *voter) names(list arbiter.Members) {
	if !v.file.members.Same(list) {
		v.file.members = list
		v.restart()
	}
}

// succeed replaces a member by another machine of the same name. The old machine may still run, or come back.
func (w *World) succeed(h, by *Host) {
	if h == by || by.on || w.planned(by) || !w.planned(h) {
		return
	}
	if w.Shape.Bucket && slices.ContainsFunc(w.Hosts, func(o *Host) bool { return o != h && o.disk.replaced }) {
		return // see twins
	}
	by.Succeed(h)
	if !w.chance(3) {
		h.Crash()
	}
	w.replan(by, h.Name, by.Member())
}

// knowsMoreThanTheWitness reports whether the host's disk has a token that the witness does not know, because it was granted by
// promises or before the witness lost its data.
func (h *Host) knowsMoreThanTheWitness() bool {
	for i, c := range h.world.Shape.Claims {
		if h.token(i) > h.world.Store.data.Claims[c.Name].Record.Token {
			return true
		}
	}
	return false
}

// Succeed gives this host, which is off, the name of another one and a new disk.
func (h *Host) Succeed(former *Host) {
	h.world.note("another machine (%v) takes the place of %s (%v)", h.addr, former.Name, former.addr)
	h.Name, h.disk = former.Name, newDisk(len(h.kernel))
	quorum := h.world.Shape.Mode == arbiter.ModeQuorum
	if quorum || former.knowsMoreThanTheWitness() { // else nothing is lost with the former disk
		h.disk.replaced = quorum
		h.world.Check.Forgot()
	}
	h.file.members = arbiter.NewMembers(h.file.members.Mode, append(slices.DeleteFunc(slices.Clone(h.file.members.List), func(m arbiter.Member) bool {
		return m.Name == h.Name || m.Address == h.addr
	}), h.Member()))
}

// Member returns the host's entry in a list of members.
func (h *Host) Member() arbiter.Member { return arbiter.Member{Name: h.Name, Address: h.addr} }

// move gives a member another address. The member's own file has it at once.
func (w *World) move(h *Host) {
	if !w.planned(h) || w.moved {
		return
	}
	w.moved = true // one at a time: a member has no vote while the others do not know its address
	h.Crash()
	b := h.addr.As4()
	b[2]++
	w.note("%s moves from %v to %v", h.Name, h.addr, netip.AddrFrom4(b))
	h.addr = netip.AddrFrom4(b)
	w.replan(h, h.Name, arbiter.Member{Name: h.Name, Address: h.addr})
}

// misread gives the host a file that lacks one of the members, by mistake.
func (h *Host) misread() {
	list := h.file.members
	if len(list.List) > 2 {
		i := h.world.Rand.IntN(len(list.List))
		if list.List[i].Name != h.Name {
			list.List = slices.Delete(slices.Clone(list.List), i, i+1)
			h.names(list)
		}
	}
}

// agreed returns the newest list that any member follows. If two lists have the same epoch, the one that matches the
// plan counts.
func (w *World) agreed() arbiter.Members {
	var newest arbiter.Members
	for i := range len(w.Hosts) + 1 {
		if p := w.party(i); p != nil && (len(newest.List) == 0 || p.talks().list.Epoch > newest.Epoch || p.talks().list.Epoch == newest.Epoch && p.talks().list.Same(w.plan)) {
			newest = p.talks().list
		}
	}
	return newest
}

// together reports whether all running members follow the same list.
func (w *World) together() bool { return w.apart() == "" }

// apart names a member that does not follow the newest list.
func (w *World) apart() string {
	list := w.agreed()
	for i := range len(w.Hosts) + 1 {
		p := w.party(i)
		if p == nil {
			continue
		}
		m, there := list.Member(w.memberName(i))
		if theirs := p.talks().list; there && m.Address == w.address(i) && (theirs.Epoch != list.Epoch || !theirs.Same(list)) {
			return w.memberName(i)
		}
	}
	return ""
}

// anew reports whether all planned members have lost their disks, and follow the plan as a new cluster. A node that is no
// member any more may know the same list by a later epoch.
func (w *World) anew() bool {
	for i := range len(w.Hosts) + 1 {
		p := w.party(i)
		if p == nil || i < len(w.Hosts) && !w.planned(w.Hosts[i]) {
			continue
		}
		if list := p.talks().list; list.Epoch != 0 || !list.Same(w.plan) {
			return false
		}
	}
	return true
}

// missing says what does not match the plan yet: the list that the members follow, or their files. Empty: everything
// matches.
func (w *World) missing() string {
	if !w.Shape.permits() {
		return ""
	}
	if list := w.agreed(); !list.Same(w.plan) {
		return "they have agreed on " + list.String()
	}
	if name := w.apart(); name != "" && !w.anew() {
		return name + " goes by another list"
	}
	for _, h := range w.Hosts {
		if w.planned(h) && (h.daemon == nil || !h.daemon.file.members.Same(w.plan)) {
			return h.Name + " has another file"
		}
		if w.planned(h) && !h.disk.Enrolled.Settled {
			return "for " + h.Name + " the list does not count yet" // if a node were lost now, it could not be replaced
		}
	}
	if w.voter != nil && !w.voter.file.members.Same(w.plan) {
		return witnessName + " has another file"
	}
	return ""
}

// tend makes the members agree on the plan, like an operator who looks at the status every second: first one change
// after the other by command, then the files. When all is done, it calls next.
func (w *World) tend(since time.Duration, next func()) {
	steps := len(w.agreed().Changes(w.plan))
	for _, h := range w.Hosts {
		if w.planned(h) {
			h.Start()
		}
	}
	switch why := w.missing(); {
	case w.voterAstray():
		w.note("%s finds nobody: the operator has it begin anew with what its file says", witnessName)
		w.voter.stop()
		w.voter.forget()
		w.voter.file.members = w.plan
		w.voter.start()
	case why == "":
		w.moved = false
		next()
		return
	case w.Now-max(since, w.stranger.counts) > w.patience() && !w.anyLeft(): // trust-witness is refused while forged adverts count
		w.problem(Live, "the members do not agree on %v, %v after the last fault: %s", w.plan, w.Now-since, why)
		return
	case w.behind():
	case steps > 0 && w.stray():
	case steps > 0 && w.agreed().Epoch > 0:
		if h := w.astray(); h != nil {
			list := w.agreed()
			h.file.members = arbiter.NewMembers(list.Mode, list.List) // the file has no epoch
			h.Reset()
		} else {
			w.advise()
		}
	case w.agreed().Epoch == 0 && w.Now-since > 10*time.Second:
		w.refound()
	default:
		for _, h := range w.Hosts {
			if w.planned(h) && (h.daemon == nil || !h.daemon.file.members.Same(w.plan)) {
				h.file.members = w.plan
				h.reload()
			}
		}
		if h := w.astray(); h != nil {
			h.Reset()
		}
		if w.voter != nil {
			w.voter.names(w.plan)
		}
	}
	w.After(time.Second, func() { w.tend(since, next) })
}

// behind resets nodes whose list differs from that of the others but has the same epoch. The others have started a new
// list since.
func (w *World) behind() (found bool) {
	list := w.agreed()
	for _, h := range w.Hosts {
		if d := h.daemon; w.planned(h) && d != nil && d.runs() && list.Epoch > 0 && d.mesh.list.Epoch == list.Epoch && !d.mesh.list.Same(list) {
			w.note("%s forgets the members that it went by", h.Name)
			h.Crash()
			h.disk = newDisk(len(h.kernel))
			h.disk.replaced = true
			w.Check.Forgot()
			h.Start()
			found = true
		}
	}
	return found
}

// stray stops the nodes that should not be members, if all planned members follow the plan already. This happens when
// the planned members had lost their disks.
func (w *World) stray() (stopped bool) {
	for i := range len(w.Hosts) + 1 {
		if p := w.party(i); p != nil && (i == len(w.Hosts) || w.planned(w.Hosts[i])) && !p.talks().list.Same(w.plan) {
			return false
		}
	}
	for _, h := range w.Hosts {
		if !w.planned(h) && h.daemon != nil && h.daemon.runs() {
			h.Crash()
			stopped = true
		}
	}
	return stopped
}

// astray returns a node that does not find the others, because it missed the change with their new addresses. Nil:
// there is none.
func (w *World) astray() *Host {
	list := w.agreed()
	for _, h := range w.Hosts {
		m, there := list.Member(h.Name)
		if d := h.daemon; w.planned(h) && there && m.Address == h.addr && d != nil && d.runs() && d.mesh.list.Epoch < list.Epoch && !w.meets(h) {
			return h
		}
	}
	return nil
}

// voterAstray reports the same for the mesh witness. Nodes that hear only the mesh witness are lost with it.
// The witness is also astray if it follows a different list of the same epoch, because no member can then correct it.
func (w *World) voterAstray() bool {
	if w.voter == nil || !w.voter.up {
		return false
	}
	own, agreed := w.voter.mesh.list, w.agreed()
	if own.Epoch >= agreed.Epoch {
		return own.Epoch > 0 && !own.Same(agreed)
	}
	return !slices.ContainsFunc(w.Hosts, func(h *Host) bool {
		return w.planned(h) && h.daemon != nil && h.daemon.mesh.list.Epoch > own.Epoch && w.voter.mesh.knows(h.number)
	})
}

// meets reports whether the node can find at least one member at the address in its list, and that member stays in the
// cluster and looks for the node where it is.
func (w *World) meets(h *Host) bool {
	return slices.ContainsFunc(h.daemon.mesh.list.List, func(m arbiter.Member) bool {
		i := w.addressed(m.Address)
		p := w.party(i)
		return p != nil && i != h.number && w.memberName(i) == m.Name && (i == len(w.Hosts) || w.planned(w.Hosts[i])) && p.talks().knows(h.number)
	})
}

// patience is how long the operator may need to reach a plan. Each change has to take effect before the next one is
// made.
func (w *World) patience() time.Duration {
	return w.Shape.Bound() + time.Duration(2*len(w.Hosts))*(2*w.most.Timing.Wait+2*time.Second)
}

// advise gives a member the next command that leads to the plan, and starts all nodes that can vote on it.
func (w *World) advise() {
	list := w.agreed()
	var at *Host
	for _, h := range w.Hosts {
		m, there := list.Member(h.Name)
		if !there || m.Address != h.addr {
			continue
		}
		h.Start()
		if d := h.daemon; d != nil && d.runs() && d.mesh.list.Epoch == list.Epoch && (at == nil || !w.planned(at)) {
			at = h
		}
	}
	steps := slices.DeleteFunc(list.Changes(w.plan), func(c arbiter.Change) bool {
		_, err := list.With(c)
		return err != nil
	})
	if at != nil && len(steps) > 0 {
		w.words++
		i := w.refusals % len(steps) // a refused change may be possible after another one
		at.daemon.step(node.ChangeMembers{ID: w.words, Steps: steps[i : i+1]})
	}
	if len(steps) == 0 || !w.capable(list) || w.begins > believes {
		w.begins = 0
		w.refound()
	}
}

// believes is how many answers in a row have to advise a reset before the operator does one. What the members wait for
// may still come.
const believes = 10

// read handles an answer to the operator.
func (w *World) read(a node.Respond) {
	text := a.Text
	if a.Err != nil {
		text = a.Err.Error()
		w.refusals++
	}
	w.begins++
	if !strings.Contains(text, "solovip member reset") {
		w.begins = 0
	}
}

// capable reports whether enough members can be found at the addresses in the list to change it.
func (w *World) capable(list arbiter.Members) bool {
	nodes, all := 0, 0
	for _, m := range list.List {
		if i := w.addressed(m.Address); i >= 0 && w.memberName(i) == m.Name {
			all++
			if !m.Witness {
				nodes++
			}
		}
	}
	if list.Mode == arbiter.ModeLease {
		return nodes > 0
	}
	return nodes > 0 && all > len(list.List)/2
}

// refound is the way out when the remaining members cannot change the list. The operator stops all nodes but one, and
// has that one start a new list from its file. If possible, it is a node that the others can find.
func (w *World) refound() {
	hosts := slices.Clone(w.Hosts)
	slices.SortStableFunc(hosts, func(a, b *Host) int { return w.known(b) - w.known(a) })
	for _, h := range hosts {
		if w.planned(h) && h.daemon != nil && h.daemon.runs() {
			w.note("the operator stops all others, and lets %s begin anew", h.Name)
			for _, o := range w.Hosts {
				if o != h {
					o.Crash()
				}
			}
			if w.voter != nil && w.voter.up {
				w.voter.stop()
				w.After(time.Second, w.voter.start)
			}
			h.file.members = w.plan
			h.reload()
			h.Reset()
			return
		}
	}
}

// known returns how many members know the host's present address.
func (w *World) known(h *Host) (members int) {
	for i := range len(w.Hosts) + 1 {
		if p := w.party(i); p != nil && i != h.number && p.talks().knows(h.number) {
			members++
		}
	}
	return members
}

// Reset has the node start a new list of members from its file. The operator vouches that all other nodes are off. The
// daemon is restarted first, because it refuses the reset if it has heard another member.
func (h *Host) Reset() {
	w := h.world
	h.Crash()
	h.Start()
	w.words++
	nodes, witnesses := h.daemon.mesh.list.Others(h.Name)
	h.daemon.step(node.ChangeMembers{ID: w.words, Reset: true, Off: slices.Concat(nodes, witnesses)})
}
