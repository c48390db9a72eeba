package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/cmd/internal/argument"
	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/cmd/internal/provision"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/status"
)

// configDir is the directory of an installed solovip. Tests replace it.
var configDir = filepath.Dir(launch.DefaultFile) //nolint:gochecknoglobals // a constant outside tests

// provisioning returns an action that runs on this host, and that exits with exitUsage after a provision.UsageError.
func provisioning(action func(*cli.Context, provision.Host) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		err := action(c, provision.Host{Dir: provision.Dir(configDir), RunDir: launch.DefaultRunDir, Out: c.App.Writer, ErrOut: c.App.ErrWriter})
		if errors.As(err, new(provision.UsageError)) {
			return cli.Exit(err, exitUsage)
		}
		return err
	}
}

func initCommand() *cli.Command {
	return &cli.Command{
		Name:      "init",
		ArgsUsage: "NAME=ADDRESS NAME=ADDRESS...",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "vip", Usage: "a free `ADDRESS` in the nodes' network; repeat it for VIPs that move together"},
			&cli.StringFlag{Name: "check", Usage: "with --vip: the health check `URL` that each node requests, such as http://127.0.0.1/"},
			&cli.Uint64Flag{
				Name: "router-id", Usage: "with --vip: the virtual_router_id, a `NUMBER` from 1 to 255",
				DefaultText: "a free one",
			},
			&cli.BoolFlag{Name: "no-witness", Usage: "set up two nodes without a third host (mode veto); this host is one of the nodes"},
			&cli.StringFlag{Name: "config", Value: "/etc/keepalived/keepalived.conf", Usage: "with --no-witness: the existing " +
				"keepalived.conf `FILE` to keep using"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "with --no-witness: stop keepalived without asking"},
			&cli.StringFlag{Name: "cluster", Value: "main", Usage: "the `NAME` of the cluster"},
			&cli.StringFlag{Name: "name", Usage: "the `NAME` of this host (default: its host name)"},
			&cli.StringFlag{Name: "address", Usage: "the `ADDRESS` at which the nodes reach this host (default: the source address of " +
				"the route to the nodes)"},
			&cli.BoolFlag{Name: "quorum", Usage: "choose the holder by a majority vote of all hosts (mode quorum), instead of by a " +
				"lease from this host"},
			&cli.BoolFlag{Name: "fast", Usage: "fail over in 0.7 s (timing fast); with this flag, even a one-second stall of the " +
				"holder moves the VIP"},
			&cli.Uint64Flag{
				Name: "mesh-port", Usage: "the TCP and UDP `PORT` for traffic between members, if the default port is in use",
				DefaultText: "7946",
			},
			&cli.StringFlag{Name: "bucket", Usage: "the `URL` of an S3 bucket to use as the tiebreaker instead of a third host"},
			&cli.StringFlag{Name: "bucket-credentials", Usage: "with --bucket: the `FILE` with aws_access_key_id and aws_secret_access_key"},
			&cli.StringFlag{Name: "bucket-region", Usage: "with --bucket: the bucket's `REGION` (default: " +
				"the region in an Amazon S3 URL, otherwise us-east-1)"},
			&cli.StringFlag{Name: "bucket-ca", Usage: "with --bucket: the CA certificate `FILE` for the object store (default: this " +
				"host's trusted CAs)"},
		},
		Action: provisioning(initCluster),
	}
}

func initCluster(c *cli.Context, h provision.Host) error {
	opt := provision.InitOptions{Cluster: c.String("cluster"), Quorum: c.Bool("quorum"), Name: c.String("name"), Address: c.String("address")}
	if err := cmp.Or(argument.CheckName(opt.Cluster), argument.CheckName(opt.Name)); err != nil {
		return cli.Exit(err, exitUsage)
	}
	opt.Fast = c.Bool("fast")
	if opt.Fast && (opt.Quorum || c.IsSet("bucket")) {
		return cli.Exit("--fast works only in mode lease: use it without --quorum and --bucket", exitUsage)
	}
	port := c.Uint64("mesh-port")
	if port > math.MaxUint16 || port == 0 && c.IsSet("mesh-port") || port == enrol.Port {
		return cli.Exit(fmt.Sprintf("--mesh-port must be a port from 1 to 65535, except %d, which nodes use to join",
			enrol.Port), exitUsage)
	}
	opt.MeshPort = uint16(port)
	var err error
	opt.Nodes, err = newNodes(c.Args().Slice())
	if err != nil {
		return cli.Exit(err, exitUsage)
	}
	opt.Preset, err = presetOf(c)
	if err != nil {
		return cli.Exit(err, exitUsage)
	}
	if c.Bool("no-witness") {
		return initWithoutWitness(c, h, opt)
	}
	if c.IsSet("config") {
		return cli.Exit("init accepts --config only with --no-witness. With a witness, "+
			"pass --config to `solovip join` on each node", exitUsage)
	}
	b := config.Bucket{URL: c.String("bucket"), CredentialsFile: c.String("bucket-credentials"), Region: c.String("bucket-region"), CAFile: c.String("bucket-ca")}
	switch {
	case b == config.Bucket{} && !c.IsSet("bucket"):
		return h.Init(c.Context, opt)
	case b.URL == "" || b.CredentialsFile == "":
		return cli.Exit("a bucket needs both --bucket URL and --bucket-credentials FILE", exitUsage)
	case opt.Name != "" || opt.Address != "":
		return cli.Exit("--name and --address describe a witness, so they cannot be used with --bucket", exitUsage)
	}
	return h.InitPair(c.Context, opt, b)
}

