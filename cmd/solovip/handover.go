package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/status"
)

func handoverCommand() *cli.Command {
	return &cli.Command{
		Name:      "handover",
		ArgsUsage: "[GROUP]",
		Flags: []cli.Flag{
			launch.RunDirFlag(), yesFlag(),
			&cli.StringFlag{Name: "to", Usage: "move the VIP to `NODE`, whichever node holds it now (default: from this node to the " +
				"best backup)"},
		},
		Action: handOver,
	}
}

func handOver(c *cli.Context) error {
	name, err := claimArgument(c)
	if err != nil {
		return err
	}
	s, err := snapshot(c)
	if err != nil {
		return err
	}
	if err := checkClaim(s, name); err != nil {
		return err
	}
	if to := c.String("to"); to != "" {
		if err := checkNode(s, to); err != nil {
			return err
		}
	}
	claim := claimNamed(s, name)
	m := move{claim: name, from: s.Node, to: c.String("to"), token: claim.Token}
	source := "this node"
	if claim.Phase == status.Idle {
		m.from = claim.Holder
		source = cmp.Or(claim.Holder, "its holder")
	}
	willBeRefused := claim.Phase == status.Idle && m.to == "" // the node says who holds it
	if !willBeRefused && m.from != m.to {
		question := fmt.Sprintf("%s from %s to %s.", whatMoves(s, name), source, cmp.Or(m.to, "another node"))
		warning := func(now status.Snapshot) string { return moveWarning(now, name, m.to) }
		if err := confirmMove(c, s, question, warning); err != nil {
			return err
		}
	}
	err = operatePatiently(c, func(ctx context.Context, client *control.Client) (string, error) {
		return client.Handover(ctx, name, m.to)
	}, m.follow, m.isStopping)
	switch {
	case m.startsOn == "" || !errors.Is(err, errUnfinished):
		return cmp.Or(err, m.err)
	case m.serviceFails:
		return m.serviceError()
	}
	_, err = fmt.Fprintf(c.App.Writer, "%s is held by %s, where its service is still starting. Follow it with: solovip status --watch\n",
		name, m.startsOn)
	return err
}

// claimNamed returns the claim of that name; zero: there is none.
func claimNamed(s status.Snapshot, name string) status.Claim {
	i := slices.IndexFunc(s.Claims, func(c status.Claim) bool { return c.Name == name })
	if i < 0 {
		return status.Claim{}
	}
	return s.Claims[i]
}

// move is a handover as this node sees it. This node may be its source, its target or neither.
type move struct {
	claim, from, to string
	token           arbiter.Token // with which the source has held it
	left            bool          // this node has let go
	startsOn        string        // the node that has taken the claim, while its guarded services are starting
	serviceFails    bool          // they had failed in the last status, or that node had given the claim up
	err             error
}

// follow takes the next status, and returns the outcome once there is one.
func (m *move) follow(s status.Snapshot) (outcome string, over bool) {
	if m.from == m.to {
		return "", true
	}
	claim := claimNamed(s, m.claim)
	if m.from == s.Node {
		m.left = m.left || claim.Phase != status.Held
	}
	switch {
	case m.startsOn != "":
		return m.followService(s, claim)
	case m.left && claim.Phase == status.Held:
		m.err = fmt.Errorf("the handover did not last, and this node holds %s again: 'solovip status' says why", m.claim)
		return "", true
	case slices.ContainsFunc(s.Peers, m.isBackAt):
		m.err = fmt.Errorf("the handover did not last, and %s has moved back to %s: 'solovip status' says why", m.claim, m.from)
		return "", true
	}
	_, atPeer := moved(s, m.claim)
	arrived := claim.Holder != m.from && (atPeer || claim.Phase == status.Held)
	if !arrived {
		return "", false
	}
	if claim.Guards == "" {
		return m.claim + " is held by " + claim.Holder, true
	}
	m.startsOn = claim.Holder
	return m.followService(s, claim)
}

// followService waits for the guarded services on the new holder. Clients get nothing from a VIP until those run. A start that fails
// is not the end yet, because the holder may restart the service. The move has failed once a different node holds the claim.
func (m *move) followService(s status.Snapshot, claim status.Claim) (outcome string, over bool) {
	if claim.Holder != m.startsOn {
		m.serviceFails = true
		if claim.Holder != "" {
			m.err = m.serviceError()
		}
		return "", m.err != nil
	}
	condition := conditionOnHolder(s, claim)
	m.serviceFails = condition == arbiter.Failing
	return m.claim + " is held by " + m.startsOn + ", and its service is running", condition == arbiter.Serving
}

func (m *move) serviceError() error {
	return fmt.Errorf("%s has moved to %s, but its service did not start there: 'solovip events' says why, "+
		"and 'solovip status' shows whether clients are served now", m.claim, m.startsOn)
}

// conditionOnHolder returns whether the guarded services run on the claim's holder.
func conditionOnHolder(s status.Snapshot, claim status.Claim) arbiter.Condition {
	for _, p := range s.Peers {
		for _, r := range p.Claims {
			if p.Name == claim.Holder && r.Claim == claim.Name {
				return r.Services
			}
		}
	}
	return claim.Condition
}

// isBackAt reports whether the peer is the source, and has taken the claim anew.
func (m *move) isBackAt(p status.Peer) bool {
	anew := func(r arbiter.ClaimReport) bool { return r.Claim == m.claim && r.Holds && r.Token > m.token }
	return p.Name == m.from && slices.ContainsFunc(p.Claims, anew)
}

// isStopping reports whether the move waits for guarded services to stop, here or on the source.
func (m *move) isStopping(c status.Claim) bool {
	onPeer := c.Name == m.claim && c.Phase == status.Idle && c.LettingGo != ""
	return onPeer || stopsServices(c)
}
