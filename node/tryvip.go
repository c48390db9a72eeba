package node

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/wording"
)

// This file implements try_vip: every node sends a health check to the VIP, as a client would. Such a request is called a try. It finds
// faults that a local check misses, such as a server that does not listen on the VIP. A holding is one period in which one node has it.
//
// A backup's failed try moves nothing by itself, because the fault may be the backup's own. The holder tries its own VIP too, but that
// request never crosses the network. So if the holder's try fails and a backup's succeeds, the backup is believed: it "contradicts" the
// holder.
//
// A VIP is "silent" if it answers neither its holder nor any backup, and only then does the claim move. It goes from one healthy node to
// the next until the VIP answers. Each node gets one attempt per outage, so that the claim does not circle forever.
//
// A monitor m holds the state of one check. m.Of is the holding that it tests, and m.Of.Own says that this node is the holder.
//
// Each node also keeps a "trial" (c.damping.Trial), which records how the VIPs answered when that node last held them. The nodes report
// their trials to each other, so that a holder knows where a silent VIP has already been.

// triesVIPs reports whether any check of the claim is sent to a VIP.
func (c *claim) triesVIPs() bool {
	return slices.ContainsFunc(c.cfg.Checks, healthcheck.Check.TriesVIP)
}

// followHolders tells each check of a VIP which holding it is testing. A check starts afresh when that changes.
func (n *Node) followHolders(now time.Time) {
	for _, m := range n.health.Monitors() {
		if c := n.claims[m.Claim]; c != nil {
			m.Follow(c.at(now).holdingToTry(m.Check))
		}
	}
}

// holdingToTry returns the holding whose VIP should answer the check, or the zero Holding if a try would prove nothing. That is so during a
// move, while the services are starting, while this backup's own link is down, and while the holder already reports an outage.
func (s claimView) holdingToTry(check healthcheck.Check) healthcheck.Holding {
	// A check is named after its guard, which is the configuration block of the service that it tests.
	guard := check.Name
	if s.is(Held) {
		self := readiness.Node{Findings: s.localFindings(), Checks: s.checkResults()}
		// ShouldAnswer is false if the holder has a known or suspected outage, of which a silent VIP would only be a symptom. It looks at
		// the holder's findings, which are the problems by which nodes are ranked, and at its local check of the same service.
		if !s.hasStartedOn(s.n.cfg.Name) || !self.ShouldAnswer(guard) {
			return healthcheck.Holding{}
		}
		return healthcheck.Holding{Node: s.n.cfg.Name, Since: s.since.UnixMilli(), Own: true}
	}
	holder := s.peerThat(func(r arbiter.ClaimReport) bool { return r.Holds && r.Since != 0 }) // Since is 0 until the VIPs are up
	// ownPort is set if a third party, such as the router, answers a peer but not this node, which shows that this node's port is dead.
	_, ownPort := s.deadLink()
	couldReach := s.is(Idle) && !s.linkIsDown() && ownPort.Code == ""
	if holder == "" || !couldReach {
		return healthcheck.Holding{}
	}
	if !s.hasStartedOn(holder) || !s.judgePeer(holder).ShouldAnswer(guard) {
		return healthcheck.Holding{}
	}
	said, _ := s.n.peers.by[holder].report.Claim(s.cfg.Name)
	if s.holderLacks(said, check.Endpoint.Address.Addr()) {
		return healthcheck.Holding{}
	}
	return healthcheck.Holding{Node: holder, Since: said.Since}
}

// holderLacks reports whether the holder says that it holds the claim without one of this node's VIPs. A backup that was restarted
// with a mistyped VIP would otherwise report an outage, although clients are served at the right address.
func (s claimView) holderLacks(said arbiter.ClaimReport, vip netip.Addr) bool {
	if said.Addresses == "" || vip.IsLinkLocalUnicast() { // the holder lists its addresses only while the configurations differ
		return false
	}
	return !slices.Contains(strings.Fields(said.Addresses), vip.String())
}

