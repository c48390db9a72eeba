package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
	"github.com/solovip/solovip/enrol"
	"github.com/solovip/solovip/internal/durable"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/node/launch"
)

// invitedFor is how long a token lets hosts join.
const invitedFor = time.Hour

// place has the paths of the files that `solovip init` and `solovip join` write.
type place struct{ dir string }

func (p place) conf() string      { return filepath.Join(p.dir, "solovip.conf") }
func (p place) cluster() string   { return filepath.Join(p.dir, "cluster.conf") }
func (p place) meshKey() string   { return filepath.Join(p.dir, "mesh.key") }
func (p place) ca() string        { return filepath.Join(p.dir, "tls", "ca.pem") }
func (p place) cert() string      { return filepath.Join(p.dir, "tls", "host.pem") }
func (p place) key() string       { return filepath.Join(p.dir, "tls", "host-key.pem") }
func (p place) enrolment() string { return filepath.Join(p.dir, "enrolment") }

// clusters has a file for each further cluster of a witness.
func (p place) clusters() string { return filepath.Join(p.dir, "clusters") }

// here is the place of an installed solovip.
var here = place{filepath.Dir(launch.DefaultFile)} //nolint:gochecknoglobals // a constant

// keep writes secret files, which root alone may read, and makes their directories.
func keep(files map[string][]byte) error {
	for path, text := range files {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := durable.WriteFile(path, text, 0o600); err != nil {
			return err
		}
	}
	return nil
}

func initCommand() *cli.Command {
	return &cli.Command{
		Name:      "init",
		Usage:     "make a new cluster, on its third host: keys, certificates and configuration; and print how the balancers join",
		ArgsUsage: "NAME=ADDRESS NAME=ADDRESS...",
		Description: "Name the balancers. This host becomes the witness, which holds nothing:\n\n" +
			"  solovip init lb01=10.0.0.11 lb02=10.0.0.12\n\n" +
			"Then run the line that it prints on each balancer, first on the one that does not hold the addresses.\n\n" +
			"On a host that is a witness already, it adds another cluster beside the first one:\n\n" +
			"  solovip init --cluster edge lb11=10.0.0.21 lb12=10.0.0.22",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "cluster", Value: "main", Usage: "the `NAME` of the cluster"},
			&cli.StringFlag{Name: "name", Usage: "the `NAME` of this host (default: its host name)"},
			&cli.StringFlag{Name: "address", Usage: "the `ADDRESS` at which the balancers reach this host (default: the one from which it reaches them)"},
			&cli.BoolFlag{Name: "quorum", Usage: "a majority of all hosts decides who holds (mode quorum), instead of a lease of this host"},
		},
		Action: initCluster,
	}
}

func initCluster(c *cli.Context) error {
	opt := upgrade.Options{Cluster: c.String("cluster"), Quorum: c.Bool("quorum")}
	for _, text := range c.Args().Slice() {
		m, err := member(text)
		if err != nil {
			return cli.Exit(err, exitUsage)
		}
		if slices.ContainsFunc(opt.Nodes, func(n config.Member) bool { return n.Name == m.Name || n.Addr == m.Addr }) {
			return cli.Exit(fmt.Sprintf("%s: another balancer has this name or address already", text), exitUsage)
		}
		opt.Nodes = append(opt.Nodes, m)
	}
	switch used, err := configured(here.conf()); {
	case err != nil:
		return err
	case used:
		if err := addCluster(c, opt); err != nil {
			return err
		}
		return invite(c, opt.Cluster)
	}
	self, err := witnessHere(c.String("name"), c.String("address"), opt.Nodes)
	if err != nil {
		return cli.Exit(err, exitUsage)
	}
	opt.Witness = &self
	if err := found(opt); err != nil {
		return err
	}
	if hasSystemd() { // they may still run for a former cluster, with its keys
		if err := systemctl(c.Context, "try-restart", "solovip-witness.service", "solovip-enrolment.service"); err != nil {
			return err
		}
	}
	_, _ = fmt.Fprintf(c.App.Writer, "%s is the witness of the cluster %s. Its configuration is %s.\n"+
		"These ports have to be open: TCP and UDP 7946 between all hosts, TCP 2379 and %d from the balancers to this host.\n", self.Name, opt.Cluster, here.conf(), enrol.Port)
	return invite(c, opt.Cluster)
}

