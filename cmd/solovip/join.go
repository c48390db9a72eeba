package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/enrol"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/node/launch"
	"github.com/solovip/solovip/status"
)

func joinCommand() *cli.Command {
	return &cli.Command{
		Name:      "join",
		Usage:     "make this host a balancer of a cluster, with the token from its witness; and let solovip take the place of keepalived here",
		ArgsUsage: "TOKEN",
		Description: "It fetches this host's keys and certificate. From the keepalived.conf that is here it writes /etc/solovip/solovip.conf,\n" +
			"unless that file configures something already. It shows the file, and asks whether to start.\n\n" +
			"With - for TOKEN it reads the token from standard input, where other users of this host do not see it.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "config", Value: "/etc/keepalived/keepalived.conf", Usage: "the keepalived.conf `FILE` to go on with"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "start without asking"},
		},
		Action: join,
	}
}

// newcomer is this host as a balancer that joins, with the configuration that it gets.
type newcomer struct {
	*config.Config
	self  config.Member
	guest bool // the cluster is older, and its members have to let this one in
	runs  bool // solovip runs here already
}

func join(c *cli.Context) error {
	token, err := tokenOf(c)
	if err != nil {
		return cli.Exit(err, exitUsage)
	}
	if err := readsAlike(keepalivedArgs(c.Context), c.String("config"), c.IsSet("config")); err != nil {
		return err
	}
	h, err := enrol.Join(c.Context, token)
	if err != nil {
		return err
	}
	out := c.App.Writer
	files, why, err := configure(h, c.String("config"))
	if err != nil {
		return err
	}
	cfg, err := files.check(h.Name)
	if err != nil {
		return err
	}
	meshKey, same := keyOf(h)
	mode := modeNow(c.Context)
	alone := mode == "" || mode == arbiter.ModeVRRP.String() || mode == arbiter.ModeVeto.String()
	moves := !alone && (!same || differs(here.ca(), h.CA))
	if moves {
		if err := mayMove(c, cfg); err != nil {
			return err
		}
	}
	if err := settle(out, h, meshKey, files, why); err != nil {
		return err
	}
	n := newcomer{Config: cfg, guest: h.Guest}
	for _, m := range cfg.Cluster.Nodes {
		if m.Name == h.Name {
			n.self = m
		}
	}
	if len(cfg.Instances) == 0 {
		_, err = fmt.Fprintln(out, n.howToCopy(h.Present, c.String("config")))
		return err
	}
	if others := elsewhere(c.Context, cfg, n.self, h.Present); mode == "" && len(others) > 0 {
		return fmt.Errorf("nothing was started: solovip runs on %s and is not heard in this cluster. If it has just started, run this again in some seconds. Else it may hold an address for another cluster: run this there first, then again here", strings.Join(others, " and "))
	}
	switch {
	case alone:
		n.runs = mode != ""
		return n.takePart(c)
	case moves:
		_, _ = fmt.Fprintln(out, "solovip restarts in the new cluster. Run this on the other balancers at once, unless they have joined: they may lose what they hold.")
		return systemctl(c.Context, "restart", "solovip.service")
	}
	if now, err := statusHere(c.Context); err == nil && now.Node != h.Name {
		_, _ = fmt.Fprintf(out, "solovip restarts, because this host was %s until now.\n", now.Node)
		return systemctl(c.Context, "restart", "solovip.service")
	}
	return n.reload(c.Context, out)
}

// reload makes the solovip that runs here read the files of a host that has joined again.
func (n newcomer) reload(ctx context.Context, out io.Writer) error {
	_, _ = fmt.Fprintln(out, "solovip runs already, and reads the new files.")
	err := systemctl(ctx, "reload", "solovip.service")
	switch now, _ := statusHere(ctx); {
	case err != nil && now.Reload != nil && now.Reload.Error != "":
		return fmt.Errorf("solovip goes on with its former configuration: %s", now.Reload.Error)
	case err != nil && now.Members != nil && now.Members.Refused:
		return fmt.Errorf("solovip goes on with its former members: %s", now.Members.Trouble)
	case err == nil && outside(now):
		_, err = fmt.Fprintln(out, n.whatIsLeft(now, nil))
	}
	return err
}

