package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/cmd/internal/split"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/status"
)

// Default ports, for hosts whose configuration does not name others.
const (
	usualMeshPort    = 7946
	usualWitnessPort = 2379
)

// recovery is how long a node is followed after a cut until it is back in its old state.
const recovery = 15 * time.Second

func splitCommand() *cli.Command {
	return &cli.Command{
		Name: "split",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "block", Usage: "the `KINDS` of traffic to drop, separated by commas: vrrp, mesh, witness, ip " +
				"(except SSH), arp, all (ip and arp)"},
			&cli.StringSliceFlag{Name: "peer", Usage: "drop traffic between this host and `HOST`: an address, a member name or a DNS " +
				"name; may be repeated"},
			&cli.DurationFlag{Name: "for", Usage: "drop traffic for `TIME`, such as 30s; the kernel then restores the traffic, " +
				"even if this command has died"},
			&cli.BoolFlag{Name: "long", Usage: fmt.Sprintf("allow traffic to be dropped for longer than %s",
				quote.Duration(split.LongAfter))},
			&cli.StringFlag{Name: "direction", Value: string(split.Both), Usage: "the `DIRECTION` of the " +
				"packets to drop: in, out or both"},
			&cli.BoolFlag{Name: "dry-run", Usage: "print the rules as nft text and change nothing"},
			&cli.BoolFlag{Name: "end", Usage: "stop dropping traffic now, before the time is up"},
			&cli.StringFlag{Name: "use-file", Aliases: []string{"f"}, Value: launch.DefaultFile, Usage: "take names and ports from the configuration `FILE`"},
			launch.ConfigIDFlag(), launch.RunDirFlag(), yesFlag(),
		},
		Action: func(c *cli.Context) error {
			if c.Bool("end") {
				return endSplit(c)
			}
			d, err := drillOf(c)
			if err != nil {
				return cli.Exit(err, exitUsage)
			}
			if c.Bool("dry-run") {
				_, err := fmt.Fprint(c.App.Writer, d.cut.Text())
				return errors.Join(err, d.printWarnings(c.App.ErrWriter))
			}
			return performSplit(c, d)
		},
	}
}

func endSplit(c *cli.Context) error {
	left, err := split.InForce()
	if err != nil {
		return err
	}
	if err := split.End(); err != nil {
		return err
	}
	said := "`solovip split` is not blocking any traffic on this host"
	if left > 0 {
		said = fmt.Sprintf("traffic is restored; the cut would have lasted another %s", quote.Duration(left))
	}
	_, err = fmt.Fprintln(c.App.Writer, said)
	return err
}

// cutOf returns as much of a cut as the flags alone tell.
func cutOf(c *cli.Context) (split.Cut, error) {
	cut := split.Cut{Way: split.Way(c.String("direction")), For: c.Duration("for")}
	for kind := range strings.SplitSeq(c.String("block"), ",") {
		if kind = strings.TrimSpace(kind); kind != "" {
			cut.Block = append(cut.Block, split.Traffic(kind))
		}
	}
	switch {
	case len(cut.Block) == 0:
		return cut, errors.New("specify the traffic to drop, for example --block vrrp,mesh,witness")
	case len(c.StringSlice("peer")) == 0:
		return cut, errors.New("specify the other host: --peer HOST")
	case !c.IsSet("for"):
		return cut, errors.New("set a time limit: --for 30s")
	case cut.For > split.LongAfter && !c.Bool("long"):
		return cut, fmt.Errorf("%s is a long time to block traffic: add --long to confirm", quote.Duration(cut.For))
	}
	return cut, nil
}

// drillOf turns the command line into a drill that keeps the operator's SSH session alive.
func drillOf(c *cli.Context) (*drill, error) {
	cut, err := cutOf(c)
	if err != nil {
		return nil, err
	}
	cfg, err := splitConfig(c)
	if err != nil {
		return nil, err
	}
	ssh, err := split.FindSSH(os.Getenv("SSH_CONNECTION"))
	if err != nil {
		return nil, err
	}
	cut.SSH = ssh.Ports
	cut.MeshPort, cut.WitnessPorts = splitPorts(cfg)
	d := &drill{cut: cut, cfg: cfg}
	if cfg != nil && cfg.Cluster != nil {
		d.cluster = *cfg.Cluster
	}
	d.warnOfTwoHolders(drillMode(c, cfg))
	if err := d.findPeers(c.Context, c.StringSlice("peer")); err != nil {
		return nil, err
	}
	if err := d.cut.Validate(); err != nil {
		return nil, err
	}
	d.warnOfTheWitness(c.Context)
	d.warnOfOpenPaths()
	return d, ssh.Survives(d.cut)
}

// splitConfig returns the configuration; nil if the default file does not exist, as on a host that runs keepalived.
func splitConfig(c *cli.Context) (*config.Config, error) {
	file := c.String("use-file")
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) && !c.IsSet("use-file") {
		return nil, nil //nolint:nilnil // having none is no error
	}
	return loadConfig(c, file)
}

