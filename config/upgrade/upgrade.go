package upgrade

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
)

// Options contains what a keepalived.conf does not say.
type Options struct {
	File     string          // full path of the keepalived.conf
	Cluster  string          // name of the cluster
	Nodes    []config.Member // the balancers, including this host
	Witness  *config.Member  // a third host that runs `solovip witness`; nil: none
	Quorum   bool            // the members decide by majority, without etcd and certificates
	Include  string          // the file that has the cluster and witness blocks already; empty: they are written
	MeshPort uint16          // 0: the default
	// ReadFile reads scripts, to find the services that they start, stop and check.
	ReadFile func(path string) ([]byte, error)
}

// writer is the state of one call of Write.
type writer struct {
	Options

	cfg      *config.Config
	out      strings.Builder
	groups   []config.SyncGroup // those that the new file adds
	replaces []string           // checks that are replaced by guards
	unread   []string           // scripts that are not on this host
	unclear  []line             // commands that may stop a service for which no guard is written
}

// ErrCluster means that the configuration already has a cluster block.
var ErrCluster = errors.New("the file already has a cluster block, so it is already a solovip configuration")

// Write returns the text of a configuration file that turns the old configuration into one for a cluster. All
// hosts of the cluster use the same file.
func Write(cfg *config.Config, opt Options) (string, error) {
	if cfg.Cluster != nil {
		return "", ErrCluster
	}
	if strings.ContainsFunc(opt.File, func(r rune) bool { return unicode.IsControl(r) || strings.ContainsRune(`#!"[\`, r) }) {
		return "", errors.New(`the path cannot be used in an include line, because it contains one of # ! " [ \ or a line break: ` +
			`rename the file or its directory`)
	}
	w := &writer{Options: opt, cfg: cfg}
	if w.Include != "" {
		w.line("# This solovip configuration extends %s, which is included below. Leave that file as it is, except where a comment "+
			"here asks for a change.", w.File)
		w.line("")
		w.line("include %s", w.File)
		w.line("include %s", w.Include)
	} else {
		w.head()
		w.cluster()
	}
	w.guards()
	return w.out.String(), nil
}

// Cluster returns the text of the cluster and witness blocks alone.
func Cluster(opt Options) string {
	w := &writer{Options: opt}
	w.cluster()
	return w.out.String()
}

func (w *writer) line(format string, args ...any) { fmt.Fprintf(&w.out, format+"\n", args...) }

// head writes the remaining steps as comments, and includes the old file.
func (w *writer) head() {
	w.line("# This solovip configuration extends %s, which is included below. Leave that file as it is, except where a comment "+
		"here asks for a change.", w.File)
	w.line("#")
	w.line("# 1. Put this file on each node as /etc/solovip/solovip.conf.")
	w.line("# 2. Create a key on one node and copy it to the others: solovip keygen -o /etc/solovip/mesh.key")
	step := 3
	switch {
	case w.Witness != nil && w.Quorum:
		w.line("# 3. The witness %s does not need %s: put only the cluster block into its solovip.conf, and run there: systemctl "+
			"enable --now solovip-witness",
			w.Witness.Name, w.File)
		step++
	case w.Witness != nil:
		w.line("# 3. Put certificates into /etc/solovip/tls on each host: deploy/README.md has the commands.")
		w.line("#    The witness %s does not need %s: put only the cluster and witness blocks into its solovip.conf, and run "+
			"there: systemctl enable --now solovip-witness",
			w.Witness.Name, w.File)
		step++
	}
	w.line("# %d. On each host: solovip config check", step)
	w.line("# %d. On all nodes: systemctl disable --now keepalived", step+1)
	w.line("#    keepalived knows nothing about the cluster, and would hold the VIPs as well. While solovip is enabled, systemd " +
		"does not start keepalived.")
	w.line("#    No node holds the VIPs between this step and the next. To switch one host at a time, see docs/tasks/migrating.md.")
	w.line("# %d. On all nodes at once: systemctl enable --now solovip; then check `solovip status`.", step+2)
	w.line("")
	w.line("include %s", w.File)
	w.line("")
}

// cluster writes the cluster and witness blocks.
func (w *writer) cluster() {
	w.line("cluster %s {", w.Cluster)
	for _, n := range w.Nodes {
		hint := ""
		if strings.HasPrefix(n.Name, "node-") { // made from the address
			hint = "    # This address has no DNS name, so the node's name is a placeholder: replace it with the host's name, " +
				"which must match its certificate"
		}
		w.line("    node %s %s%s", n.Name, n.Addr, hint)
	}
	if w.Witness != nil {
		w.line("    witness %s %s", w.Witness.Name, w.Witness.Addr)
	}
	if w.MeshPort != 0 {
		w.line("    mesh_port %d", w.MeshPort)
	}
	w.line("    key_file /etc/solovip/mesh.key")
	w.line("}")
	if w.Witness == nil {
		w.line("")
		w.line("# Two nodes alone cannot tell a dead peer from a network failure: if they lose all paths to each other, both may hold")
		w.line("# the same VIP. A witness on a third host prevents that. To add one, " +
			"generate this file again with --witness NAME=ADDRESS.")
		return
	}
	if w.Quorum {
		return
	}
	w.line("")
	w.line("witness {")
	w.line("    endpoints https://%s", netip.AddrPortFrom(w.Witness.Addr, 2379))
	w.line("    ca_file       /etc/solovip/tls/ca.pem")
	w.line("    cert_file     /etc/solovip/tls/host.pem")
	w.line("    cert_key_file /etc/solovip/tls/host-key.pem")
	w.line("}")
}

// service is a service that notify scripts start on the master and stop elsewhere.
type service struct {
	name    string
	claims  []string
	by      []line   // the commands that do it
	manager *manager // nil: systemd
	program string   // that of the manager, with options

	started, stopped bool
}

// onlyOnMaster reports whether the scripts are certain to leave a service stopped in the state BACKUP.
func (w *writer) onlyOnMaster(s service) bool {
	var stopped, started bool
	note := func(m move, runs certainty) {
		if m.by == s.manager && m.program == s.program && slices.Contains(m.names, s.name) {
			stopped = stopped || (m.stops && runs == surely)
			started = started || (!m.stops && runs != never)
		}
	}
	look := func(kind, name string, n config.Notify) {
		w.follow(n.Backup, nil, note)
		w.follow(n.Any, []string{kind, name, "BACKUP"}, note)
	}
	for _, in := range w.cfg.Instances {
		look("INSTANCE", in.Name, in.Notify)
	}
	for _, g := range w.cfg.SyncGroups {
		look("GROUP", g.Name, g.Notify)
	}
	return stopped && !started
}

// whyNoGuard says why a guard would not do what the scripts and checks do; empty: it would.
func (w *writer) whyNoGuard(s service) string {
	if !w.onlyOnMaster(s) {
		return "it is not certain that the notify scripts stop this service in the state BACKUP"
	}
	if _, unequal := w.healthOf(s); unequal != "" {
		return "a guard has no equivalent of the check " + unequal
	}
	return ""
}

// toGuard returns the services that lack a guard and can have one. It writes a comment on those that cannot.
func (w *writer) toGuard() (all []service) {
	for _, s := range w.services() {
		if s.manager == nil && slices.ContainsFunc(w.cfg.Guards, func(g config.Guard) bool { return g.Systemd == unitName(s.name) }) {
			continue
		}
		why := w.whyNoGuard(s)
		if why == "" {
			all = append(all, s)
			continue
		}
		w.line("")
		w.line("# %s gets no guard, because %s. Your existing scripts and checks continue to manage the service.", s.title(), why)
		w.line("# If the service must run on only one node, write a guard for it: docs/tasks/guards.md says how.")
	}
	return all
}

// guards writes a guard for each service that runs only on the master, and comments on other things that scripts do.
func (w *writer) guards() {
	w.pairStacks()
	w.writeGroups()
	var taken []string
	for _, g := range w.cfg.Guards {
		taken = append(taken, g.Name)
	}
	services := w.toGuard()
	for i, s := range services {
		w.line("")
		name := s.title()
		if len(s.claims) > 1 {
			w.line("# %s is started and stopped for %s. A guard can protect only one instance or sync group, "+
				"so your scripts continue to manage the service.", name, strings.Join(s.claims, " and "))
			w.line("# If the service must run on only one node, put all the instances involved into one vrrp_sync_group, " +
				"and generate this file again.")
			continue
		}
		claim := s.claims[0]
		w.line("# %s runs on the node that holds %s. The guard starts the service there, and stops it before another node starts it.",
			name, claim)
		w.line("# Remove the following commands from your scripts, because they also start and stop the service. Keep the rest of the")
		w.line("# scripts. If a branch of an if or case statement becomes empty, put the command true in it.")
		for _, l := range s.by {
			w.line("#   %s: %s", l.at, l.text)
		}
		w.line("# If you keep these commands, the guard restarts the service that they started, " +
			"which causes a short outage after each failover.")
		w.line("# The service must not start at boot: %s", s.disable())
		taken = append(taken, freeName(name, taken))
		w.line("guard %s {", taken[len(taken)-1])
		w.line("    protects %s", quoted(claim))
		for _, l := range s.lines() {
			w.line("    %s", l)
		}
		if isProxy(name) {
			w.line("    # A proxy can safely run on two nodes for a moment, so it is started immediately.")
			w.line("    # Remove may_overlap if the proxy writes to shared storage.")
			w.line("    may_overlap")
		}
		w.replaced(name, claim)
		health, _ := w.healthOf(s)
		w.writeHealth(health, claim, services[i+1:])
		w.line("}")
	}
	w.leftOver()
}

// leftOver writes comments on what scripts do and no guard replaces.
func (w *writer) leftOver() {
	for _, s := range w.cfg.Scripts {
		if stops := w.stops(s); len(stops) > 0 && !slices.Contains(w.replaces, s.Name) {
			w.line("")
			w.line("# %s stops keepalived, which will have no effect once solovip has replaced keepalived:", s.Name)
			for _, l := range stops {
				w.line("#   %s: %s", l.at, l.text)
			}
			w.line("# Remedy: %s.", stopRemedy(s, w.tracksOf(s)))
		}
	}
	if len(w.unclear) > 0 {
		w.line("")
		w.line("# These commands may stop a service, but it is not clear which one, or how it is started.")
		w.line("# If the service runs only on the master, write a guard for it, which then replaces that service's checks:")
		w.line("# docs/reference/configuration.md says how.")
		for _, l := range w.unclear {
			w.line("#   %s: %s", l.at, l.text)
		}
	}
	if len(w.unread) > 0 {
		w.line("")
		w.line("# These scripts cannot be read here. If they start, stop or check services, generate this file on a host that has them:")
		w.line("#   %s", strings.Join(w.unread, " "))
	}
}

// isProxy reports whether a service is a well-known proxy, which has no state that two nodes share.
func isProxy(name string) bool {
	name, _, _ = strings.Cut(name, "@") // an instance of a systemd template
	return slices.Contains([]string{
		"caddy", "dnsdist", "envoy", "haproxy", "hitch", "nginx", "openresty", "pgbouncer", "pound", "squid", "stunnel", "stunnel4", "tengine", "traefik", "varnish",
	}, name)
}

// replaced writes which checks the guard replaces: those that check the service itself,
// which does not run on a standby.
func (w *writer) replaced(name, claim string) {
	replace := func(check string, at config.Pos) {
		weight, tracked := w.tracks(claim, check)
		if !tracked {
			return
		}
		w.replaces = append(w.replaces, check)
		w.line("    # The check %s (%s) fails on every node where %s is stopped.", check, place(at), name)
		if weight == 0 {
			w.line("    # With that check, no backup could ever take over.")
		} else {
			w.line("    # That failure changes the priority of each backup by %d. "+
				"A backup can still take over when the holder fails.", weight)
			w.line("    # However, the preferred node is then chosen by the changed priorities, " +
				"not by the priorities that you configured.")
		}
		w.line("    # The guard replaces the check, and monitors the service only on the node where it runs.")
		w.line("    replaces %s", quoted(check))
		if others := w.alsoTrack(claim, check); len(others) > 0 {
			w.line("    # %s is also tracked by %s, which does not fail over with %s and may be held by a node where %s is stopped.",
				check, strings.Join(others, " and "), claim, name)
			w.line("    # Put all these instances into one vrrp_sync_group, and use the group's name in the protects line.")
		}
	}
	for _, s := range w.cfg.Scripts {
		if checks(w.text(s.Command), name, w.here) {
			replace(s.Name, s.Command.Pos)
		}
	}
	for _, p := range w.cfg.TrackProcesses {
		if checks(p.Pattern.Command, name, w.here) {
			replace(p.Name, p.Pos)
		}
	}
}

// here reports whether a host that a check asks is this one: by name, by the source of its adverts, or by a virtual address.
func (w *writer) here(host string) bool {
	a, err := netip.ParseAddr(host)
	if err != nil {
		return host == "localhost"
	}
	return a.IsLoopback() || a.IsUnspecified() || slices.ContainsFunc(w.cfg.Instances, func(in config.Instance) bool {
		return a == in.UnicastSrc || a == in.McastSrc ||
			slices.ContainsFunc(slices.Concat(in.Addresses, in.Excluded), func(v config.Address) bool { return v.Prefix.Addr() == a })
	})
}

// tracks reports whether an instance of a claim tracks a check, and by how much the check changes its priority. 0: a
// failure is FAULT.
func (w *writer) tracks(claim, name string) (weight int, tracked bool) {
	for _, in := range w.cfg.Instances {
		for _, t := range slices.Concat(in.TrackScripts, in.TrackProcs) {
			if t.Name != name || w.claimOf(in.Name) != claim {
				continue
			}
			if t.Weight == 0 {
				return 0, true
			}
			weight, tracked = max(weight, t.Weight, -t.Weight), true
		}
	}
	return weight, tracked
}

// alsoTrack returns the other claims that track a check.
func (w *writer) alsoTrack(claim, check string) (others []string) {
	for _, in := range w.cfg.Instances {
		other := w.claimOf(in.Name)
		if _, tracked := w.tracks(other, check); tracked && other != claim && !slices.Contains(others, other) {
			others = append(others, other)
		}
	}
	return others
}

// claimOf returns the claim of an instance: its sync group, or the instance itself.
func (w *writer) claimOf(instance string) string {
	return cmp.Or(groupOf(w.cfg.SyncGroups, instance), groupOf(w.groups, instance), instance)
}

// services returns the services that notify scripts both start and stop. It notes the commands that may stop others.
func (w *writer) services() []service {
	var all []service
	note := func(claim, name string, m move, by line) {
		if name == "keepalived" {
			return
		}
		i := slices.IndexFunc(all, func(s service) bool { return s.name == name && s.manager == m.by && s.program == m.program })
		if i < 0 {
			i, all = len(all), append(all, service{name: name, manager: m.by, program: m.program})
		}
		s := &all[i]
		if !slices.Contains(s.claims, claim) {
			s.claims = append(s.claims, claim)
		}
		if !slices.Contains(s.by, by) { // one script may serve several keywords
			s.by = append(s.by, by)
		}
		s.started, s.stopped = s.started || !m.stops, s.stopped || m.stops
	}
	look := func(claim string, n config.Notify) {
		for _, c := range []struct {
			keyword string
			reading.Command
		}{{"notify_master", n.Master}, {"notify_backup", n.Backup}, {"notify_fault", n.Fault}, {"notify_stop", n.Stop}, {"notify", n.Any}} {
			script := w.lines(c.Command)
			sh := newShell(script)
			for i, l := range script {
				found, unclear := sh.read(l.text)
				for _, text := range unclear {
					if i > 0 || len(script) == 1 { // otherwise it is an argument for the script
						w.doubt(line{l.at, text})
					}
				}
				for _, m := range found {
					by := line{l.at, m.command}
					if i == 0 && l.text == m.command {
						by.text = c.keyword + " " + m.command + " (the whole line)"
					}
					for _, name := range m.names {
						note(claim, name, m, by)
					}
				}
			}
		}
	}
	for _, in := range w.cfg.Instances {
		look(w.claimOf(in.Name), in.Notify)
	}
	for _, g := range w.cfg.SyncGroups {
		look(g.Name, g.Notify)
	}
	for _, s := range all {
		if !s.started {
			w.doubt(s.by...)
		}
	}
	return slices.DeleteFunc(all, func(s service) bool { return !s.started || !s.stopped })
}

// doubt notes commands that are not understood, each once.
func (w *writer) doubt(commands ...line) {
	for _, l := range commands {
		if !slices.Contains(w.unclear, l) {
			w.unclear = append(w.unclear, l)
		}
	}
}

// quoted returns a name with quotes if the configuration needs them.
func quoted(name string) string {
	if strings.ContainsAny(name, " \t#!{}") {
		return `"` + name + `"`
	}
	return name
}
