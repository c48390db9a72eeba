package sim

import (
	"math/bits"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// security says since when a host has had everything that it needs to keep a claim. While that lasts, it must not lose
// the claim.
type security struct {
	witness time.Duration // since when the witness can permit it; never: it cannot
	voters  time.Duration // since when enough voters can permit it, the same ones all the time
	who     uint8         // those voters
	taken   time.Duration // when the host last took the claim
}

// never is an instant that never comes.
const never = time.Duration(1<<63 - 1)

// look updates the security of all hosts. Call it whenever a fault begins or ends.
func (w *World) look() {
	if !w.Shape.permits() {
		return
	}
	together := w.together()
	for _, h := range w.Hosts {
		for claim := range h.security {
			s := &h.security[claim]
			if !together {
				s.witness, s.voters = never, never
				continue
			}
			s.witness = began(s.witness, w.Now, h.well(claim) && w.witnessServes(h))
			h.countVoters(claim)
		}
	}
}

// began returns since when the condition has been true.
func began(since, now time.Duration, so bool) time.Duration {
	switch {
	case !so:
		return never
	case since == never:
		return now
	}
	return since
}

// well reports whether the host and its daemon are in order, so that nothing there keeps it from holding the claim.
func (h *Host) well(claim int) bool {
	t := h.trouble
	return h.able != notAble && h.belongs() && !h.downed && !h.standby && !h.without[claim] && !h.linkDown && !h.unplumbed && !h.scriptDown &&
		t.slowStore == 0 && !t.storeFails && !t.kernelFails && !t.guardFails && !t.guardDied &&
		!h.impaired.losesClients() && !h.impaired.startFails() && !h.impaired.mayFailUnderLoad() && h.impaired.PortLoses == 0
}

// belongs reports whether the host's daemon follows a list that has this host with its present address.
func (h *Host) belongs() bool {
	m, there := h.daemon.mesh.list.Member(h.Name)
	return there && m.Address == h.addr
}

// witnessServes reports whether the host reaches an etcd or a bucket that works without a fault.
func (w *World) witnessServes(h *Host) bool {
	s := w.Store
	return (w.Shape.Mode == arbiter.ModeLease && h.disk.Witness == s.data.ClusterID || w.paired()) && s.Up && !s.ReadOnly && s.Slow == 0 && s.Loses == 0 &&
		w.reaches(h.number, len(w.Hosts), Etcd)
}

// countVoters updates since when enough other members can promise the claim to the host.
func (h *Host) countVoters(claim int) {
	w, s := h.world, &h.security[claim]
	if !h.well(claim) {
		s.voters = never
		return
	}
	var now uint8
	nodes, witnesses := h.daemon.mesh.list.Others(h.Name)
	for _, name := range nodes {
		i := h.daemon.mesh.number(name)
		// A member that is letting go promises nothing before its guard has stopped.
		if i >= 0 && w.Hosts[i].well(claim) && !w.Hosts[i].newDisk() && !w.Hosts[i].guards[claim].runs && w.reaches(h.number, i, Mesh) {
			now |= 1 << i
		}
	}
	needed := len(nodes)
	if w.Shape.Mode == arbiter.ModeQuorum {
		if len(witnesses) > 0 && w.voter.up && !w.voter.newDisk() && w.reaches(h.number, len(w.Hosts), Mesh) {
			now |= 1 << len(w.Hosts)
		}
		needed = (len(nodes) + len(witnesses) + 1) / 2
	}
	enough := func(who uint8) bool { return h.well(claim) && bits.OnesCount8(who) >= needed }
	if s.voters != never && enough(s.who&now) {
		s.who &= now
		return
	}
	s.who, s.voters = now, began(never, w.Now, enough(now))
}

// secure returns how long the host has had what it needs to keep the claim.
func (h *Host) secure(claim int) time.Duration {
	s := &h.security[claim]
	since := min(s.witness, s.voters)
	if since == never {
		return 0
	}
	return h.world.Now - since
}

// lost has the checker judge the end of a holding. After the time enough, whatever was under way when the last fault
// ended is over.
func (w *World) lost(h *Host, claim int, cause string) {
	if !w.Shape.permits() {
		return
	}
	name := w.Shape.Claims[claim].Name
	enough := 2*w.most.Timing.Wait + longDelay
	unexplained := cause == "" && h.secure(claim) >= enough
	if e := w.lossExcuse(h, claim); unexplained && e != "" {
		w.excuseOutage(e, claim, enough+w.most.GuardLimit+w.most.Grace)
		return
	}
	w.Check.Lost(w.Now, name, h.Name, h.secure(claim), enough, cause)
	w.report()
}

// lossExcuse returns why a healthy holder may lose the claim now; empty: it may not.
func (w *World) lossExcuse(h *Host, claim int) excuse {
	member, there := w.agreed().Member(h.Name)
	record := w.Store.data.Claims[h.claimName(claim)].Record
	recorded := w.Host(record.Holder)
	othersRecord := recorded != nil && recorded != h && !record.Released
	justTaken := w.Now-h.security[claim].taken <= w.most.Timing.Wait
	switch d := h.daemon; {
	case !there || member.Address != h.addr:
		return excuseRemoved
	case othersRecord && recorded.disk.Left && recorded.file.Timing.Wait > h.file.Timing.Wait:
		// The record of a node that has left counts for as long as that node's timing says. Its promise counts for as long
		// as the holder's timing says.
		return excuseSlowerRecord
	case othersRecord && justTaken:
		// The node before it handed over by its promise while it did not reach the witness, and then froze. Its record counts for
		// longer than its promise.
		return excuseFormerRecord
	case w.Shape.Mode == arbiter.ModeLease && (justTaken || record.Holder == "") && h.secure(claim) <= h.disk.Enrolled.Outlast:
		// The holder has only votes, because it has just taken the claim by them, or because its lease expired before the wiped witness
		// came back. Now it has lost its voter. The witness is of no use to it yet, because a node with automatic timing had slowed down
		// before the witness lost its records, and S9 makes the holder wait that long.
		return excuseNewWitness
	case w.Shape.Mode == arbiter.ModeQuorum && justTaken:
		// Two bid for it at the same time. A voter that promised it to the other one is free again some moments after this node's first
		// permission has ended.
		return excuseBoundVoter
	case d != nil && d.stalled != 0 && (w.Now-d.stalled).Abs() <= d.file.Timing.Late:
		// The fastest timing does not bear every stall that a slower one does: see decision 0017.
		return excuseStall
	case w.rivalRenews(h):
		return excuseRivalAtBucket
	}
	return ""
}

// distrust says that the witness has lost its memory. What it permits counts from now on.
func (w *World) distrust() {
	for _, h := range w.Hosts {
		for claim := range h.security {
			h.security[claim].witness = never
		}
	}
	w.look()
}