// splitPorts returns the ports of the mesh and of the etcd members of the witness.
func splitPorts(cfg *config.Config) (mesh uint16, witness []uint16) {
	mesh = usualMeshPort
	if cfg != nil && cfg.Cluster != nil {
		mesh = cfg.Cluster.MeshPort
	}
	if cfg != nil && cfg.Witness != nil {
		for _, endpoint := range cfg.Witness.Endpoints {
			u, err := url.Parse(endpoint)
			if err != nil {
				continue // it was checked when the configuration was loaded
			}
			if port, err := strconv.ParseUint(u.Port(), 10, 16); err == nil {
				witness = append(witness, uint16(port))
			}
		}
		slices.Sort(witness)
		witness = slices.Compact(witness)
	}
	if len(witness) == 0 {
		witness = []uint16{usualWitnessPort}
	}
	return mesh, witness
}

// performSplit asks for confirmation, cuts, and follows the node until the cut is over and the node has recovered.
func performSplit(c *cli.Context, d *drill) error {
	cut := d.cut
	ctx, stop := signal.NotifyContext(c.Context, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	f := follower{c: c}
	if err := f.say("before"); err != nil {
		return err
	}
	before := f.last
	if err := d.printWarnings(c.App.ErrWriter); err != nil {
		return err
	}
	ports := make([]string, len(cut.SSH))
	for i, p := range cut.SSH {
		ports[i] = strconv.Itoa(int(p))
	}
	effect := fmt.Sprintf("From now on, %s. SSH stays open (TCP %s).", cut, strings.Join(ports, ", "))
	if err := confirm(c, effect); err != nil {
		return err
	}
	if err := cut.Apply(); errors.Is(err, split.ErrInForce) {
		return fmt.Errorf("%w: wait, or end it with 'solovip split --end'", err)
	} else if err != nil {
		return err
	}
	f.begun = time.Now()
	if _, err := fmt.Fprintf(c.App.Writer,
		"traffic is now blocked; the kernel will restore it at %s\n", f.begun.Add(cut.For).Format(time.TimeOnly)); err != nil {
		return errors.Join(err, split.End())
	}
	during, cancel := context.WithTimeout(ctx, cut.For)
	defer cancel()
	err := f.follow(during, func(string) bool { return false })
	<-during.Done()
	if err := errors.Join(err, split.End()); err != nil {
		return err
	}
	said := "over"
	if ctx.Err() != nil {
		said = "ended early"
		stop() // a second signal ends this command at once
	}
	if _, err := fmt.Fprintf(c.App.Writer, "%s after %.1f s\n", said, time.Since(f.begun).Seconds()); err != nil {
		return err
	}
	after, cancel := context.WithTimeout(context.WithoutCancel(ctx), recovery)
	defer cancel()
	if err := f.follow(after, func(now string) bool { return now == before }); err != nil {
		return err
	}
	if err := f.say("after"); err != nil || before == "" {
		return err
	}
	_, err = fmt.Fprint(c.App.Writer, f.course.summary(time.Now(), f.last == before), d.blindSpot())
	return err
}

// follower prints the output of fence status before and after a cut, and some lines whenever the node's state changes.
type follower struct {
	c      *cli.Context
	begun  time.Time
	course course
	last   string // summary of the last output; empty: no node answers
}

// say prints the present state of the node.
func (f *follower) say(when string) error {
	client, err := control.Dial(f.c.String("run-dir"))
	var snap status.Snapshot
	if err == nil {
		snap, err = client.Snapshot(f.c.Context)
	}
	if err != nil {
		f.last = ""
		_, err := fmt.Fprintf(f.c.App.Writer, "--- %s: %v\n", when, err)
		return err
	}
	f.last = inShort(snap)
	f.course.note(time.Now(), snap)
	width, _ := terminalWidth(f.c.App.Writer)
	_, err = fmt.Fprintf(f.c.App.Writer, "--- %s\n%s\n", when, text.Fence(snap, width))
	return err
}

// changed prints the verdict, and the claims that have another holder.
func (f *follower) changed(when string, snap status.Snapshot) error {
	f.last = inShort(snap)
	moved := f.course.note(time.Now(), snap)
	_, err := fmt.Fprintf(f.c.App.Writer, "--- %s\n%s: %s\n%s", when, strings.ToUpper(snap.Verdict.String()), snap.Why, moved)
	return err
}

// follow prints each change until ctx ends, the node is gone, or enough returns true for the present state. Without
// a node it returns at once.
func (f *follower) follow(ctx context.Context, enough func(string) bool) error {
	client, err := control.Dial(f.c.String("run-dir"))
	if err != nil {
		return nil //nolint:nilerr // say has reported it
	}
	var failed error
	errEnough := errors.New("enough")
	_ = client.Watch(ctx, func(snap status.Snapshot) error { // say reports at the end that the node is gone
		now := inShort(snap)
		if now != f.last {
			if failed = f.changed("after "+quote.Duration(time.Since(f.begun)), snap); failed != nil {
				return failed
			}
		}
		if enough(now) {
			return errEnough
		}
		return nil
	})
	return failed
}

// inShort returns the part of a status whose change is printed: how safe the node is, and who holds what.
func inShort(s status.Snapshot) string {
	var b strings.Builder
	b.WriteString(s.Verdict.String())
	for _, c := range s.Claims {
		fmt.Fprintf(&b, " %s:%s:%s:%v", c.Name, c.Phase, c.Holder, c.Fenced != nil)
	}
	return b.String()
}
