package provision

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
)

// This file has the witness's side of joining: `solovip invite`, and the enrolment service that answers the hosts that join.

// tokenLifetime is how long a join token is valid.
const tokenLifetime = time.Hour

// Invite prints a token with which nodes can join. It also enables and starts the witness's services, which is needed after the host has
// been restored from a backup.
//
// The argument guest says on which hosts the operator is told to run the join command. It is the name of a cluster, the name of a node
// whose address is in addrs, or empty for all configured nodes.
func (h Host) Invite(ctx context.Context, guest string, addrs ...netip.Addr) error {
	if cfg := h.pair(); cfg != nil {
		return h.reinvitePair(ctx, cfg)
	}
	if err := checkClock(time.Now()); err != nil {
		return err
	}
	if c := h.vetoCluster(); c != nil {
		return h.invitePeer(ctx, c)
	}
	site, err := h.witnessSite()
	if err != nil {
		return err
	}
	a, err := enrol.OpenAuthority(h.enrolment())
	if err != nil {
		return err
	}
	if err := h.enable(ctx, "solovip-witness.service", "solovip-enrolment.service", "solovip-renew.timer"); err != nil {
		return err
	}
	if err := awaitEnrolment(ctx, enrolmentAddr(site)); err != nil {
		return err
	}
	token, err := a.Invite(enrolmentAddr(site), time.Now(), tokenLifetime, addrs...)
	if err != nil {
		return err
	}
	// This comes after the invitation, because syncMembers removes a node from the block unless it is a member or a guest.
	if site, err = h.syncMembers(ctx, site); err != nil {
		return err
	}
	whom := "each node, starting with the one that does not hold the VIP"
	for _, cluster := range site.Clusters {
		switch {
		case slices.ContainsFunc(cluster.Nodes, func(m config.Member) bool { return m.Name == guest }):
			whom = guest
		case cluster.Name == guest && len(site.Clusters) > 1:
			whom = "each node of " + guest + ", starting with the one that does not hold the VIP"
		}
	}
	return h.report("Within an hour, run this on %s:\n\n  solovip join %s", whom, token)
}

// awaitEnrolment waits until the enrolment service listens. Without systemd it returns at once, because nothing has started the service.
func awaitEnrolment(ctx context.Context, at netip.AddrPort) error {
	if !hasSystemd() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		err := Probe(ctx, at.String(), 0)
		if err == nil {
			return nil
		}
		if !wait.Pause(ctx, 50*time.Millisecond) {
			return fmt.Errorf("the enrolment service is not listening, so no host can join (%w): "+
				"`journalctl -u solovip-enrolment` says why", err)
		}
	}
}

// AddNode adds a node to the named cluster's block on the witness, unless the node is already there. The name may be empty if the witness
// has only one cluster.
func (h Host) AddNode(ctx context.Context, name string, m config.Member) error {
	if h.pair() != nil || h.vetoCluster() != nil {
		return UsageError{errors.New("a pair without a witness cannot have a third node. To replace a node, give the new machine the " +
			"same name and address, and run `solovip invite` without arguments")}
	}
	site, err := h.witnessSite()
	if err != nil {
		return err
	}
	// Update the block first, because a node that was removed from the cluster may have freed the name or the address.
	if site, err = h.syncMembers(ctx, site); err != nil {
		return err
	}
	var names []string
	for _, cluster := range site.Clusters {
		names = append(names, cluster.Name)
	}
	if name == "" && len(names) == 1 {
		name = names[0]
	}
	cluster := clusterNamed(site, name)
	if cluster == nil {
		return UsageError{errors.New("use --cluster to say which cluster the node should join: " + strings.Join(names, " or "))}
	}
	// If the witness does not answer, only the VIPs that were given to `init` are known.
	now, _ := h.witnessStatus(ctx)
	if slices.Contains(h.knownVIPs(cluster, clusterStatus(now, cluster)), m.Addr) {
		return fmt.Errorf("nothing was changed: %v is a VIP, which moves between the nodes, so it cannot be the address of a member. "+
			"Give %s's own address instead", m.Addr, m.Name)
	}
	file, files, err := h.withNode(site, cluster, m)
	if err != nil || files == nil {
		return err
	}
	if err := files.write(file); err != nil {
		return err
	}
	h.progress("%s has been added to the cluster block in %s.", m.Name, file)
	if site.Witness == nil {
		// In mode quorum, a reload would make the node a member at once, and it would count as a missing voter until it runs.
		return nil
	}
	return h.reloadWitness(ctx) // so that etcd admits the new node
}

