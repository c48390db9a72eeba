package diagnose

import (
	"strings"

	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/internal/text/shellword"
)

// This file finds the problems that a node has by itself, whatever the other members do, and picks a remedy for each. The node sends them
// to the others in its reports. The texts are in table.go.
//
// A node is fenced when it has had to give a claim up, for example on losing its permission, and takes nothing until that is cleared.

// maxLocal is roughly how many problems Local returns at most. A thousand claims could otherwise make a report too large to send.
const maxLocal = 64

// Local returns the problems of the node itself. Their texts must not contain values that keep changing, such as an elapsed time, because
// each change makes the node send a new report.
func Local(n *Node) []health.Problem {
	all := append(n.blockedWitness(), n.bucketTrouble()...)
	all = append(all, ofPort("", n.PortLoss)...)
	all = append(all, n.fenceAgents()...)
	if n.Standby {
		all.add(standby, subject{})
	}
	f := n.Rehearsal
	// The rehearsal is the node's periodic test of whether it could take over. Link says that the test has found a dead network port, which
	// also hurts the clients of the claims that are held here.
	if f.Link {
		all.add(linkDead, subject{}, f.Why, f.Next)
	} else if f.Why != "" {
		all.add(rehearsalFails, subject{}, f.Why, f.Next)
	}
	if n.LedgerError != "" { // the ledger is the node's history of fencings
		all.add(ledgerFails, subject{}, n.LedgerError)
	}
	w := n.Watchdog
	if w != nil && w.Trouble != "" {
		all.add(watchdogFails, subject{}, w.Mode, w.Trouble)
	}
	instances := newInstanceTally(n.Claims)
	for i := range n.Claims {
		if len(all) < maxLocal {
			all.addClaim(n, &n.Claims[i])
		}
		instances.addClaim(&all, &n.Claims[i])
	}
	return all
}

// fencingEnds says what has to happen before the claim's current fencing ends.
func (c Claim) fencingEnds() string {
	switch {
	// A fencing is Done once the addresses are verified to be off and the services to be stopped.
	case c.Fencing.Result != fencing.Done:
		return "has not finished releasing the VIP and its services"
	case c.Manual:
		return "stays fenced until an operator clears it"
	case c.CutOff:
		return "stays fenced while it cannot get permission"
	}
	return "is waiting for the fencing to clear automatically"
}

func (all *problems) addClaim(n *Node, c *Claim) {
	for _, conflict := range c.Conflicts {
		// Another host uses a VIP that is held here. Rival names a member that sends VRRP adverts with a higher priority, and so is
		// probably that host.
		if c.Rival != "" {
			all.add(rivalMember, subject{member: c.Rival, claim: c.Name, about: conflict.Address}, n.Name)
		} else {
			all.add(addressConflict, subject{claim: c.Name, about: conflict.Address}, conflict.Station)
		}
	}
	s := c.Services
	if s.Problem != (Row{}) {
		all.add(s.Problem, subject{claim: c.Name, about: strings.Join(s.IDs, " ")}, s.Names, s.Detail, s.command(c.Name),
			quote.Duration(s.Limit))
	}
	if c.Releasing {
		all.add(stillReleasing, subject{claim: c.Name})
	}
	// Discarded is set if this node rejects the holder's adverts, for example because of a wrong password.
	d := c.Discarded
	if d != nil {
		all.add(advertsDiscarded, subject{claim: c.Name}, d.Source.String(), d.Why)
	}
	if c.Fencing != nil {
		all.add(c.fencingRow(), subject{claim: c.Name}, c.Fencing.Cause.InWords(), c.fencingEnds())
	}
	for _, failed := range c.Health {
		all.addHealth(n, c.Name, failed)
	}
}

// fencingRow returns the message and the remedy (a Row of table.go) for a fenced claim. It suggests `solovip fence clear` only if the node
// has finished releasing and could get permission again, because clearing would otherwise change nothing.
func (c Claim) fencingRow() Row {
	// CutOff means that nobody who could give this node permission is reachable.
	clearingHelps := c.Fencing.Result == fencing.Done && !c.CutOff
	switch {
	case c.Rescuable: // the claim has no known holder, and only a forced takeover would give it one
		return fenced.remedy("only if all unreachable members are powered off: solovip take {claim}")
	case !clearingHelps:
		return fenced.remedy("solovip fence why {claim}")
	case !c.Manual: // the fencing has an end time, so it needs no operator
		return fenced.remedy("wait for the fencing to clear by itself (clear_after), or clear it now: solovip fence clear {claim}")
	}
	return fenced
}

// command returns the command to suggest for a problem with the services. If their start waits for unreachable nodes (Unheard), that is a
// forced takeover. Otherwise it is `systemctl status` for the units in s.IDs, or else for a unit that the services' names or the error text
// mention. Without any unit, the command shows solovip's own log.
func (s Services) command(claim string) string {
	if len(s.Unheard) > 0 {
		return IfOff(s.Unheard) + ": solovip take " + shellword.Quote(claim)
	}
	namesUnits := len(s.IDs) > 0 && strings.HasSuffix(s.IDs[len(s.IDs)-1], ".service")
	if namesUnits {
		words := []string{"systemctl status"}
		for _, unit := range s.IDs {
			words = append(words, shellword.Quote(unit))
		}
		return strings.Join(words, " ")
	}
	unit := quote.Unit(s.Names + " " + s.Detail)
	if unit != "" {
		return "systemctl status " + shellword.Quote(unit)
	}
	return "journalctl -u solovip"
}
