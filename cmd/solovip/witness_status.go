package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/status"
)

// witnessOf returns a client for the witness, if one runs with this run directory and no node does; else nil.
func witnessOf(runDir string) *control.Client {
	if _, err := control.Dial(runDir); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	client, err := control.DialWitness(runDir)
	if err != nil {
		return nil
	}
	return client
}

// showWitness prints the status of a witness, and returns its verdict as an exit code. With --watch it keeps printing until it is
// interrupted.
func showWitness(c *cli.Context, client *control.Client) error {
	s := screen{out: c.App.Writer, json: c.Bool("json"), watch: c.Bool("watch")}
	s.width, s.terminal = terminalWidth(c.App.Writer)
	if s.watch {
		ctx, stop := signal.NotifyContext(c.Context, os.Interrupt, syscall.SIGTERM)
		defer stop()
		return s.followWitness(ctx, client)
	}
	snap, err := client.Witness(c.Context)
	if err != nil {
		return err
	}
	if err := s.printWitness(snap); err != nil {
		return err
	}
	return judged(snap.Sum().Verdict)
}

// followWitness prints the status every second until ctx ends. On a terminal it continues when the daemon ends, so that a restart can
// be watched.
func (s *screen) followWitness(ctx context.Context, client *control.Client) error {
	again := time.NewTicker(retryEvery)
	defer again.Stop()
	for {
		snap, err := client.Witness(ctx)
		switch {
		case ctx.Err() != nil:
			return nil // the end of ctx is no error
		case err == nil:
			err = s.printWitness(snap)
		case s.terminal && !s.json:
			err = s.draw(fmt.Sprintf("%v\n", err))
		}
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-again.C:
		}
	}
}

func (s *screen) printWitness(snap control.WitnessSnapshot) error {
	if s.json {
		return s.encode(snap)
	}
	if s.terminal {
		s.width, _ = terminalWidth(s.out) // the window may have changed
	}
	return s.write(text.Verdict(snap.Sum(), "", s.width) + witnessedClients(snap.Sum()) + "\n" + witnessText(snap))
}

// shownVIPs is how many VIPs of a claim the status of a witness shows.
const shownVIPs = 3

// witnessText returns the rest of the status for people: who holds the claims, and each member.
func witnessText(s control.WitnessSnapshot) string {
	var out strings.Builder
	claims := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	members := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(claims, "CLUSTER\tRESOURCE GROUP\tHELD BY\tVIP") // a strings.Builder never fails
	_, _ = fmt.Fprintln(members, "CLUSTER\tMEMBER\tADDRESS\tREACHABLE\tLAST MESSAGE\tVERSION\tREPORTS")
	for _, c := range s.Clusters {
		c.Name = clusterLabel(s.Clusters, c)
		for _, claim := range c.Claims {
			holder := cmp.Or(strings.Join(claim.Holders, " AND "), "NOBODY")
			vips := cmp.Or(status.Claim{VIPs: claim.VIPs}.VIPsInWords(shownVIPs), "-")
			_, _ = fmt.Fprintf(claims, "%s\t%s\t%s\t%s\n", c.Name, claim.Name, holder, vips) // as above
		}
		for _, m := range c.Members {
			alive, heard := "NO", "never"
			if m.Alive {
				alive = "yes"
			}
			if m.HeardMS >= 0 {
				heard = quote.Milliseconds(m.HeardMS) + " ago"
			}
			says := []string{"-"}
			if len(m.Claims) > 0 {
				says = text.Reports(m.Claims)
			}
			if !m.Alive && len(m.Claims) > 0 {
				says[0] = "last said: " + says[0]
			}
			_, _ = fmt.Fprintf(members, "%s\t%s\t%v\t%s\t%s\t%s\t%s\n", c.Name, m.Name, m.Address, alive, heard, cmp.Or(m.Version, "-"), says[0]) // as above
			for _, more := range says[1:] {
				_, _ = fmt.Fprintf(members, "%s\t\t\t\t\t\t%s\n", c.Name, more) // as above
			}
		}
	}
	_ = claims.Flush() // as above
	out.WriteString("\n")
	_ = members.Flush()
	for _, c := range s.Clusters {
		if c.Failover != nil && (!c.Failover.Ready || c.Verdict != health.Down) { // "ready" would read as a denial of the outage
			if of := s.Of(c); of != "" {
				fmt.Fprintf(&out, "\nVIPs%s:", of)
			}
			fmt.Fprintf(&out, "\n%v\n", c.Failover)
		}
		if note := c.Formats.Note(); note != "" {
			fmt.Fprintf(&out, "\nupgrade%s: %s\n", s.Of(c), note)
		}
	}
	etcd := "this witness runs no etcd, and only votes"
	if len(s.Etcd) > 0 {
		etcd = "etcd at " + strings.Join(s.Etcd, " ")
	}
	clusters := "clusters"
	if len(s.Clusters) == 1 {
		clusters = "cluster"
	}
	fmt.Fprintf(&out, "\nwitness of %d %s (solovip %s); %s\n", len(s.Clusters), clusters, cmp.Or(s.Version, "of an unknown version"), etcd)
	return out.String()
}

// witnessedClients returns the line that says whether clients are served, as far as the nodes' reports show it.
func witnessedClients(j status.Judgement) string {
	switch j.Verdict {
	case health.Down:
		return "some or all clients are NOT being served, as far as the witness can tell\n"
	case health.TwoHolders:
		return "clients may reach the wrong host, because two hosts are using a VIP\n"
	case health.Degraded, health.Unsafe:
		return "the witness knows of no outage for clients\n"
	case health.OK:
	}
	return ""
}
