package config

import (
	"cmp"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/text/nearest"
)

// The defaults of solovip's own blocks.
const (
	defaultMeshPort   = 7946
	defaultClearAfter = 30 * time.Second
	maxName           = 63
)

// shortName returns a host name up to its first dot.
func shortName(host string) string {
	host, _, _ = strings.Cut(host, ".")
	return host
}

// fields calls f for each keyword of one of solovip's own blocks. A keyword may only be repeated if it is in
// repeat, and may only have several values if it is in lists. Otherwise that is an error.
func (l *loader) fields(block *syntax.Node, repeat, lists []string, f func(n *syntax.Node, w syntax.Word)) {
	seen := make(map[string]bool)
	for _, n := range l.Good(block) {
		k := n.Keyword()
		if seen[k] && !slices.Contains(repeat, k) {
			l.Fail(n.Head(), "remove one of the two", "%s is given twice", k)
			continue
		}
		seen[k] = true
		if args := n.Args(); len(args) > 1 && !slices.Contains(lists, k) {
			l.Fail(args[1], oneValue(args, "put a value with spaces in double quotes"), "%s accepts only one value", k)
			continue
		}
		if len(n.Args()) == 0 { // its value is optional
			f(n, n.Head())
			continue
		}
		f(n, n.Args()[0])
	}
}

// oneValue returns the remedy for several words in place of one value: usual, unless they begin with a number, for which
// quotes do not help.
func oneValue(args []syntax.Word, usual string) string {
	if len(args) < 2 || args[0].Text == "" || strings.Trim(args[0].Text, "0123456789.") != "" {
		return usual
	}
	if _, err := time.ParseDuration(args[0].Text + args[1].Text); err == nil {
		return "write " + args[0].Text + args[1].Text + ", without a space"
	}
	return "give only one value; write a duration without a space before its unit, as in 500ms, 2s or 1m"
}

// once returns false and adds an error if one of solovip's own blocks is given a second time.
func (l *loader) once(block *syntax.Node, before bool) bool {
	if before {
		l.Fail(block.Head(), "merge the two blocks", "the %s block is given twice", block.Keyword())
	}
	return !before
}

// plainName checks a name that is used in file names, keys and labels.
func (l *loader) plainName(w syntax.Word, what string) bool {
	letters := "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
	if w.Text == "" || len(w.Text) > maxName || strings.Trim(w.Text, letters) != "" || w.Text[0] == '.' {
		l.Fail(w, "use only letters, digits, - and _, and at most 63 characters", "%s %s is not a valid name", what, quote(w.Text))
		return false
	}
	return true
}

// readCluster reads the cluster block.
func (l *loader) readCluster(block *syntax.Node) {
	if l.cfg.Cluster != nil && len(l.drafts) > 0 {
		l.Fail(block.Head(), "merge the two blocks",
			"the cluster block is given twice, but a node can belong to only one cluster (only a witness can serve several)")
		return
	}
	name := block.Args()[0]
	c := &Cluster{Name: name.Text, MeshPort: defaultMeshPort, Pos: name.Pos, block: block.Pos()}
	if l.cfg.Cluster == nil {
		l.cfg.Cluster = c
	}
	l.clusters = append(l.clusters, c)
	l.plainName(name, "cluster")
	repeated := []string{"node", "witness", "mesh_network", "advisory_checks"}
	l.fields(block, repeated, append([]string{"alert"}, repeated...), func(n *syntax.Node, w syntax.Word) {
		switch n.Keyword() {
		case "node":
			l.readMember(c, n, &c.Nodes)
		case "witness":
			l.readMember(c, n, &c.Witnesses)
		case "mesh_port":
			if v, ok := l.Number(Error, "mesh_port", w, 1, 65535, "this value cannot be used"); ok {
				c.MeshPort = uint16(v)
			}
		case "mesh_network":
			l.readMeshNetwork(c, n)
		case "key_file":
			c.KeyFile = w.Text
			l.absolute(w, "key_file")
		case "insecure":
			c.Insecure = l.onOff(n, w)
		case "mode":
			l.readMode(c, w)
		case "parting_vote":
			if c.PartsAlways = w.Text == "always"; !c.PartsAlways && w.Text != "auto" {
				l.Fail(w, "set parting_vote to auto or always", "unknown value %s for parting_vote", quote(w.Text))
			}
		case "advisory_checks":
			l.dropped.readAdvisory(c, n)
		case "metrics":
			c.Metrics = l.listenAt(w, "metrics", 9650)
		case "alert":
			l.readAlert(c, n, w)
		}
	})
	c.Kept = c.kept(l.Report.Lines(name.Pos.File))
	if c.Metrics.Port() == c.MeshPort && !c.Metrics.Addr().IsValid() {
		l.Fail(name, "give metrics a different port",
			"cluster %s uses port %d both for metrics and for the mesh", quote(c.Name), c.MeshPort)
	}
	l.checkCluster(c, block)
}