// hasStartedOn reports whether the services that solovip starts and stops for the claim are running well on the holder. It returns true if
// the claim has no such "guarded" services.
func (s claimView) hasStartedOn(holder string) bool {
	switch {
	case !s.hasGuards():
		return true
	case holder == s.n.cfg.Name:
		return s.condition() == arbiter.Serving && s.serviceFacts().Problem == diagnose.Row{}
	}
	condition, trouble := s.conditionOn(holder)
	return condition == arbiter.Serving && trouble == ""
}

// linkIsDown reports whether an interface that the claim needs is down or missing here.
func (c *claim) linkIsDown() bool {
	return slices.ContainsFunc(c.instances, func(in *instance) bool {
		return in.fault.Code == arbiter.ReasonLinkDown || in.fault.Code == arbiter.ReasonInterface
	})
}

// heardOnLink returns when this backup last heard the holder on the link of the VIP, or the zero time if it has lost contact there. The
// best evidence is the mesh, over which the members exchange reports, if it uses that link. The next best is the VRRP adverts.
func (s claimView) heardOnLink(m *healthcheck.Monitor) time.Time {
	holder := s.n.peers.by[m.Of.Node]
	onLink := slices.IndexFunc(s.instances, func(in *instance) bool { return in.cfg.Interface == m.Link })
	switch {
	case holder == nil:
		return time.Time{}
	case s.isAdjacent(m):
		return holder.direct // the last message that no other member has relayed
	// When the VIP last answered, the mesh reached the holder on this link (m.Adjacent). It no longer does, so the link may be cut. Adverts
	// are no evidence here: if only the direction towards the holder is cut, they still arrive while every try fails.
	case m.Adjacent:
		return time.Time{}
	// Neither the mesh nor the claim's adverts use this link, so the holder's last report has to do, whichever way it came.
	case onLink < 0:
		return holder.seen
	case s.hearsAdverts(s.instances[onLink]):
		return s.instances[onLink].machine.MasterHeard()
	}
	return time.Time{}
}

// judgeTry returns how a backup's failed request should be counted. If the backup has lost contact with the holder on that link, the
// request counts as not made: a cut between the two nodes does not show that clients are affected.
func (s claimView) judgeTry(m *healthcheck.Monitor, result healthcheck.Failure) healthcheck.Failure {
	unreached := result.Cause == healthcheck.Unanswered || result.Cause == healthcheck.Refused
	if unreached && s.heardOnLink(m).IsZero() {
		return healthcheck.Failure{Cause: healthcheck.NotAsked, Detail: wording.HolderLostOnLink(m.Of.Node).String()}
	}
	return result
}

// tryDone draws the conclusions from a result of a try. If the result may have changed this node's ranking, tryDone sets agenda.all, which
// has all claims evaluated again.
func (c *claim) tryDone(now time.Time, m *healthcheck.Monitor, before healthcheck.State) {
	trial := c.damping.Trial()
	switch {
	case m.Of.Own:
		// Compare lets the backups' results overrule this holder's own.
		m.Compare(c.at(now).backupsOn(m.Check))
		c.watchVIPs(now)
		c.n.agenda.all = c.n.agenda.all || before.Failed() || m.State.Failed()
	case m.State == healthcheck.Passing:
		m.Adjacent = c.at(now).isAdjacent(m)
		c.noteAnswerElsewhere(now, m)
	}
	c.n.agenda.all = c.n.agenda.all || trial != c.damping.Trial()
}

// noteAnswerElsewhere records that a VIP on another holder has answered this backup. If a VIP was silent when this node held the claim,
// this node has used up its attempt for that outage. Once all VIPs of the claim answer, the outage is over, and AllowVIPTry gives this node
// a new attempt for the next outage. The answers also show that a VIP which failed the backups on this node did so by this node's fault.
//
// One answering VIP is not enough. If VIP A is silent on n1 and VIP B on n2, one always answers, and the two nodes would swap the claim
// forever.
func (c *claim) noteAnswerElsewhere(now time.Time, answered *healthcheck.Monitor) {
	c.damping.VIPAnswers(nameOfTry(answered.Check))
	mayBeSilent := func(check healthcheck.Check) bool {
		m := c.n.health.Of(check)
		// A request that this host could not send (NotAsked) says nothing about the VIP.
		return check.TriesVIP() && m.State != healthcheck.Passing && m.Failure.Cause != healthcheck.NotAsked
	}
	if !slices.ContainsFunc(c.cfg.Checks, mayBeSilent) {
		c.damping.ConfirmSuspicion(now)
		c.damping.AllowVIPTry()
	}
}