// newNodes reads the NAME=ADDRESS arguments of init.
func newNodes(args []string) (nodes []config.Member, err error) {
	for _, text := range args {
		m, err := parseMember(text)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(nodes, func(n config.Member) bool { return n.Name == m.Name || n.Addr == m.Addr }) {
			return nil, fmt.Errorf("%s: a different node already has this name or address", text)
		}
		if len(nodes) > 0 && nodes[0].Addr.Unmap().Is4() != m.Addr.Unmap().Is4() {
			return nil, fmt.Errorf("%s would not be able to reach %s, because one has an IPv4 address "+
				"and the other an IPv6 address: use the same family for all nodes. The VIPs may be of either family",
				m.Name, nodes[0].Name)
		}
		nodes = append(nodes, m)
	}
	return nodes, nil
}

// presetOf returns the values of --vip, --check and --router-id.
func presetOf(c *cli.Context) (p preset.Preset, err error) {
	for _, text := range c.StringSlice("vip") {
		vip, err := preset.ParseVIP(text)
		if err != nil {
			return p, err
		}
		p.VIPs = append(p.VIPs, vip)
	}
	if !p.IsSet() && (c.IsSet("check") || c.IsSet("router-id")) {
		return p, errors.New("--check and --router-id need --vip ADDRESS, even if that VIP is already in the nodes' keepalived.conf")
	}
	id := c.Uint64("router-id")
	if id > math.MaxUint8 || (id == 0 && c.IsSet("router-id")) {
		return p, errors.New("--router-id must be a number from 1 to 255")
	}
	p.RouterID = uint8(id)
	p.Check = c.String("check")
	if p.Check == "" && c.IsSet("check") {
		return p, errors.New("--check is empty: specify a URL such as http://127.0.0.1/")
	}
	return p, nil
}

func initWithoutWitness(c *cli.Context, h provision.Host, opt provision.InitOptions) error {
	for _, flag := range []string{"name", "address", "quorum", "fast", "bucket", "bucket-credentials", "bucket-region", "bucket-ca"} {
		if c.IsSet(flag) {
			return cli.Exit("--"+flag+" does not work with --no-witness: remove one of the two flags", exitUsage)
		}
	}
	return h.InitWithoutWitness(c.Context, opt, joinOptions(c, h))
}

func inviteCommand() *cli.Command {
	return &cli.Command{
		Name:      "invite",
		ArgsUsage: "[NAME=ADDRESS]",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "cluster", Usage: "the `NAME` of the cluster to add the node to, if this witness serves several"},
		},
		Action: provisioning(func(c *cli.Context, h provision.Host) error {
			if !c.Args().Present() {
				return h.Invite(c.Context, "")
			}
			m, err := parseMember(c.Args().First())
			if err != nil {
				return cli.Exit(err, exitUsage)
			}
			if err := h.AddNode(c.Context, c.String("cluster"), m); err != nil {
				return err
			}
			return h.Invite(c.Context, m.Name, m.Addr)
		}),
	}
}

func enrolmentCommand() *cli.Command {
	return &cli.Command{
		Name: "enrolment",
		Action: provisioning(func(c *cli.Context, h provision.Host) error {
			ctx, stop := signal.NotifyContext(c.Context, syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			return h.ServeEnrolment(ctx, launch.NewLogger(c.App.ErrWriter, launch.LogText, false, os.Getenv("JOURNAL_STREAM")))
		}),
	}
}

func joinCommand() *cli.Command {
	return &cli.Command{
		Name:      "join",
		ArgsUsage: "TOKEN",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "config", Value: "/etc/keepalived/keepalived.conf", Usage: "the existing keepalived.conf `FILE` to " +
				"keep using"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "start without asking"},
		},
		Action: provisioning(func(c *cli.Context, h provision.Host) error {
			token, ticket, err := tokenOf(c)
			if err != nil {
				return cli.Exit(err, exitUsage)
			}
			opt := joinOptions(c, h)
			opt.Token = token
			opt.Ticket = ticket
			return h.Join(c.Context, opt)
		}),
	}
}