// checkCluster checks that the cluster block has enough nodes, and a key.
func (l *loader) checkCluster(c *Cluster, block *syntax.Node) {
	name := block.Args()[0]
	nodes := 0
	for _, n := range block.Children {
		if nearest.Word(n.Keyword(), []string{"node", "mode"}) == "node" {
			nodes++
		}
	}
	const remedy = `add a line "node NAME ADDRESS" for each node`
	switch {
	case nodes == 1 && (l.leases || c.Quorum || l.cfg.Bucket != nil): // one node is left of a cluster, for example while a machine is replaced
		l.Advise(name, remedy, "cluster %s has 1 node, so there is no backup to take over", quote(c.Name))
	case nodes == 1:
		l.Fail(name, remedy+`; if this is the last remaining node of a cluster in mode quorum, add the line "mode quorum"`,
			"cluster %s has 1 node, but needs at least two", quote(c.Name))
	case nodes == 0:
		l.Fail(name, remedy, "cluster %s has no nodes, but needs at least two", quote(c.Name))
	}
	switch {
	case c.KeyFile == "" && !c.Insecure && !l.AnyBad(block, "key_file", "insecure"):
		l.Fail(name, "create a key with `solovip keygen`, copy it to all nodes, and set key_file to /etc/solovip/mesh.key",
			"cluster %s has no key_file, so traffic between the members would not be encrypted", quote(c.Name))
	case c.KeyFile != "" && c.Insecure:
		l.Fail(name, "remove insecure to encrypt the mesh, or remove key_file",
			"cluster %s has both a key_file and insecure on, which contradict each other", quote(c.Name))
	case c.Insecure:
		l.Advise(name, "create a key with `solovip keygen`, and set key_file to its path",
			"the mesh is not encrypted: anybody who can reach its port can forge messages between the members")
	}
}

// readMode reads mode quorum, which uses promises even with fewer than three members, and mode veto, which accepts that mode.
func (l *loader) readMode(c *Cluster, w syntax.Word) {
	c.Quorum = w.Text == "quorum"
	c.Veto = w.Text == "veto"
	switch {
	case c.Veto:
		l.veto = w
	case !c.Quorum:
		l.Fail(w, "set mode to quorum or veto, or remove the line",
			"unknown mode %s: this keyword accepts only quorum and veto", quote(w.Text))
	case l.leases:
		l.Fail(w, "remove this line or the witness block",
			"mode quorum does not work with a witness block, because that block selects mode lease")
	}
}

// finishVeto refuses the line mode veto in a cluster that has another mode.
func (l *loader) finishVeto() {
	if !l.veto.Pos.IsZero() && l.cfg.Permits() {
		l.Fail(l.veto, "remove this line", "mode veto is only possible in a cluster of two nodes without a witness or a bucket")
	}
}