// witnessHere returns this host as the witness of the nodes.
func witnessHere(name, address string, nodes []config.Member) (config.Member, error) {
	self := config.Member{Name: name}
	if name == "" {
		host, err := os.Hostname()
		if err != nil {
			return self, err
		}
		self.Name, _, _ = strings.Cut(host, ".")
	}
	var err error
	if address != "" {
		if self.Addr, err = netip.ParseAddr(address); err == nil && !isHere(self.Addr) {
			err = fmt.Errorf("this host does not have the address %v: name one of its own, by which the balancers reach it", self.Addr)
		}
	} else {
		self.Addr, err = addressTowards(nodes[0].Addr)
	}
	for _, n := range nodes {
		if err == nil && (n.Addr == self.Addr || n.Name == self.Name) {
			err = fmt.Errorf("%s is this host: run `solovip init` on a third host, which holds no virtual address", n.Name)
		}
	}
	return self, err
}

// addressTowards returns the address from which this host reaches another one. It sends nothing.
func addressTowards(to netip.Addr) (netip.Addr, error) {
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, enrol.Port)))
	if err != nil {
		return netip.Addr{}, fmt.Errorf("this host has no route to %v: %w", to, err)
	}
	defer c.Close()
	at, err := netip.ParseAddrPort(c.LocalAddr().String())
	return at.Addr().Unmap(), err
}

// configured reports whether the file says anything apart from comments, as the one from the package does.
func configured(path string) (bool, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "!") {
			return true, err
		}
	}
	return false, err
}

// found writes the files of a new cluster, unless the witness could not serve it. The configuration comes last: it says that the others are
// complete.
func found(opt upgrade.Options) error {
	conf := config.Keep([]byte("# The members of the cluster. The balancers have these blocks as cluster.conf.\n\n" + upgrade.Cluster(opt)))
	if err := serves(drafts{here.conf(): conf}, opt.Cluster); err != nil {
		return cli.Exit(err, exitUsage)
	}
	a, err := enrol.NewAuthority(here.enrolment(), opt.Cluster, time.Now())
	if errors.Is(err, fs.ErrExist) {
		a, err = enrol.OpenAuthority(here.enrolment()) // an earlier attempt was interrupted
	}
	if err != nil {
		return err
	}
	cert, key, err := a.Issue(opt.Witness.Name, opt.Witness.Addr, time.Now())
	if err != nil {
		return err
	}
	if err := keep(map[string][]byte{here.ca(): a.Certificate(), here.cert(): cert, here.key(): key}); err != nil {
		return err
	}
	if err := newMeshKey(here.meshKey()); err != nil {
		return err
	}
	return durable.WriteFile(here.conf(), conf, 0o644)
}

// newMeshKey makes a mesh key, unless an interrupted attempt has made it.
func newMeshKey(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	key, err := mesh.NewKey(rand.Reader)
	if err != nil {
		return err
	}
	return mesh.WriteKey(path, key)
}

func enrolmentCommand() *cli.Command {
	return &cli.Command{
		Name:  "enrolment",
		Usage: "run the service that lets hosts join and renews their certificates, in the foreground, on the witness's host",
		Action: func(c *cli.Context) error {
			site, err := enrolling()
			if err != nil {
				return cli.Exit(err, exitUsage)
			}
			ctx, stop := signal.NotifyContext(c.Context, syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			s := enrol.Service{
				Dir: here.enrolment(), Addr: enrolmentAt(site), Clusters: clustersToJoin,
				Logger: launch.NewLogger(c.App.ErrWriter, launch.LogText, false, os.Getenv("JOURNAL_STREAM")),
			}
			return s.Run(ctx)
		},
	}
}