// withNode returns the file that has to change to add a node to the cluster, and a draft of its new text. The draft is nil if the node is
// already there.
func (d Dir) withNode(site *config.Site, cluster *config.Cluster, m config.Member) (file string, files drafts, err error) {
	for _, o := range cluster.Nodes {
		switch {
		case o.Name == m.Name && o.Addr == m.Addr:
			return "", nil, nil
		case o.Name == m.Name:
			return "", nil, fmt.Errorf("%s already has the address %v in the cluster %s: to change the address, "+
				"first run `solovip member replace %[1]s %[1]s %[4]v` on a node",
				m.Name, o.Addr, cluster.Name, m.Addr)
		}
	}
	if err := checkAddressesFree(site, m); err != nil {
		return "", nil, err
	}
	at := cluster.Nodes[len(cluster.Nodes)-1].Pos
	text, err := os.ReadFile(at.File)
	if err != nil {
		return "", nil, err
	}
	lines := strings.SplitAfter(string(text), "\n")
	last := lines[at.Line-1]
	indent := last[:len(last)-len(strings.TrimLeft(last, " \t"))]
	lines[at.Line-1] = strings.TrimRight(last, "\n") + fmt.Sprintf("\n%snode %s %v\n", indent, m.Name, m.Addr)
	files = drafts{at.File: []byte(strings.Join(lines, ""))}
	if cluster.Kept {
		files[at.File] = config.Keep(files[at.File])
	}
	return at.File, files, d.checkServed(files, cluster.Name)
}

// joinedLine is the comment in a node's cluster.conf that says where the file came from.
const joinedLine = "# The members of the cluster, as the witness's host had them when this one joined."

// ServeEnrolment runs the service that lets hosts join and renews their certificates, until the context ends.
func (h Host) ServeEnrolment(ctx context.Context, logger *slog.Logger) error {
	if c := h.vetoCluster(); c != nil {
		return h.servePeer(ctx, c, logger)
	}
	site, err := h.witnessSite()
	if err != nil {
		return UsageError{err}
	}
	s := enrol.Service{Dir: h.enrolment(), Addr: enrolmentAddr(site), Logger: logger, Clusters: func() ([]enrol.Cluster, error) {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		now, _ := h.witnessStatus(ctx) // if the witness does not answer, the status lists no cluster
		return h.enrolClusters(now)
	}}
	return s.Run(ctx)
}

// witnessSite returns the configuration of a witness that `solovip init` has set up.
func (d Dir) witnessSite() (*config.Site, error) {
	if !enrol.Exists(d.enrolment()) {
		return nil, fmt.Errorf("this host has no certificate authority in %s: `solovip init` creates one on the witness", d.enrolment())
	}
	site, _ := d.site(nil)
	switch {
	case !site.Sound:
		return nil, fmt.Errorf("%s has errors: 'solovip config check' shows them", d.conf())
	case len(site.Clusters) == 0 || len(site.Clusters[0].Witnesses) == 0:
		return nil, fmt.Errorf("%s has no cluster block with a witness", d.conf())
	}
	return site, nil
}

// enrolmentAddr returns the address of the enrolment service, where hosts join and renew their certificates.
func enrolmentAddr(site *config.Site) netip.AddrPort {
	return netip.AddrPortFrom(site.Clusters[0].Witnesses[0].Addr, enrol.Port)
}

// enrolClusters returns, for each cluster, which hosts may join and what they receive. It uses the current files and the witness's status.
func (h Host) enrolClusters(now control.WitnessSnapshot) ([]enrol.Cluster, error) {
	site, err := h.witnessSite()
	if err != nil {
		return nil, err
	}
	a, err := enrol.OpenAuthority(h.enrolment())
	if err != nil {
		return nil, err
	}
	tree, _ := syntax.Parse(h.conf(), syntax.Options{})
	var all []enrol.Cluster
	for _, cluster := range site.Clusters {
		var c enrol.Cluster
		state := clusterStatus(now, cluster)
		if c.Members, err = eligibleNodes(cluster, state, a.Guests(time.Now(), now.Left())); err != nil {
			return nil, err
		}
		c.Conf = h.balancerConf(tree, cluster, c.Members)
		c.Offer = func(ctx context.Context) (preset.Offer, error) { return h.witnessOffer(ctx, cluster, state) }
		c.Present = presentMembers(state, c.Members)
		c.VIPs = h.knownVIPs(cluster, state)
		for _, m := range cluster.Witnesses {
			c.Members = append(c.Members, enrol.Member{Name: m.Name, Addr: m.Addr, Witness: true})
		}
		if !cluster.Insecure {
			c.MeshKey, c.Flaw = os.ReadFile(cluster.KeyFile)
		}
		c.Closed = refuseTooOld(state)
		all = append(all, c)
	}
	return all, nil
}

// refuseTooOld returns an error if the witness hears a member whose release is too old. state is nil if the witness does not answer.
func refuseTooOld(state *control.WitnessCluster) error {
	if state == nil {
		return nil
	}
	for _, m := range state.Members {
		if err := diagnose.RefuseRelease(m.Name, m.Version); m.Alive && err != nil {
			return err
		}
	}
	return nil
}

// knownVIPs returns the VIPs that the nodes have reported to the witness or, if there are none, those of `init --vip`. state is nil if the
// witness does not answer.
func (d Dir) knownVIPs(cluster *config.Cluster, state *control.WitnessCluster) (all []netip.Addr) {
	if state != nil {
		for _, claim := range state.Claims {
			all = append(all, claim.VIPs...)
		}
	}
	if len(all) > 0 {
		return all // these take precedence, because the VIPs may have been changed since `init`
	}
	p, _ := d.loadPreset(cluster.Name) // if the file is damaged, the next join reports that
	return p.Addrs()
}