// readMember reads node NAME ADDRESS or witness NAME ADDRESS.
func (l *loader) readMember(c *Cluster, n *syntax.Node, to *[]Member) {
	args := n.Args()
	if len(args) != 2 {
		l.Fail(args[len(args)-1], "use the form "+n.Keyword()+" NAME ADDRESS",
			"%s must be followed by a name and an address", n.Keyword())
		return
	}
	if !l.plainName(args[0], n.Keyword()) {
		return
	}
	a, err := netip.ParseAddr(args[1].Text)
	if err != nil || a.Unmap().IsUnspecified() || a.IsMulticast() {
		l.Fail(args[1], "use the IP address of the host, without a prefix length",
			"%s %s: %s is not the address of a host", n.Keyword(), args[0].Text, quote(args[1].Text))
		return
	}
	if a.Is6() && a.IsLinkLocalUnicast() {
		l.Fail(args[1], "use addresses that are not link-local, for example from fd00::/8",
			"%s %s: a link-local address cannot be used, because it is not unique across links", n.Keyword(), args[0].Text)
		return
	}
	if a.Unmap().Zone() != "" {
		l.Fail(args[1], "remove the % and what follows it",
			"%s %s: an address with a zone (%%interface) is only valid on one host", n.Keyword(), args[0].Text)
		return
	}
	if len(c.Nodes)+len(c.Witnesses) == arbiter.MaxMembers {
		l.Fail(args[0], "divide the nodes among several clusters",
			"too many members: a cluster can have at most %d members, including witnesses", arbiter.MaxMembers)
		return
	}
	m := Member{Name: args[0].Text, Addr: a.Unmap(), Pos: args[0].Pos}
	for _, o := range slices.Concat(c.Nodes, c.Witnesses) {
		switch {
		case o.Name == m.Name:
			l.Fail(args[0], "give each member a name of its own", "a member named %s is already defined at %s", quote(m.Name), o.Pos)
			return
		case o.Addr == m.Addr:
			l.Fail(args[1], "give each node and each witness its own address", "%s is already the address of %s", m.Addr, quote(o.Name))
			return
		}
	}
	*to = append(*to, m)
}

// onOff reads a BOOL in one of solovip's own blocks.
func (l *loader) onOff(n *syntax.Node, w syntax.Word) bool {
	switch w.Text {
	case "on", "true", "yes":
		return true
	case "off", "false", "no":
		return false
	}
	l.Fail(w, "use on or off", "%s %s is neither on nor off", n.Keyword(), quote(w.Text))
	return false
}

// absolute checks that a path is absolute, because the daemon's working directory differs from the operator's.
func (l *loader) absolute(w syntax.Word, what string) {
	if !strings.HasPrefix(w.Text, "/") {
		l.Fail(w, "use the full path, starting with /", "%s %s is not an absolute path", what, quote(w.Text))
	}
}

// readWitness reads the witness block.
func (l *loader) readWitness(block *syntax.Node) {
	if !l.once(block, l.cfg.Witness != nil) {
		return
	}
	wit := &Witness{Timing: Timing{Name: "auto", Pos: block.Pos()}, Pos: block.Pos()}
	l.cfg.Witness = wit
	var cert, key syntax.Word
	l.fields(block, []string{"endpoints"}, []string{"endpoints", "timing"}, func(n *syntax.Node, w syntax.Word) {
		switch n.Keyword() {
		case "endpoints":
			for _, e := range n.Args() {
				l.readEndpoint(wit, e)
			}
		case "ca_file":
			wit.CAFile = w.Text
			l.absolute(w, "ca_file")
		case "cert_file":
			wit.CertFile, cert = w.Text, w
			l.absolute(w, "cert_file")
		case "cert_key_file":
			wit.CertKeyFile, key = w.Text, w
			l.absolute(w, "cert_key_file")
		case "compact":
			wit.Compact = l.onOff(n, w)
		case "timing":
			l.readTiming(wit, n.Args())
		}
	})
	switch {
	case wit.CertFile != "" && wit.CertKeyFile == "":
		l.Fail(cert, "set cert_key_file as well", "cert_file is set without cert_key_file")
	case wit.CertFile == "" && wit.CertKeyFile != "":
		l.Fail(key, "set cert_file as well", "cert_key_file is set without cert_file")
	}
	if len(wit.Endpoints) == 0 && !slices.ContainsFunc(block.Children, func(n *syntax.Node) bool { return n.Keyword() == "endpoints" }) {
		l.Fail(block.Head(), `add the line "endpoints https://ADDRESS:2379"`, "the witness block has no endpoints")
	}
	if l.cfg.Cluster == nil {
		l.Fail(block.Head(), "add a block cluster NAME { ... } that lists the nodes",
			"there is a witness block without a cluster block, so the nodes are unknown")
	}
}

// readEndpoint reads one URL of etcd.
func (l *loader) readEndpoint(wit *Witness, w syntax.Word) {
	u, err := url.Parse(w.Text)
	port := 0
	if err == nil {
		port, _ = strconv.Atoi(u.Port()) // 0: no port
	}
	switch {
	case strings.ContainsAny(w.Text, ",;"):
		l.Fail(w, "separate the URLs with spaces", "endpoints %s contains more than one URL", quote(w.Text))
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil ||
		strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
		l.Fail(w, "use the form https://ADDRESS:2379", "endpoints %s is not a valid etcd URL", quote(w.Text))
	case port < 1 || port > 65535:
		l.Fail(w, "add the port: "+strings.TrimRight(w.Text, "/:")+":2379", "endpoints %s has no port", quote(w.Text))
	case slices.Contains(wit.Endpoints, w.Text):
		l.Fail(w, "remove one of the two", "endpoints %s is given twice", quote(w.Text))
	default:
		if u.Scheme == "http" {
			l.Advise(w, "use https, with ca_file, cert_file and cert_key_file", "the connection to the witness is not encrypted: anybody who can reach the witness can take any VIP")
		}
		wit.Endpoints = append(wit.Endpoints, strings.TrimRight(w.Text, "/"))
	}
}

