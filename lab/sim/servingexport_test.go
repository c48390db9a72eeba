package sim

import (
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
)

// These are for the stories that ask whether a client is served.
type (
	Site        = site
	Impairments = impairments
)

// UseSite has the daemons test their hosts. Call it before they start.
func (w *World) UseSite(s Site) { w.site = &s }

// Impair changes what keeps the host from serving.
func (h *Host) Impair(change func(*Impairments)) {
	if h.impaired.Found == nil {
		h.impaired.Found = map[readiness.Code]bool{}
	}
	change(&h.impaired)
	h.world.note("%s is impaired by %+v", h.Name, h.impaired)
	h.world.look()
}

// LackVIP takes the second instance of the sync group out of the host's file, or puts it back.
func (h *Host) LackVIP(lacks bool) {
	h.slim = lacks
	h.reload()
}

// EditGroup reloads a file in which the sync group has its other name or not, and lacks its second instance or not.
func (h *Host) EditGroup(renamed, slim bool) {
	h.renamed, h.slim = renamed, slim
	h.reload()
}

// AnswersFor reports whether the host answers for one of the first claim's addresses.
func (h *Host) AnswersFor(number int) bool { return h.answersFor(0, number) }

// SetStandby has the operator begin or end standby mode.
func (h *Host) SetStandby(on bool) { h.setStandby(on) }

// Resume has the operator say that the guarded service is repaired.
func (h *Host) Resume() { h.daemon.step(node.PauseGuards{Name: h.claimName(0)}) }

// ServesClients reports whether a client of the first claim gets all that it needs from this host.
func (h *Host) ServesClients() bool {
	running := h.world.Shape.Claims[0].Alone || (h.runsGuard(0) && h.guards[0].ready)
	return h.answers(0) && running && h.impaired.ColdFor == 0 && !h.failsCheck() && !h.slim && !h.impaired.losesClients()
}

// CouldServe reports whether that would be so if the host got the claim now.
func (h *Host) CouldServe() bool {
	willing := h.daemon != nil && !h.standby
	return willing && !h.failsCheck() && !h.slim && !h.impaired.losesClients() && !h.impaired.startFails()
}

// WitnessStatus returns what the witness makes of the nodes' reports.
func (w *World) WitnessStatus() (status.Judgement, *status.Failover) {
	var all []status.Heard
	for _, h := range w.Hosts {
		last := w.voter.reports[h.Name]
		all = append(all, status.Heard{Report: last.Sorted(), Fresh: w.Now-last.at < time.Second})
	}
	return diagnose.Survey(all)
}

// SetSick makes the guarded service fail its health check, or cures it. The driver of a running service needs two runs to notice.
func (h *Host) SetSick(sick bool) {
	h.Impair(func(i *Impairments) { i.Sick = sick })
	h.after(2*time.Second, func() {
		if h.impaired.Sick && h.guards[0].ready {
			h.guardDies(0)
		}
	})
}

// Impaired returns what keeps the host from serving.
func (h *Host) Impaired() Impairments { return h.impaired }

// UsualStart returns how long the daemon expects a start of the guarded service to take on this host.
func (h *Host) UsualStart() time.Duration { return h.trials[h.claimName(0)].GoodStart }

// RemembersFailure reports whether the host waits for the operator to say that it is repaired.
func (h *Host) RemembersFailure() bool { return h.trials[h.claimName(0)].Failed != "" }

// FindOnHost gives the node the problems that follow from these facts about its host, as the daemon does for each report.
func (h *Host) FindOnHost(facts diagnose.Host) { node.Seen(h.daemon.node, h.boot(), facts.Problems) }

// LoseEverywhere has the switch drop this share of all packets.
func (w *World) LoseEverywhere(share float64) { w.net.loss = share }
