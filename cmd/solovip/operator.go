package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/status"
)

// moveLimit is how long the outcome of a command is waited for. It is as long as a node tries to change the members: see
// permission.ChangeWithin. The time in which guarded services stop does not count.
const moveLimit = 30 * time.Second

var errUnfinished = fmt.Errorf("the operation has not finished after %s: 'solovip status' shows the current state",
	quote.Duration(moveLimit))

// whatMoves begins the question before a handover.
func whatMoves(s status.Snapshot, claim string) string {
	if slices.ContainsFunc(s.Claims, func(c status.Claim) bool { return c.Name == claim && c.Guards != "" }) {
		return claim + " and its guarded services will move"
	}
	return claim + " will move"
}

// moved returns who holds the claim, once that is another node.
func moved(s status.Snapshot, claim string) (string, bool) {
	for _, c := range s.Claims {
		if _, err := netip.ParseAddr(c.Holder); err == nil {
			continue // only an advert is known, which may be the last one of a former holder
		}
		if c.Name == claim && c.Phase == status.Idle && c.Holder != "" && c.Holder != s.Node && !prepares(s, c) {
			return fmt.Sprintf("%s is held by %s", claim, c.Holder), true
		}
	}
	return "", false
}

// prepares reports whether the holder of a claim has no address yet, because guards come before it.
func prepares(s status.Snapshot, c status.Claim) bool {
	for _, p := range s.Peers {
		if p.Name == c.Holder && p.Alive == "yes" && slices.ContainsFunc(p.Claims, func(r arbiter.ClaimReport) bool { return r.Claim == c.Name && r.State == "BACKUP" }) {
			return true
		}
	}
	return false
}

func standbyCommand() *cli.Command {
	return &cli.Command{
		Name:      "standby",
		ArgsUsage: "on|off",
		Flags:     []cli.Flag{launch.RunDirFlag(), yesFlag()},
		Action: func(c *cli.Context) error {
			on := c.Args().First() == "on"
			if on {
				s, _ := snapshot(c) // if the daemon does not answer, the command itself says so
				const question = "This node will hand over all its VIPs, and take none until you run 'solovip standby off'."
				if err := confirmMove(c, s, question, standbyWarning); err != nil {
					return err
				}
			}
			return standby(c, on)
		},
	}
}

// standby begins or ends standby, and waits until this node holds nothing.
func standby(c *cli.Context, on bool) error {
	return operate(c, func(ctx context.Context, client *control.Client) (string, error) {
		return client.Standby(ctx, on)
	}, func(s status.Snapshot) (string, bool) {
		if !on {
			return "", true
		}
		return holdsNothing(s)
	})
}

func takeCommand() *cli.Command {
	return &cli.Command{
		Name:      "take",
		ArgsUsage: "[GROUP]",
		Flags: []cli.Flag{launch.RunDirFlag(), yesFlag(), &cli.BoolFlag{
			Name: "forged", Usage: "take over even if packets still arrive from the address of a powered-off node (use only if you " +
				"believe they are forged)",
		}},
		Action: func(c *cli.Context) error {
			claim, err := claimArgument(c)
			if err != nil {
				return err
			}
			s, err := snapshot(c)
			if err != nil {
				return err
			}
			if err := checkClaim(s, claim); err != nil {
				return err
			}
			off := unheard(s, claim)
			effect := fmt.Sprintf("This node will take %s. All other members are reachable.", claim)
			if len(off) > 0 {
				effect = fmt.Sprintf("This node will take %s. You confirm that these hosts are powered off, or hold no VIP: %s. "+
					"If one of them still holds a VIP, there will be two holders.",
					claim, strings.Join(off, ", "))
			}
			if slices.ContainsFunc(s.Claims, func(of status.Claim) bool { return of.Name == claim && of.StartsInMS > 0 }) && len(off) > 0 {
				effect = fmt.Sprintf("This node will start the guarded services of %s now. You confirm that these hosts are powered "+
					"off: %s. If one of them is still powered on, a service may run on two nodes at once.",
					claim, strings.Join(off, ", "))
			}
			if err := confirm(c, effect); err != nil {
				return err
			}
			return take(c, control.TakeRequest{Claim: claim, Off: off, Forged: c.Bool("forged")})
		},
	}
}

// take sends the request, and waits until a node holds the claim, or until this one needs another word of the operator.
func take(c *cli.Context, r control.TakeRequest) error {
	var undecided error
	err := operate(c, func(ctx context.Context, client *control.Client) (string, error) {
		return client.Take(ctx, r)
	}, func(s status.Snapshot) (string, bool) {
		for _, claim := range s.Claims {
			switch {
			case claim.Name != r.Claim:
			case claim.Phase == status.Held:
				return r.Claim + " is held by this node", true
			case claim.Undecided:
				undecided = fmt.Errorf("%s is not served yet, because a powered-off node may have newer data. "+
					"Only if this node has the newest data, run: solovip guard clear %s",
					r.Claim, shellword.Quote(r.Claim))
				return "", true
			}
		}
		return moved(s, r.Claim) // a living node was faster
	})
	return cmp.Or(err, undecided)
}