// readTiming reads auto, fast, wan or three durations. package node checks whether they are safe, because
// that depends on how late the node may react.
func (l *loader) readTiming(wit *Witness, args []syntax.Word) {
	wit.Timing.Pos = args[0].Pos
	names := []string{"auto", "fast", "wan"}
	remedy := "use auto, fast or wan, or three durations in seconds (renewal interval, hold time and wait time), for example 0.7 2.8 3"
	switch {
	case len(args) == 1 && slices.Contains(names, args[0].Text):
		wit.Timing.Name = args[0].Text
		return
	case len(args) == 1:
		if near := reading.DidYouMean(args[0].Text, names); near != "" {
			remedy = near
		}
		l.Fail(args[0], remedy, "unknown timing %s", quote(args[0].Text))
		return
	case len(args) != 3:
		l.Fail(args[len(args)-1], remedy, "timing must be followed by either one name or three durations")
		return
	}
	wit.Timing.Name = "custom"
	for i, to := range []*time.Duration{&wit.Timing.Renew, &wit.Timing.Hold, &wit.Timing.Wait} {
		t, ok := l.Duration("timing", args[i], 10*time.Millisecond, time.Hour, "this value cannot be used")
		if !ok {
			return
		}
		*to = t
	}
	if t := wit.Timing; t.Renew >= t.Hold || t.Hold >= t.Wait {
		l.Fail(args[0], remedy,
			"timing %s %s %s: the three durations (renewal interval, hold time and wait time) must each be longer than the one before",
			reading.InSeconds(t.Renew), reading.InSeconds(t.Hold), reading.InSeconds(t.Wait))
	}
}

// claim checks that there is an instance or a sync group with that name.
func (l *loader) claim(w syntax.Word) {
	if l.draftOf[w.Text] != nil {
		return
	}
	var names []string
	for _, d := range l.drafts {
		names = append(names, d.Name)
	}
	for _, g := range l.groups {
		names = append(names, g.Name)
	}
	if slices.Contains(names, w.Text) {
		return
	}
	// If the names differ only in their number, a typing error is unlikely: VI_1 was probably renamed.
	letters := func(name string) string { return strings.Trim(name, "0123456789") }
	remedy := reading.DidYouMean(w.Text, slices.DeleteFunc(slices.Clone(names), func(n string) bool { return letters(n) == letters(w.Text) }))
	if remedy == "" && len(names) > 0 {
		remedy = "use one of the names that are defined: " + strings.Join(names[:min(len(names), 8)], ", ")
	}
	l.Fail(w, remedy, "there is no vrrp_instance or vrrp_sync_group named %s", quote(w.Text))
}

// fencingDefaults sets the defaults for a configuration without a fencing block.
func (l *loader) fencingDefaults() {
	l.cfg.Fencing = Fencing{OnIsolation: IsolationClaim, ClearAfter: defaultClearAfter, AgentTestInterval: defaultAgentTestInterval}
}