// isAdjacent reports whether the mesh reaches the holder on the link of the VIP.
func (s claimView) isAdjacent(m *healthcheck.Monitor) bool {
	return slices.Contains(s.n.neighbours[m.Link], m.Of.Node)
}

// currentTry returns the monitor of a VIP if it has a usable result about the current holding, and otherwise nil.
func (s claimView) currentTry(check healthcheck.Check) *healthcheck.Monitor {
	m := s.n.health.Of(check)
	if m.At.IsZero() || m.Of != s.holdingToTry(check) {
		return nil
	}
	// After a cut between the nodes, requests fail before the adverts are missed. So a failure counts only if the holder has been heard
	// since it began.
	unreached := m.State == healthcheck.Down && m.Failure.Cause != healthcheck.WrongAnswer
	if unreached && !m.Of.Own && !s.heardOnLink(m).After(m.FailingSince) {
		return nil
	}
	return m
}

// backupsOn returns what the other nodes have found at a VIP.
func (s claimView) backupsOn(check healthcheck.Check) (found healthcheck.Backups) {
	for _, try := range s.peersTries() {
		if try.Guard != check.Name || try.Target != targetOf(check) {
			continue
		}
		found.Failed = found.Failed || try.Result == arbiter.Fails
		if try.Result == arbiter.Answers {
			found.Answered = later(found.Answered, s.now.Add(-time.Duration(try.AgeMS)*time.Millisecond))
		}
	}
	return found
}

// failedVIPs returns the monitors of the VIPs that answer neither this holder nor a backup.
func (s claimView) failedVIPs() (all []*healthcheck.Monitor) {
	for _, check := range s.cfg.Checks {
		m := s.n.health.Of(check)
		fails := m.Of.Own && m.State.Failed() && !m.Contradicted()
		if fails && s.currentTry(check) != nil {
			all = append(all, m)
		}
	}
	return all
}

func vipFinding(m *healthcheck.Monitor) readiness.Finding {
	return readiness.Found(readiness.VIPFails, m.Name, targetOf(m.Check), m.Failure.Detail)
}

// nameOfTry returns what a check of a VIP is called in readiness.Results.
func nameOfTry(check healthcheck.Check) string { return check.Name + "@" + targetOf(check) }

// watchVIPs records in the trial how the VIPs answer on this holder. A VIP without a clear result keeps its previous one. If all answer, an
// earlier failure on this node is forgotten.
func (c *claim) watchVIPs(now time.Time) {
	var results readiness.Results
	for _, check := range c.cfg.Checks {
		if check.TriesVIP() {
			name := nameOfTry(check)
			results = results.With(name, cmp.Or(c.at(now).markOfVIP(check), c.damping.Trial().VIPs.Of(name)))
		}
	}
	c.damping.WatchVIPs(results)
	c.watchBackupsTries(now)
	allAnswer := len(results.NotPassing()) == 0
	// Proven clears the failures on record. With guarded services, the failure may have been theirs, and answering VIPs do not disprove it.
	// Only a steady run of the services clears it then.
	if allAnswer && !c.hasGuards() && c.damping.Trial().Failed != "" {
		c.damping.Proven(now)
	}
}

// watchBackupsTries remembers a VIP that fails the backups while this node holds it. The record is kept up to date during the holding,
// because a daemon that is killed has no time to write it. While no backup has a result, the record stays as it is.
func (c *claim) watchBackupsTries(now time.Time) {
	s := c.at(now)
	allAnswer := true
	for _, check := range c.cfg.Checks {
		if !check.TriesVIP() {
			continue
		}
		backups := s.backupsOn(check)
		reached := !backups.Answered.IsZero() || s.turnsBackupAway(check)
		if backups.Failed && !reached {
			c.damping.SuspectVIP(wording.VIPFailsBackups(targetOf(check), check.Name).String())
			return
		}
		allAnswer = allAnswer && reached
	}
	if allAnswer {
		c.damping.SuspectVIP("")
	}
}

