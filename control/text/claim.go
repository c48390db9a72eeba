package text

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// fewVIPs is how many VIPs of a claim the summary shows.
const fewVIPs = 8

// claim writes one claim: its holder and VIPs, then the state on this node. The others stand like it, and are only named.
func (p *page) claim(s status.Snapshot, c status.Claim, others []status.Claim, now time.Time) {
	p.line("", p.holder(s, c, now))
	p.vips(c)
	if held(c) && p.verbose {
		p.line("  permission  ", permission(c))
	}
	p.line("  this node   ", p.standing(c, now, equals(s, c)))
	if !p.verbose && len(others) == 0 { // the table of the peers has it, too
		p.otherNodes(s, c)
	}
	explains := !p.onlyIsolation(s)
	if explains && c.Fenced != nil {
		p.line("  FENCED      ", fencedText(c.Fenced))
	}
	p.instances(c)
	if explains && !held(c) && c.Why != "" && (p.verbose || !plainBackup(s, c)) {
		p.line("  because     ", c.Why)
	}
	if explains && !c.Served() && c.Needs != "" {
		p.line("  needs       ", c.Needs)
	}
	for _, other := range c.Conflicts {
		if held(c) {
			p.line("  conflict    ", conflict(other))
		} else { // it may be the holder, which this node cannot reach
			p.line("  answers     ", fmt.Sprintf("%s answered for %s, last seen %s ago", other.Station, other.Address, span(other.LastMS)))
		}
	}
	if p.verbose {
		p.ifLost(s, c)
	}
	p.likewise(others)
}

func (p *page) holder(s status.Snapshot, c status.Claim, now time.Time) string {
	switch _, reported := holdersReport(s, c); {
	case held(c):
		return fmt.Sprintf("%s: held by %s, this node, since %s", c.Name, s.Node, since(now, c.SinceMS))
	case c.Holder != "" && c.Holder == s.Node && c.Phase == status.Adding:
		return fmt.Sprintf("%s: being taken by %s, this node; the VIP is not up yet", c.Name, s.Node)
	case releaser(s, c) != "":
		return beingReleased(s, c)
	case reported && !p.verbose && c.HolderMS >= 0:
		return fmt.Sprintf("%s: held by %s since %s", c.Name, c.Holder, since(now, c.HolderMS))
	case c.Holder != "":
		return fmt.Sprintf("%s: held by %s (%s)", c.Name, c.Holder, c.HolderBy)
	}
	return fmt.Sprintf("%s: NO KNOWN HOLDER", c.Name)
}

func (p *page) vips(c status.Claim) {
	most := fewVIPs
	if p.verbose {
		most = len(c.VIPs)
	}
	if len(c.VIPs) > 0 {
		p.line("  VIP         ", c.VIPsInWords(most))
	}
	for _, check := range c.Checks {
		p.line("  check       ", check.String())
	}
}

// otherNodes writes the state of the claim on each other node.
func (p *page) otherNodes(s status.Snapshot, c status.Claim) {
	for _, peer := range s.Peers {
		text := "does not have " + c.Name
		switch r, known := reportOf(peer, c); {
		case peer.Witness:
			continue
		case !peer.Heard:
			text = "UNREACHABLE"
		case known:
			text = fmt.Sprintf("%s, priority %d", r.State, r.Priority)
		}
		p.line(fmt.Sprintf("  %-10s  ", clean(peer.Name)), text)
	}
}

// instances writes what the name of the claim does not say about its instances, and what changes their priorities.
func (p *page) instances(c status.Claim) {
	for _, in := range c.Instances {
		if len(c.Instances) > 1 || in.Name != c.Name || in.Fault != "" {
			p.line("  instance    ", instance(in))
		}
	}
	for _, in := range c.Instances {
		if len(in.Weights) > 0 {
			p.line("  priority    ", weights(c, in))
		}
	}
}

// reportOf returns what a reachable peer says about the claim.
func reportOf(peer status.Peer, c status.Claim) (r arbiter.ClaimReport, known bool) {
	i := slices.IndexFunc(peer.Claims, func(r arbiter.ClaimReport) bool { return r.Claim == c.Name })
	if i < 0 || !peer.Heard {
		return r, false
	}
	return peer.Claims[i], true
}

// holdersReport returns what the holder itself says about the claim, if that is a reachable peer.
func holdersReport(s status.Snapshot, c status.Claim) (r arbiter.ClaimReport, holds bool) {
	if i := slices.IndexFunc(s.Peers, func(peer status.Peer) bool { return peer.Name == c.Holder }); i >= 0 {
		r, _ = reportOf(s.Peers[i], c)
	}
	return r, r.Holds
}

// plainBackup reports whether it needs no explanation that this node does not hold the claim.
func plainBackup(s status.Snapshot, c status.Claim) bool {
	r, holds := holdersReport(s, c)
	return s.Verdict == health.OK && holds && r.Priority >= c.Priority
}

