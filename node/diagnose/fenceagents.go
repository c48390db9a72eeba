package diagnose

import (
	"slices"
	"strings"

	"github.com/solovip/solovip/health"
)

// This file reports fence agents that do not work. In mode veto with on_isolation fence, a backup takes nothing from an unreachable holder
// until an agent has switched that holder off. Everywhere else an agent only shortens a wait, so its failure is a warning.

// FenceAgent is the state of one fence agent for one peer.
type FenceAgent struct {
	Peer, Program string
	Broken        bool // its last tests have failed
}

// Target is a peer that this node would have to switch off before it could take a claim.
type Target struct {
	Name       string
	ShotFailed bool // this node has tried that, and has not heard the peer since
}

const repairAgent = "journalctl -u solovip --grep 'fence agent'; after the repair: solovip reload"

//nolint:gochecknoglobals // a table
var (
	agentBroken  = Row{health.FenceAgent, health.OK, "the fence agent {1} cannot read the power status of {about}", repairAgent}
	agentsBroken = Row{
		health.FenceAgent, health.Degraded,
		"this node cannot switch {about} off, because {1} cannot read its power status", repairAgent,
	}
	agentMissing = Row{
		health.FenceAgent, health.Degraded,
		"this node cannot switch {about} off, because it has no fence agent for that node",
		"add an agent block with `node {about}` to the fencing block; then: solovip reload",
	}
	shotFailed = Row{
		health.FenceAgent, health.Degraded,
		"this node has failed to switch {about} off with {1}", "journalctl -u solovip --grep 'fence agent'",
	}
)

// fenceAgents returns the problems of this node's fence agents.
func (n *Node) fenceAgents() []health.Problem {
	var all hostProblems
	var told []string // the peers whose agents are named in a problem already
	for _, target := range n.Targets {
		programs, anyWorks := n.agentsFor(target.Name)
		row := agentsBroken
		switch {
		case len(programs) == 0:
			row = agentMissing
		case target.ShotFailed:
			row = shotFailed
		case anyWorks:
			continue
		}
		all.add(health.BlocksFailover, row, subject{about: target.Name}, agentsInWords(programs))
		told = append(told, target.Name)
	}
	for _, a := range n.FenceAgents {
		if a.Broken && !slices.Contains(told, a.Peer) {
			all.add(spares, agentBroken, subject{about: a.Peer}, a.Program)
		}
	}
	return all.list
}

func (n *Node) agentsFor(peer string) (programs []string, anyWorks bool) {
	for _, a := range n.FenceAgents {
		if a.Peer == peer {
			programs = append(programs, a.Program)
			anyWorks = anyWorks || !a.Broken
		}
	}
	return slices.Compact(programs), anyWorks
}

func agentsInWords(programs []string) string {
	if len(programs) == 1 {
		return "the fence agent " + programs[0]
	}
	return "the fence agents " + strings.Join(programs, " and ")
}

// unfenced returns the problem because of which this node cannot switch off an unreachable peer.
func (n *Node) unfenced(found problems) (p health.Problem, exists bool) {
	i := slices.IndexFunc(found, func(p health.Problem) bool {
		return p.Kind == health.FenceAgent && p.Level != health.OK && p.Member == n.Name && !n.peer(p.About).active()
	})
	if i < 0 {
		return p, false
	}
	return found[i], true
}