// readFencing reads the fencing block.
func (l *loader) readFencing(block *syntax.Node) {
	if !l.once(block, l.fencing != nil) {
		return
	}
	l.fencing = block
	f := &l.cfg.Fencing
	f.Pos = block.Pos()
	isolation := block.Head()
	l.fields(block, []string{"agent"}, []string{"watchdog"}, func(n *syntax.Node, w syntax.Word) {
		switch n.Keyword() {
		case "on_isolation":
			isolation = w
			l.readIsolation(f, w)
		case "reference":
			a, err := netip.ParseAddr(w.Text)
			if err != nil || a.IsUnspecified() || a.IsMulticast() {
				l.Fail(w, "use the IP address of a router, without a prefix length",
					"reference %s is not the address of a host", quote(w.Text))
				return
			}
			if a.Is6() && a.IsLinkLocalUnicast() && a.Zone() == "" {
				l.Fail(w, "add the interface to the address, as in "+w.Text+"%eth0",
					"reference %s: a link-local address needs an interface, because it is not unique across links", quote(w.Text))
				return
			}
			f.Reference = a.Unmap()
		case "watchdog":
			l.readWatchdog(f, n.Args())
		case "gate":
			l.readGate(f, w)
		case "permanent_vips":
			l.permanent.read(l.Reader, w)
		case "agent":
			l.readAgent(f, n)
		case "agent_test_interval":
			l.readAgentTestInterval(f, w)
		case "clear_after":
			if w.Text == "manual" {
				f.ClearAfter = 0
				return
			}
			if t, ok := l.Duration("clear_after", w, time.Millisecond, 24*time.Hour,
				"use clear_after manual if a fenced node should stay fenced until an operator clears it"); ok {
				f.ClearAfter = t
			}
		}
	})
	if f.OnIsolation == IsolationFence && len(f.Agents) == 0 && !l.AnyBad(block, "agent") {
		l.Fail(isolation, "add a block agent NAME { ... } for your fence agent",
			"on_isolation fence needs an agent block: without one, no node can be powered off")
	}
}

// defaultWatchdog is the first watchdog of a machine.
const defaultWatchdog = "/dev/watchdog"

// readWatchdog reads watchdog off | [preferred | required] [DEVICE].
func (l *loader) readWatchdog(f *Fencing, args []syntax.Word) {
	dog := Watchdog{Mode: WatchdogPreferred, Device: defaultWatchdog}
	words := map[string]WatchdogMode{"off": WatchdogOff, "preferred": WatchdogPreferred, "required": WatchdogRequired}
	mode, named := words[args[0].Text]
	if named {
		dog.Mode, args = mode, args[1:]
	}
	switch {
	case len(args) > 1 || len(args) > 0 && named && mode == WatchdogOff:
		l.Fail(args[len(args)-1], "use watchdog off without a device, or give at most one device after preferred or required, as "+
			"in watchdog required "+defaultWatchdog,
			"watchdog has too many values")
		return
	case len(args) == 1:
		dog.Device = args[0].Text
		if !strings.HasPrefix(dog.Device, "/") {
			remedy := reading.DidYouMean(dog.Device, slices.Sorted(maps.Keys(words)))
			remedy = cmp.Or(remedy, "use `off`, `preferred DEVICE` or `required DEVICE`, where DEVICE is a full path")
			l.Fail(args[0], remedy, "watchdog %s is neither a mode nor an absolute path", quote(dog.Device))
			return
		}
	}
	if dog.Mode != WatchdogOff {
		f.Watchdog = dog
	}
}

// readIsolation reads on_isolation.
func (l *loader) readIsolation(f *Fencing, w syntax.Word) {
	switch w.Text {
	case "hold":
		f.OnIsolation = IsolationHold
	case "claim":
		f.OnIsolation = IsolationClaim
	case "fence":
		f.OnIsolation = IsolationFence
	default:
		l.Fail(w, "use on_isolation hold, on_isolation claim or on_isolation fence", "unknown value %s for on_isolation", quote(w.Text))
	}
}

// readGate reads gate. finishGate checks later whether the mode allows the choice, because
// the cluster block may come after this one.
func (l *loader) readGate(f *Fencing, w syntax.Word) {
	l.gate = w
	switch w.Text {
	case "on", "true", "yes":
		f.Gate = GateOn
	case "lifetime":
		f.Gate = GateLifetime
	case "off", "false", "no":
		f.Gate = GateOff
	default:
		l.Fail(w, "set gate to on, lifetime or off", "unknown value %s for the keyword gate", quote(w.Text))
	}
}

// finishGate rejects gate off if permissions expire. Nothing would silence the address at its deadline, and
// the next holder would take it while this node still answers for it.
func (l *loader) finishGate() {
	if l.cfg.Fencing.Gate == GateOff && l.cfg.Permits() {
		l.Fail(l.gate, "use gate on, which blocks an expired VIP with nftables; if the kernel has no nf_tables, use gate lifetime, "+
			"which takes up to 1.3 s longer to remove an expired VIP, and so makes a failover up to 1.3 s slower",
			"gate off is not allowed in mode lease or quorum: if a node's daemon froze or was killed, nothing would stop that "+
				"node from answering on its VIPs")
	}
}