// tokenOf returns the token from the command line, or for - from the first line of standard input.
func tokenOf(c *cli.Context) (enrol.Token, error) {
	text := c.Args().First()
	if text == "-" {
		if isTerminal(c.App.Reader) {
			_, _ = fmt.Fprint(c.App.Writer, "Token: ")
		}
		in := bufio.NewReader(c.App.Reader)
		c.App.Reader = in             // the answer to a question may follow
		text, _ = in.ReadString('\n') // what is missing makes it no token
	}
	return enrol.ParseToken(text)
}

// settle writes the keys and the configuration of a host that joins, and says so. why is from configure.
func settle(out io.Writer, h enrol.Host, meshKey []byte, files drafts, why string) error {
	if err := backUp(out, files[here.cluster()], time.Now()); err != nil {
		return err
	}
	if err := keep(map[string][]byte{here.ca(): h.CA, here.cert(): h.Cert, here.key(): h.Key, here.meshKey(): meshKey}); err != nil {
		return err
	}
	if err := files.write(here.cluster(), here.conf()); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "This host has joined as %s.\n", h.Name)
	if text, ok := files[here.conf()]; ok {
		_, _ = fmt.Fprintf(out, "\n%s %s:\n\n    %s\n\n", here.conf(), why, strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", "\n    "))
	}
	return nil
}

// mayMove returns an error if this host must not leave its present cluster for another one, or if the operator does not want that.
func mayMove(c *cli.Context, next *config.Config) error {
	now, _ := statusHere(c.Context)
	if left := leftBehind(now, next); len(left) > 0 {
		return fmt.Errorf("nothing was changed: %[1]s would stay in the present cluster with the same virtual addresses, and each cluster would have a holder for them. "+
			"Take %[1]s along: `solovip invite NAME=ADDRESS` on the new witness's host; or first remove the addresses from the configuration here", strings.Join(left, " and "))
	}
	if !c.Bool("yes") && !agreed(c.App.Reader, c.App.Writer, "This host takes part in another cluster. solovip restarts to leave that one, and lets go of what it holds. "+
		"Nobody can take over until all balancers have done the same. Go on?") {
		return cli.Exit("nothing was changed", exitFailed)
	}
	return nil
}

// keyOf returns the text of the mesh key that a host that joins uses, and whether it was in the same cluster before, perhaps at another
// step of a change. If its own step is the newer one, it keeps its key: the witness's host may have been restored.
func keyOf(h enrol.Host) (text []byte, same bool) {
	present, err := mesh.LoadKeys(here.meshKey())
	if err != nil {
		return h.MeshKey, len(h.MeshKey) == 0
	}
	next, err := mesh.ParseKeys(h.MeshKey)
	same = err == nil && bytes.Equal(present.First, next.First)
	if same && present.Step > next.Step {
		return present.Text(), true
	}
	return h.MeshKey, same
}

// differs reports whether a file has another text. If this host has never joined, it has none.
func differs(path string, text []byte) bool {
	present, _ := os.ReadFile(path)
	return !bytes.Equal(present, text)
}

// statusHere returns the status of the node on this host.
func statusHere(ctx context.Context) (status.Snapshot, error) {
	client, err := control.Dial(launch.DefaultRunDir)
	if err != nil {
		return status.Snapshot{}, err
	}
	return client.Snapshot(ctx)
}

// modeNow returns the mode in which solovip runs here; empty: it does not run.
func modeNow(ctx context.Context) string {
	if systemctl(ctx, "--quiet", "is-active", "solovip.service") != nil {
		return ""
	}
	s, err := statusHere(ctx)
	if err != nil {
		return "unknown"
	}
	return s.Mode
}