// ifLost writes what would happen if the witness or the peers were lost now. If they are lost already, it writes
// the consequence.
func (p *page) ifLost(s status.Snapshot, c status.Claim) {
	witness, peers := lost(s)
	third := "the witness is lost"
	if s.Bucket != nil {
		third, witness = "the bucket is lost", !s.Bucket.Votes
	}
	for _, l := range []struct {
		what, follows string
		lost          bool
	}{{third, c.WitnessLost, witness}, {"the peers are lost", c.PeersLost, peers}} {
		switch {
		case l.follows == "":
		case l.lost:
			p.line(fmt.Sprintf("  %-27s  ", l.what+":"), l.follows)
		default:
			p.line(fmt.Sprintf("  %-27s  ", "if "+l.what+" now:"), l.follows)
		}
	}
}

// lost reports whether no witness, and whether no other node, can be heard.
func lost(s status.Snapshot) (witness, peers bool) {
	voters, nodes, heard, answers := 0, 0, 0, 0
	for _, p := range s.Peers {
		switch {
		case p.Witness && p.Heard:
			answers++
			voters++
		case p.Witness:
			voters++
		case p.Heard:
			heard++
			nodes++
		default:
			nodes++
		}
	}
	witness = s.Mode == arbiter.ModeQuorum.String() && voters > 0 && answers == 0
	if s.Witness != nil {
		witness = s.Witness.Silent
	}
	return witness, nodes > 0 && heard == 0
}

func held(c status.Claim) bool { return c.Phase == status.Held }

func permission(c status.Claim) string {
	if c.RemainingMS < 0 {
		return "no deadline: " + c.Permission
	}
	return span(c.RemainingMS) + " left, " + c.Permission
}

// equals returns the nodes that have the same priority for the claim as this one.
func equals(s status.Snapshot, c status.Claim) []string {
	var names []string
	for _, p := range s.Peers {
		if r, known := reportOf(p, c); known && r.Priority == c.Priority {
			names = append(names, p.Name)
		}
	}
	return names
}

func (p *page) standing(c status.Claim, now time.Time, equals []string) string {
	parts := []string{c.State}
	if !held(c) && c.Phase != status.Idle {
		parts = append(parts, fmt.Sprintf("%s for %s", doingNow(c), span(c.SinceMS)))
	} else if !held(c) && len(c.Instances) > 0 {
		parts[0] += " since " + since(now, c.Instances[0].SinceMS)
	}
	parts = append(parts, fmt.Sprintf("priority %d", c.Priority))
	if len(equals) > 0 {
		parts[len(parts)-1] += " (the same as " + strings.Join(equals, " and ") + ", so neither preempts the other)"
	}
	if c.Token > 0 && p.verbose {
		parts = append(parts, fmt.Sprintf("fencing token %d", c.Token))
	}
	if c.Guards != "" {
		parts = append(parts, "guarded services "+c.Guards)
		if c.Strays > 0 {
			parts = append(parts, "stopped "+times(c.Strays)+" because somebody else had started them")
		}
		if c.PausedMS > 0 {
			parts = append(parts, "paused for another "+span(c.PausedMS))
		}
		if c.Role != "" {
			parts = append(parts, c.Role+" here")
		}
		if c.LastRan != "" && c.Phase != status.Held {
			parts = append(parts, "last run by "+c.LastRan)
		}
		if c.StaysOut {
			parts = append(parts, "this node STAYS OUT (it will not take over, because its data may be stale)")
		}
	}
	return strings.Join(parts, ", ")
}

// weights returns what changes the priority of an instance.
func weights(c status.Claim, in status.Instance) string {
	text := fmt.Sprintf("%d instead of %d: ", in.Priority, in.Configured)
	if in.Priority == in.Configured {
		text = fmt.Sprintf("%d as configured: ", in.Priority)
	}
	if len(c.Instances) > 1 {
		text = in.Name + ": " + text
	}
	return text + strings.Join(in.Weights, ", ")
}

func instance(in status.Instance) string {
	text := fmt.Sprintf("%s (VRID %d): %s, priority %d, for %s", in.Name, in.VRID, in.State, in.Priority, span(in.SinceMS))
	if in.Fault != "" {
		text += ": " + in.Fault
	}
	return text
}

func conflict(c status.Conflict) string {
	return fmt.Sprintf("%s is using %s too (last seen %s ago; times seen: %d)", c.Station, c.Address, span(c.LastMS), c.Count)
}

// leaving is the phase in which a node removes the VIPs and stops the guarded services.
const leaving = "leaving"

// doingNow says what this node is doing with a resource group that it is taking or releasing.
func doingNow(c status.Claim) string {
	if c.Phase == leaving {
		return "releasing the VIP"
	}
	return c.Phase
}

// releaser returns the node that is still releasing a resource group that has no new holder yet; empty: there is none.
func releaser(s status.Snapshot, c status.Claim) string {
	switch {
	case c.Holder != "" && c.Holder != s.Node:
		return ""
	case c.Phase == leaving:
		return s.Node
	}
	return c.LettingGo
}

func beingReleased(s status.Snapshot, c status.Claim) string {
	return c.Name + ": being released by " + releaser(s, c) + "; no other node is known to hold it yet"
}