// turnsBackupAway reports whether a backup's request to the VIP has reached a service that was too busy for it. At a traffic peak that
// happens on any holder, so it says nothing against this one.
func (s claimView) turnsBackupAway(check healthcheck.Check) bool {
	isBusy := func(t arbiter.TriedVIP) bool {
		return t.Busy && t.Claim == check.Claim && t.Guard == check.Name && t.Address == check.Endpoint.Address
	}
	return slices.ContainsFunc(s.n.peers.nodes, func(name string) bool {
		p := s.n.peers.by[name]
		return s.hears(p) && slices.ContainsFunc(p.report.Tried, isBusy)
	})
}

// markOfVIP returns the entry for a VIP in this holder's trial: Passes, Down, or Absent if the result is unclear. A backup's result takes
// precedence over the holder's own, because only the backup's request crosses the network.
//
// Down does not move the claim; silentVIPs decides that. The mark matters later, when the VIP is silent on another holder, which then does
// not hand the claim to this node.
func (s claimView) markOfVIP(check healthcheck.Check) readiness.Mark {
	m := s.n.health.Of(check)
	backups := s.backupsOn(check)
	switch {
	case !m.Of.Own:
		return readiness.Absent
	case !backups.Answered.IsZero():
		return readiness.Passes
	// SilentSince is set while the VIP fails this holder's own requests, and no backup contradicts that.
	case backups.Failed, !m.SilentSince().IsZero():
		return readiness.Down
	case m.State == healthcheck.Passing:
		return readiness.Passes
	}
	return readiness.Absent
}

// silentVIPs returns the failed VIPs that have been silent for long enough to justify a move. A claim with guarded services never moves
// for this reason, because a healthy service would have to be stopped on a guess.
func (s claimView) silentVIPs() []*healthcheck.Monitor {
	return slices.DeleteFunc(s.failedVIPs(), func(m *healthcheck.Monitor) bool {
		since := m.SilentSince()
		return s.hasGuards() || since.IsZero() || m.At.Sub(since) < damping.SilentVIP
	})
}

// vipRelief returns the node to which this holder should hand the claim because a VIP is silent, and the reason. The name is empty if
// the holder should keep it.
func (s claimView) vipRelief() (to string, why readiness.Finding) {
	for _, m := range s.silentVIPs() {
		ranking := s.ranking()
		vip := nameOfTry(m.Check)
		// NextToTry picks a healthy node on which this VIP has not been silent. It picks none if the VIP has never been seen to answer
		// anywhere, because the check is then probably wrong.
		better := ranking.NextToTry(ranking.Of(s.n.cfg.Name), vip, s.damping.HasAnswered(vip))
		if better.Name != "" && s.mayHandOver() {
			return better.Name, vipFinding(m)
		}
	}
	return "", why
}

// endVIPTrial records a failure in the trial if a VIP is silent when the holding ends, whatever the reason for the release. The failure
// delays the claim's return to this node.
//
// If the holder has a failure of its own by then, such as a health check that fails under load, that failure explains why the backups got
// no answer, and the suspicion is dropped.
func (c *claim) endVIPTrial(now time.Time) {
	s := c.at(now)
	// A backup may have reported a failure since this holder's last request, and an operator may be reacting to just that report.
	c.watchBackupsTries(now)
	if silent := s.silentVIPs(); len(silent) > 0 {
		c.damping.FailVIP(now, vipFinding(silent[0]).String()) // this replaces the suspicion
	}
	isExplained := func(check healthcheck.Check) bool { return check.TriesVIP() && !s.holdingToTry(check).Own }
	if slices.ContainsFunc(c.cfg.Checks, isExplained) {
		c.damping.SuspectVIP("")
	}
}

// failedByVIP reports whether the failure on this node's record is that of a VIP, and not of its guarded services.
func (c *claim) failedByVIP() bool { return !c.hasGuards() || c.damping.Trial().OfVIP }