func joinOptions(c *cli.Context, h provision.Host) provision.JoinOptions {
	c.App.Reader = bufio.NewReader(c.App.Reader) // one buffer for the answers to all questions
	return provision.JoinOptions{
		KeepalivedConf: c.String("config"), ConfChosen: c.IsSet("config"), Check: checkStart,
		Status:  func(ctx context.Context) (status.Snapshot, error) { return snapshotAt(ctx, h.RunDir) },
		Confirm: func(question string) bool { return c.Bool("yes") || agreed(c, question) },
		Insist:  func(question string) bool { return agreed(c, question) },
	}
}

// tokenOf returns the token from the command line, or for - from the first line of standard input.
func tokenOf(c *cli.Context) (token enrol.Token, ticket *provision.Ticket, err error) {
	text := c.Args().First()
	if text == "-" {
		if isTerminal(c.App.Reader) {
			_, _ = fmt.Fprint(c.App.Writer, "Join token: ")
		}
		in := bufio.NewReader(c.App.Reader)
		c.App.Reader = in             // the answer to a question may follow
		text, _ = in.ReadString('\n') // what is missing makes it no token
	}
	if words := strings.Fields(text); len(words) > 2 && words[len(words)-2] == "join" { // the whole line that `init` has printed
		text = words[len(words)-1]
	}
	if ticket, err = provision.ParseTicket(text); ticket == nil && err == nil {
		token, err = enrol.ParseToken(text)
	}
	return token, ticket, err
}

// agreed asks a question, also without a terminal. No answer means no.
func agreed(c *cli.Context, question string) bool {
	_, _ = fmt.Fprint(c.App.Writer, question+" [y/N] ")
	yes := readYes(c.App.Reader)
	_, _ = fmt.Fprintln(c.App.Writer)
	return yes
}

func leaveCommand() *cli.Command {
	return &cli.Command{
		Name: "leave",
		Flags: []cli.Flag{
			launch.RunDirFlag(), yesFlag(),
			&cli.BoolFlag{Name: "to-keepalived", Usage: "switch this node back to keepalived; run this on every node"},
			&cli.StringFlag{Name: "config", Value: "/etc/keepalived/keepalived.conf", Usage: "with --to-keepalived: keepalived's " +
				"configuration `FILE`"},
		},
		Action: provisioning(leave),
	}
}

func leave(c *cli.Context, h provision.Host) error {
	h.RunDir = c.String("run-dir")
	if c.Bool("to-keepalived") {
		return revert(c, h)
	}
	if c.IsSet("config") {
		return cli.Exit("--config can only be used with --to-keepalived", exitUsage)
	}
	s, err := snapshot(c)
	if err != nil {
		return err
	}
	if err := h.CheckLeave(s); err != nil {
		return err
	}
	question := leaves(s, provision.MemberNamed(s, s.Node), arbiter.Member{}) + " solovip will be stopped on this host, and the keys " +
		"in " + configDir + " will be removed."
	if err := confirmMove(c, s, question, standbyWarning); err != nil {
		return err
	}
	if s, err = snapshot(c); err == nil { // the question may have been open for long
		err = h.CheckLeave(s)
	}
	if err != nil {
		return err
	}
	return h.Leave(c.Context, s.Node, func() error {
		if err := standby(c, true); err != nil {
			return err
		}
		return operate(c, func(ctx context.Context, client *control.Client) (string, error) {
			return client.Members(ctx, control.MembersRequest{Steps: []arbiter.Change{{Remove: s.Node}}})
		}, func(now status.Snapshot) (string, bool) {
			return "this node is no longer a member", now.Members != nil && provision.MemberNamed(now, s.Node).Address == ""
		})
	})
}

func revert(c *cli.Context, h provision.Host) error {
	if !isTerminal(c.App.Reader) {
		c.App.Reader = bufio.NewReader(c.App.Reader) // one buffer for the answers to all questions
	}
	return h.Revert(c.Context, provision.RevertOptions{
		KeepalivedConf: c.String("config"),
		Status:         func(ctx context.Context) (status.Snapshot, error) { return snapshotAt(ctx, h.RunDir) },
		Warning:        standbyWarning,
		Confirm:        func(effect string) error { return confirm(c, effect) },
		Insist:         func(question string) bool { return agreed(c, question) },
	})
}

func renewCommand() *cli.Command {
	return &cli.Command{
		Name: "renew",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "force", Usage: "renew the certificate even if it is not due yet"},
			&cli.BoolFlag{Name: "mesh-key", Usage: "on the witness: start rotating the mesh key now"},
		},
		Action: provisioning(func(c *cli.Context, h provision.Host) error {
			return h.Renew(c.Context, provision.RenewOptions{Certificate: c.Bool("force"), MeshKey: c.Bool("mesh-key")})
		}),
	}
}