// takePart lets solovip, as a member of its cluster, take the place of keepalived, or of a solovip that asked nobody.
func (n newcomer) takePart(c *cli.Context) error {
	if err := witnessReachable(c.Context, n.Config); err != nil {
		return err
	}
	if err := n.replaceable(c.Context); err != nil {
		return err
	}
	question := "Stop keepalived, if it runs, and start solovip now?"
	if n.runs {
		question = "Restart solovip now, as a member of the cluster?"
	}
	if !c.Bool("yes") && !agreed(c.App.Reader, c.App.Writer, question) {
		_, err := fmt.Fprintln(c.App.Writer, "Nothing was started. To start later, run this again.")
		return err
	}
	return n.replaceKeepalived(c.Context, c.App.Writer)
}

// configure returns this host's configuration files with the cluster. If solovip.conf is among them, why says what it is.
// Whatever an operator has written there stays.
func configure(h enrol.Host, old string) (files drafts, why string, err error) {
	files = drafts{here.cluster(): withOwn(h.Conf)}
	present, err := os.ReadFile(here.conf())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, "", err
	}
	used, err := configured(here.conf())
	if err != nil {
		return nil, "", err
	}
	if text := strings.TrimSpace(string(present)); used && text != "include "+old && text != strings.TrimSpace(noAddress) {
		cfg, _ := config.Load(here.conf(), config.Options{FS: files})
		if cfg.Cluster != nil {
			return files, "", nil
		}
		files[here.conf()] = fmt.Appendf(bytes.TrimRight(present, "\n"), "\n\n# The members of the cluster.\ninclude cluster.conf\n")
		return files, "includes the cluster now", nil
	}
	next, err := propose(old)
	if next != string(present) {
		files[here.conf()] = []byte(next)
	}
	return files, "is now", err
}

// check returns the configuration with the drafts, or an error if the node could not start with it.
func (d drafts) check(node string) (*config.Config, error) {
	sent, _ := config.Load(here.cluster(), config.Options{FS: d})
	site, report := config.LoadSite(here.conf(), config.Options{FS: d})
	switch {
	case sent.Cluster == nil:
		return nil, errors.New("nothing was changed: the witness's host has sent no cluster block. Upgrade solovip there, and run this again")
	case site.Cluster != nil && site.Cluster.Name != sent.Cluster.Name:
		return nil, fmt.Errorf("nothing was changed: %s has a block of the cluster %s, and this token is for %s: write `include cluster.conf` in its place, and run this again", site.Cluster.Pos.File, site.Cluster.Name, sent.Cluster.Name)
	}
	if !report.HasErrors() {
		checkStart(site, report, node)
	}
	if !report.HasErrors() {
		return site.Config, nil
	}
	var text strings.Builder
	for _, f := range report.Errors() {
		fmt.Fprintln(&text, f)
	}
	return nil, fmt.Errorf("nothing was changed: solovip could not start with %s and the blocks from the witness's host:\n%s", here.conf(), text.String())
}

// noAddress is the configuration of a host that had no keepalived.conf when it joined.
const noAddress = "# The members of the cluster are in cluster.conf, which `solovip join` has written.\n\ninclude cluster.conf\n\n" +
	"# Add the virtual addresses, with the same blocks on each balancer, for instance:\n#\n" +
	"# vrrp_instance VI_1 {\n#     interface eth0\n#     virtual_router_id 51\n#     priority 150          # lower on the others\n" +
	"#     virtual_ipaddress {\n#         10.0.0.100/24\n#     }\n# }\n"