// snapshot returns the status of the node on this host.
func snapshot(c *cli.Context) (status.Snapshot, error) {
	return snapshotAt(c.Context, c.String("run-dir"))
}

// unheard returns the members that the node does not hear, and the address of a holder that is known only by its
// adverts, because anybody can send those.
func unheard(s status.Snapshot, claim string) []string {
	var names []string
	for _, p := range s.Peers {
		if !p.Heard {
			names = append(names, p.Name)
		}
	}
	for _, c := range s.Claims {
		if _, err := netip.ParseAddr(c.Holder); c.Name == claim && err == nil {
			names = append(names, c.Holder)
		}
	}
	return names
}

func trustWitnessCommand() *cli.Command {
	return &cli.Command{
		Name:  "trust-witness",
		Flags: []cli.Flag{launch.RunDirFlag(), yesFlag()},
		Action: func(c *cli.Context) error {
			if err := confirm(c, "You confirm that every node that 'solovip status' does not show as reachable is powered off, or "+
				"holds no VIP. If one of them still holds a VIP, there will be two holders."); err != nil {
				return err
			}
			return operate(c, func(ctx context.Context, client *control.Client) (string, error) {
				return client.TrustWitness(ctx)
			}, func(status.Snapshot) (string, bool) { return "", true })
		},
	}
}

// stopsServices reports whether the node is letting go of the claim, and waits for its guarded services to stop in order.
func stopsServices(c status.Claim) bool {
	return c.Guards == status.GuardsStopping && c.Phase != status.Idle && c.Phase != status.Held && c.Fenced == nil
}

func holdsNothing(s status.Snapshot) (string, bool) {
	for _, c := range s.Claims {
		if c.Phase != status.Idle {
			return "", false
		}
	}
	return "this node holds no VIP", true
}

func yesFlag() cli.Flag {
	return &cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask for confirmation"}
}

// confirm prints the effect and asks for confirmation, unless --yes is given. Without a terminal --yes is required.
func confirm(c *cli.Context, effect string) error {
	if c.Bool("yes") {
		return nil
	}
	if !isTerminal(c.App.Reader) {
		return cli.Exit("Nothing was done: add --yes to confirm, because there is no terminal to ask on.\nIf you confirm: "+effect,
			exitUsage)
	}
	if _, err := fmt.Fprintf(c.App.Writer, "%s Go on? [y/N] ", effect); err != nil {
		return err
	}
	if !readYes(c.App.Reader) {
		return cli.Exit("nothing was done", exitFailed)
	}
	return nil
}

// confirmMove asks before VIPs are moved. warning says what clients would lose in a given state of the cluster. The question may
// stay open while a backup fails, so an answer that was given without a warning does not count if one is due by then.
func confirmMove(c *cli.Context, before status.Snapshot, question string, warning func(status.Snapshot) string) error {
	shown := warning(before)
	if err := confirm(c, question+shown); err != nil {
		return err
	}
	if c.Bool("yes") || shown != "" {
		return nil
	}
	now, _ := snapshot(c) // if the daemon does not answer, the command itself says so
	if due := warning(now); due != "" {
		return errors.New("nothing was done, because the cluster has changed while this command was waiting for your answer." + due)
	}
	return nil
}

// readYes reports whether the next line is y or yes.
func readYes(in io.Reader) bool {
	line, _ := bufio.NewReader(in).ReadString('\n') // no answer means no
	return slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(line)))
}

// operate sends a command to the node and prints its answer. Then it follows the node's status until done returns
// the outcome.
func operate(c *cli.Context, do func(context.Context, *control.Client) (string, error), done func(status.Snapshot) (string, bool)) error {
	return operatePatiently(c, do, done, stopsServices)
}

// operatePatiently is operate, whose time limit does not run while stopping is true of a claim.
func operatePatiently(
	c *cli.Context, do func(context.Context, *control.Client) (string, error),
	done func(status.Snapshot) (string, bool), stopping func(status.Claim) bool,
) error {
	client, err := control.Dial(c.String("run-dir"))
	if err != nil {
		return err
	}
	begun := time.Now()
	text, err := do(c.Context, client)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(c.App.Writer, text); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(c.Context)
	defer cancel()
	limit := time.AfterFunc(moveLimit, cancel)
	defer limit.Stop()
	var outcome string
	waits := false                // for guarded services
	errDone := errors.New("done") // ends the watch
	err = client.Watch(ctx, func(s status.Snapshot) error {
		if stops := slices.ContainsFunc(s.Claims, stopping); stops {
			waits = true
			limit.Stop()
		} else if waits {
			waits = false
			limit.Reset(moveLimit)
		}
		var ok bool
		if outcome, ok = done(s); ok {
			return errDone
		}
		return nil
	})
	switch {
	case errors.Is(err, errDone) && outcome == "":
		return nil
	case errors.Is(err, errDone):
		_, err := fmt.Fprintf(c.App.Writer, "%s, after %.1f s\n", outcome, time.Since(begun).Seconds())
		return err
	case err == nil:
		return errUnfinished
	}
	return err
}