// clusterStatus returns the witness's status of a cluster, or nil. Clusters of the same name are told apart by their nodes.
func clusterStatus(now control.WitnessSnapshot, cluster *config.Cluster) *control.WitnessCluster {
	all := slices.DeleteFunc(slices.Clone(now.Clusters), func(c control.WitnessCluster) bool { return c.Name != cluster.Name })
	if len(all) > 1 {
		all = slices.DeleteFunc(all, func(c control.WitnessCluster) bool {
			return !slices.ContainsFunc(cluster.Nodes, func(n config.Member) bool {
				return hasMember(c.Agreed, n) || slices.ContainsFunc(c.Members, func(m control.WitnessMember) bool { return m.Address == n.Addr })
			})
		})
	}
	if len(all) != 1 {
		return nil
	}
	return &all[0]
}

// hasMember reports whether the list has a member with that name and address.
func hasMember(list []status.Member, m config.Member) bool {
	return slices.ContainsFunc(list, func(o status.Member) bool { return o.Name == m.Name && o.Address == m.Addr.String() })
}

// eligibleNodes returns the nodes that can join a cluster.
//
// The cluster block may still name a node that was removed. That node's certificate is still valid, but must not be enough to fetch keys or
// a new certificate. So once the members have agreed on a list, a node that is neither on that list nor an invited guest gets the field
// Doubt set, and needs a join token.
func eligibleNodes(cluster *config.Cluster, state *control.WitnessCluster, guests []netip.Addr) (all []enrol.Member, err error) {
	nodes, agreed := cluster.Nodes, state != nil && len(state.Agreed) > 0
	if agreed {
		if nodes, err = mergeNodes(cluster, state.Agreed, guests); err != nil {
			return nil, err
		}
		if !cluster.Kept { // an operator may have added a new node to the block by hand
			nodes = slices.Concat(cluster.Nodes, slices.DeleteFunc(nodes, func(n config.Member) bool {
				return slices.ContainsFunc(cluster.Nodes, func(o config.Member) bool { return sameMember(n, o) })
			}))
		}
	}
	for _, n := range nodes {
		m := enrol.Member{Name: n.Name, Addr: n.Addr, Guest: agreed && !hasMember(state.Agreed, n)}
		switch {
		case state == nil:
			m.Doubt = fmt.Errorf("the witness did not report the members of the cluster %s: run `solovip status` on the witness to see why",
				cluster.Name)
		case m.Guest && !slices.Contains(guests, n.Addr):
			m.Doubt = fmt.Errorf("%s is not a member of the cluster: it was removed, or has not been added with `solovip member add` yet",
				n.Name)
		}
		all = append(all, m)
	}
	return all, nil
}

// presentMembers returns the names of the members that the witness can reach, and of the guests. It returns nil if the witness does not
// answer.
func presentMembers(state *control.WitnessCluster, nodes []enrol.Member) []string {
	if state == nil {
		return nil
	}
	names := []string{}
	for _, m := range state.Members {
		if m.Alive {
			names = append(names, m.Name)
		}
	}
	for _, m := range nodes {
		if m.Guest {
			// A guest may already be running, and be unreachable only because the members do not talk to it yet.
			names = append(names, m.Name)
		}
	}
	return names
}

// balancerConf returns the cluster.conf for the nodes of a cluster. It has the witness block and the cluster's block, in which the path of
// the mesh key is replaced by the one that nodes use. If solovip maintains the block, it lists the given nodes instead of those in the
// file, which may be out of date.
func (d Dir) balancerConf(tree *syntax.Tree, cluster *config.Cluster, nodes []enrol.Member) []byte {
	var text strings.Builder
	text.WriteString(joinedLine + "\n")
	for _, n := range tree.Nodes {
		switch {
		case n.Keyword() == "witness":
			text.WriteString("\n" + n.String())
		case n.Keyword() == "cluster" && len(n.Args()) > 0 && n.Args()[0].Pos == cluster.Pos:
			block := *n
			// A metrics address that belongs to this host would not work on a node, so that line is dropped.
			if at := cluster.Metrics.Addr(); at.IsValid() && !at.IsLoopback() && !at.IsUnspecified() {
				block.Children = slices.DeleteFunc(slices.Clone(n.Children), func(n *syntax.Node) bool { return n.Keyword() == "metrics" })
			}
			lines := block.String()
			if cluster.Kept {
				block.Children = slices.DeleteFunc(slices.Clone(block.Children), func(n *syntax.Node) bool { return n.Keyword() == "node" })
				first, rest, _ := strings.Cut(block.String(), "\n")
				for _, m := range nodes {
					first += fmt.Sprintf("\n    node %s %v", m.Name, m.Addr)
				}
				lines = first + "\n" + rest
			}
			if !cluster.Insecure {
				lines = strings.ReplaceAll(lines, cluster.KeyFile, d.meshKey())
			}
			text.WriteString("\n" + lines)
		}
	}
	return config.Keep([]byte(text.String()))
}