// propose returns the configuration of a host that goes on with the keepalived.conf old, if there is one.
func propose(old string) (string, error) {
	cfg, report := config.Load(old, forAnyHost(config.Options{}))
	switch _, err := os.Stat(old); {
	case errors.Is(err, fs.ErrNotExist):
		return noAddress, nil
	case report.HasErrors():
		return "", fmt.Errorf("%s has errors: 'solovip config check %[1]s' shows them", old)
	}
	text, err := upgrade.Write(cfg, upgrade.Options{File: old, Include: "cluster.conf", ReadFile: readScript})
	if err != nil {
		return "", fmt.Errorf("%s: %w", old, err)
	}
	return text, nil
}

// witnessReachable returns an error if no endpoint of the witness accepts a connection: this node could hold nothing.
func witnessReachable(ctx context.Context, cfg *config.Config) error {
	if cfg.Witness == nil {
		return nil
	}
	dial, last := net.Dialer{Timeout: 2 * time.Second}, error(nil)
	for _, endpoint := range cfg.Witness.Endpoints {
		u, err := url.Parse(endpoint)
		if err != nil {
			return err
		}
		conn, err := dial.DialContext(ctx, "tcp", u.Host)
		if err == nil {
			return conn.Close()
		}
		last = fmt.Errorf("nothing was started: the witness cannot be reached from here, and without it this node would hold nothing. Open that port there, and run this again: %w", err)
	}
	return last
}

// replaceable returns an error if a start would leave the addresses without a holder: keepalived, or a solovip without a
// cluster, holds one here, and no other balancer takes part in the cluster yet.
func (n newcomer) replaceable(ctx context.Context) error {
	held := heldHere(n.Config)
	if running := n.runs || systemctl(ctx, "--quiet", "is-active", "keepalived.service") == nil; !running || !held.IsValid() {
		return nil
	}
	others := silent(ctx, n.Config, n.self)
	if len(others) < len(n.Cluster.Nodes)-1 {
		return nil
	}
	return fmt.Errorf("this host holds %v now, and no other balancer answers at TCP port %d: join %s first, with the same token, then run this again. If it has joined, open that port between the balancers", held, n.Cluster.MeshPort, strings.Join(others, " or "))
}

// silent returns the other balancers that do not take part in the cluster: their mesh port does not answer.
func silent(ctx context.Context, cfg *config.Config, self config.Member) (names []string) {
	for _, n := range cfg.Cluster.Nodes {
		if n.Name == self.Name {
			continue
		}
		dial := net.Dialer{Timeout: time.Second}
		conn, err := dial.DialContext(ctx, "tcp", netip.AddrPortFrom(n.Addr, cfg.Cluster.MeshPort).String())
		if err != nil {
			names = append(names, n.Name)
			continue
		}
		_ = conn.Close() // nothing was sent
	}
	return names
}

// elsewhere returns the other balancers that run solovip, but are not among the present ones of this cluster; nil: it is not
// known who is present.
func elsewhere(ctx context.Context, cfg *config.Config, self config.Member, present []string) (names []string) {
	if present == nil {
		return nil
	}
	quiet := silent(ctx, cfg, self)
	for _, n := range cfg.Cluster.Nodes {
		if n.Name != self.Name && !slices.Contains(quiet, n.Name) && !slices.Contains(present, n.Name) {
			names = append(names, n.Name)
		}
	}
	return names
}

// leftBehind returns the balancers of the cluster in which this host takes part now that run and are not in the next one, if they
// have instances of the same names.
func leftBehind(now status.Snapshot, next *config.Config) (names []string) {
	same := slices.ContainsFunc(now.Claims, func(c status.Claim) bool {
		return slices.ContainsFunc(c.Instances, func(old status.Instance) bool {
			return slices.ContainsFunc(next.Instances, func(in config.Instance) bool { return in.Name == old.Name })
		})
	})
	if now.Members == nil || !same {
		return nil
	}
	for _, m := range now.Members.List {
		runs := slices.ContainsFunc(now.Peers, func(p status.Peer) bool { return p.Name == m.Name && p.Heard })
		if !m.Witness && runs && !slices.ContainsFunc(next.Cluster.Nodes, func(n config.Member) bool { return n.Addr.String() == m.Address }) {
			names = append(names, m.Name)
		}
	}
	return names
}

