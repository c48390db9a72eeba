package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/cmd/internal/argument"
	"github.com/solovip/solovip/cmd/internal/provision"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
	"github.com/solovip/solovip/daemon/launch"
)

func upgradeCommand() *cli.Command {
	return &cli.Command{
		Name:      "upgrade",
		ArgsUsage: "FILE",
		Flags: []cli.Flag{
			launch.ConfigIDFlag(),
			&cli.StringSliceFlag{
				Name:  "node",
				Usage: "a node, as `NAME=ADDRESS`; you may omit this host (default: the file's unicast peers)",
			},
			&cli.StringFlag{Name: "witness", Usage: "the witness, a third host that decides which node holds the VIP, as `NAME=ADDRESS`"},
			&cli.BoolFlag{
				Name:  "quorum",
				Usage: "with --witness: a majority of the nodes and the witness decides (mode quorum), which needs no certificates",
			},
			&cli.StringFlag{Name: "cluster", Value: "main", Usage: "the `NAME` of the cluster"},
		},
		Action: upgradeConfig,
	}
}

func upgradeConfig(c *cli.Context) error {
	file, err := filepath.Abs(c.Args().First())
	if err != nil {
		return err
	}
	// The result is for all hosts, so it does not matter which programs this host has.
	cfg, err := provision.LoadForAnyHost(file, config.Options{ConfigID: c.String("config-id")})
	if err != nil {
		return cli.Exit(err, exitUsage)
	}
	opt := upgrade.Options{File: file, Cluster: c.String("cluster"), Quorum: c.Bool("quorum"), ReadFile: provision.ReadScript}
	if opt.Quorum && c.String("witness") == "" {
		return cli.Exit("--quorum needs a third voter: specify one with --witness NAME=ADDRESS", exitUsage)
	}
	if w := c.String("witness"); w != "" {
		m, err := parseMember(w)
		if err != nil {
			return cli.Exit(err, exitUsage)
		}
		opt.Witness = &m
	}
	opt.Nodes, err = nodesOf(c.Context, cfg, c.StringSlice("node"))
	if err != nil {
		return cli.Exit(err, exitUsage)
	}
	text, err := upgrade.Write(cfg, opt)
	if err != nil {
		return cli.Exit(fmt.Errorf("%s: %w", file, err), exitUsage)
	}
	_, err = fmt.Fprint(c.App.Writer, text)
	return err
}

// parseMember parses NAME=ADDRESS.
func parseMember(text string) (config.Member, error) {
	name, addr, err := argument.Member(text)
	return config.Member{Name: name, Addr: addr}, err
}

// nodesOf returns the nodes: those on the command line, or this host and its unicast peers.
func nodesOf(ctx context.Context, cfg *config.Config, named []string) ([]config.Member, error) {
	var nodes []config.Member
	for _, text := range named {
		m, err := parseMember(text)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, m)
	}
	if len(nodes) < 2 {
		self, err := thisHost(cfg)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(nodes, func(m config.Member) bool { return m.Addr == self.Addr }) {
			nodes = append([]config.Member{self}, nodes...)
		}
	}
	if len(named) == 0 {
		for _, in := range cfg.Instances {
			for _, peer := range in.UnicastPeers {
				if !slices.ContainsFunc(nodes, func(m config.Member) bool { return m.Addr == peer }) {
					nodes = append(nodes, config.Member{Name: nameOf(ctx, peer), Addr: peer})
				}
			}
		}
	}
	if len(nodes) < 2 {
		return nil, fmt.Errorf("the file does not name the other node, because the adverts are sent by multicast: name that node " +
			"with --node, for example --node lb02=10.0.0.12")
	}
	return nodes, nil
}

// thisHost returns this host's name and the source address of its adverts.
func thisHost(cfg *config.Config) (self config.Member, err error) {
	if self.Name, err = provision.Hostname(); err != nil {
		return self, err
	}
	for _, in := range cfg.Instances {
		if self.Addr = in.UnicastSrc; !self.Addr.IsValid() {
			self.Addr = addressOn(in)
		}
		if self.Addr.IsValid() {
			return self, nil
		}
	}
	return self, fmt.Errorf("none of the file's interfaces has an address on this host: run this on a node, or specify both nodes: " +
		"--node lb01=10.0.0.11 --node lb02=10.0.0.12")
}

// addressOn returns the first address on the instance's interface that is not virtual.
func addressOn(in config.Instance) netip.Addr {
	iface, err := net.InterfaceByName(in.Interface)
	if err != nil {
		return netip.Addr{}
	}
	addrs, err := iface.Addrs()
	if err != nil {
		return netip.Addr{}
	}
	for _, a := range addrs {
		p, err := netip.ParsePrefix(a.String())
		virtual := func(v config.Address) bool { return v.Prefix.Addr() == p.Addr() }
		if err == nil && !p.Addr().IsLinkLocalUnicast() && !slices.ContainsFunc(slices.Concat(in.Addresses, in.Excluded), virtual) {
			return p.Addr()
		}
	}
	return netip.Addr{}
}

// nameOf returns the host's name from DNS, or a name made from its address if DNS does not answer within a second.
func nameOf(ctx context.Context, addr netip.Addr) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if names, err := net.DefaultResolver.LookupAddr(ctx, addr.String()); err == nil && len(names) > 0 {
		name, _, _ := strings.Cut(names[0], ".")
		return name
	}
	return "node-" + strings.NewReplacer(".", "-", ":", "-").Replace(addr.String())
}