// heldHere returns a virtual address of the configuration that is on this host; not valid: there is none.
func heldHere(cfg *config.Config) netip.Addr {
	for _, in := range cfg.Instances {
		for _, v := range in.Addresses {
			if isHere(v.Prefix.Addr()) {
				return v.Prefix.Addr()
			}
		}
	}
	return netip.Addr{}
}

// isHere reports whether this host has the address.
func isHere(addr netip.Addr) bool {
	addrs, _ := net.InterfaceAddrs() // without a list none is found
	return slices.ContainsFunc(addrs, func(a net.Addr) bool {
		p, err := netip.ParsePrefix(a.String())
		return err == nil && p.Addr() == addr
	})
}

// agreed asks a question. Without an answer it is no.
func agreed(in io.Reader, out io.Writer, question string) bool {
	_, _ = fmt.Fprint(out, question+" [y/N] ")
	line, _ := bufio.NewReader(in).ReadString('\n')
	_, _ = fmt.Fprintln(out)
	return slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(line)))
}

// replaceKeepalived starts solovip for good, or anew if it runs. Services that a guard starts must not start at boot.
func (n newcomer) replaceKeepalived(ctx context.Context, out io.Writer) error {
	for _, g := range n.Guards {
		if hasSystemd() && g.Systemd != "" && !g.Always {
			if err := systemctl(ctx, "disable", g.Systemd); err != nil {
				return err
			}
		}
	}
	if systemctl(ctx, "cat", "keepalived.service") == nil {
		if err := systemctl(ctx, "disable", "--now", "keepalived.service"); err != nil {
			return err
		}
	}
	if n.runs {
		if err := systemctl(ctx, "restart", "solovip.service"); err != nil {
			return err
		}
	}
	if err := enable(ctx, out, "solovip.service", "solovip-renew.timer"); err != nil || !hasSystemd() {
		return err
	}
	_, _ = fmt.Fprintln(out, "solovip runs; waiting until it could take over...")
	now, err := ready(ctx)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, n.whatIsLeft(now, silent(ctx, n.Config, n.self)))
	return err
}

// whatIsLeft says how the node stands after its start, and what to do next. others are the balancers in its block that do not answer.
func (n newcomer) whatIsLeft(now status.Snapshot, others []string) string {
	if now.Members != nil && now.Members.Epoch > 0 { // the block may still name one that was replaced
		others = slices.DeleteFunc(others, func(name string) bool { return memberNamed(now, name).Address == "" })
	}
	text := "It could. `solovip status` shows who holds what."
	if why := barred(now); why != "" {
		text = "It could not take " + why + ". `solovip status` says what to do."
	} else if i := slices.IndexFunc(now.Problems, func(p health.Problem) bool { return p.Kind == health.FilesDiffer }); i >= 0 {
		text = fmt.Sprintf("It could, but the configurations differ. %s: %s.\nCompare %s with that of another balancer: guards are not copied by themselves.",
			now.Problems[i].Member, now.Problems[i].Text, here.conf())
	}
	switch {
	case now.Mode == arbiter.ModeQuorum.String() && len(others) > 0 && !n.guest:
		text = "It runs, and takes nothing until all members have been heard once."
	case n.guest || outside(now):
		text = fmt.Sprintf("It runs, and is not a member of the cluster yet. If %s on the other balancers has guards or other blocks that are missing here, copy them and restart solovip. "+
			"Then one command is left, on any other balancer:\n\n  solovip member add %s %v", here.conf(), n.self.Name, n.self.Addr)
		for _, name := range others {
			text += fmt.Sprintf("\n\n%s does not answer. If this host takes its place, run this instead:\n\n  solovip member replace %s %s %v", name, name, n.self.Name, n.self.Addr)
		}
		return text
	case hearsNobody(now):
		text = fmt.Sprintf("It runs, but hears no other member. Open TCP and UDP %d between all hosts.", n.Cluster.MeshPort)
	}
	if len(others) > 0 {
		text += fmt.Sprintf("\nJoin %s now, too. As long as keepalived, or solovip without the cluster, runs there, two may hold an address if it moves.", strings.Join(others, " and "))
	}
	return text
}

const (
	// readyAfter is how long a node that has just started takes nothing, unless its timing is slower.
	readyAfter = 5 * time.Second
	// readyWithin is how long to wait for that.
	readyWithin = time.Minute
	// barredFor is how long the same has to keep the node from taking something until that counts as lasting. What ends by itself, such as a
	// promise of the former run, says each second how long it still takes.
	barredFor = 2 * time.Second
)

// outside reports whether the members have agreed on a list without this node.
func outside(s status.Snapshot) bool {
	return s.Members != nil && s.Members.Epoch > 0 && memberNamed(s, s.Node).Address == ""
}

// howToCopy says how a host without a virtual address gets those of the other balancers.
func (n newcomer) howToCopy(present []string, file string) string {
	from := config.Member{}
	for _, m := range n.Cluster.Nodes {
		if m.Name != n.self.Name && (!from.Addr.IsValid() || slices.Contains(present, m.Name) && !slices.Contains(present, from.Name)) {
			from = m
		}
	}
	return fmt.Sprintf("There is no virtual address here yet. On %s run\n\n  scp -p %s root@%v:%[2]s\n\n"+
		"and copy the scripts and files that it names. Copy %[4]s too, if it has guards or other blocks of its own.\n"+
		"Then change in the copy of %[2]s here:\n"+
		"  priority                        each balancer has its own\n"+
		"  unicast_src_ip, unicast_peer    if they are there: this host's address, and those of the others\n"+
		"Then run this again.", from.Name, file, n.self.Addr, here.conf())
}

// hearsNobody reports whether a node hears no other member. Members do not talk to a host that they do not know.
func hearsNobody(s status.Snapshot) bool {
	return !slices.ContainsFunc(s.Peers, func(p status.Peer) bool { return p.Heard })
}

// barred says which claim the node on this host would not take over, and why; empty: there is none.
func barred(s status.Snapshot) string {
	for _, c := range s.Claims {
		for _, next := range c.Next {
			if next.Name == s.Node && next.Barred != "" {
				return c.Name + " over: " + next.Barred
			}
		}
	}
	return ""
}

// ready waits until the node on this host could take over, so that the next balancer may be converted, or is alone. It
// returns the node's status.
func ready(ctx context.Context) (status.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for bar, since := "", time.Now(); ; {
		s, err := statusHere(ctx)
		if now := barred(s); now != bar {
			bar, since = now, time.Now()
		}
		wait := readyAfter
		if s.Witness != nil {
			wait = max(wait, time.Duration(s.Witness.WaitMS+s.Witness.HoldMS)*time.Millisecond)
		}
		heard := s.Witness == nil || !s.Witness.Silent || hearsNobody(s)
		if settled := bar == "" || hearsNobody(s) || time.Since(since) > barredFor; err == nil && s.UptimeMS > wait.Milliseconds() && heard && settled {
			return s, nil
		}
		select {
		case <-ctx.Done():
			return s, errors.New("solovip runs, but could not take over yet: `solovip status` says why")
		case <-tick.C:
		}
	}
}

// enable starts units now and at each boot. On a host without systemd, as in a container, it says what to run.
func enable(ctx context.Context, out io.Writer, units ...string) error {
	if !hasSystemd() {
		_, err := fmt.Fprintf(out, "There is no systemd here. Run what these units run: %s.\n", strings.Join(units, ", "))
		return err
	}
	return systemctl(ctx, append([]string{"enable", "--now"}, units...)...)
}

func hasSystemd() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

func systemctl(ctx context.Context, args ...string) error {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
