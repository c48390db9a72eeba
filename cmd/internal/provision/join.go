package provision

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/unitname"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
)

// This file has the main steps of `solovip join`: fetch the configuration and the keys, check them, write them, start solovip, and tell the
// operator what to do next. The details are in the files join_*.go.

// JoinOptions says how a host joins a cluster.
type JoinOptions struct {
	Token          enrol.Token
	Ticket         *Ticket // set instead of Token for a pair with a bucket
	KeepalivedConf string  // the keepalived.conf to keep using; it need not exist
	ConfChosen     bool    // the operator has named that file explicitly

	Status  func(context.Context) (status.Snapshot, error) // queries the local node
	Confirm func(question string) bool                     // asks the operator before a start or restart
	Insist  func(question string) bool                     // like Confirm, but --yes does not count as an answer
	Check   func(*config.Site, *config.Report, string)     // adds to the report what would keep the named node from starting
}

// joiner is the state of one join, on a host that has fetched its keys and configuration.
type joiner struct {
	Host
	opt     JoinOptions
	got     enrol.Host        // what the host that issued the token has sent
	secrets map[string][]byte // this host's keys and certificates, by path
	cfg     *config.Config    // the configuration after the join
	self    config.Member
	runs    bool // solovip is already running on this host
	founds  bool // this host is the first node of a pair without a witness, and has created its keys itself
}

// Join makes this host a node of the token's cluster, and starts solovip in place of keepalived. It writes nothing unless solovip could
// start with the new configuration.
//
// If solovip is already running here in mode lease or quorum, Join either moves the host to a different cluster, which needs a restart, or
// updates its files within the same cluster, which usually needs only a reload.
func (h Host) Join(ctx context.Context, opt JoinOptions) (err error) {
	if err := checkRunningKeepalived(ctx, opt.KeepalivedConf, opt.ConfChosen); err != nil {
		return err
	}
	if peer := h.pairedWith(ctx, opt.Token.Server.Addr()); peer != "" {
		return h.report("This host is already paired with %s. `solovip status` shows which node holds each VIP.", peer)
	}
	j := joiner{Host: h, opt: opt}
	if j.got, j.secrets, err = j.fetch(ctx); err != nil {
		return err
	}
	j, files, change, err := j.draft(ctx)
	if err != nil {
		return err
	}
	meshKey, sameCluster := h.chooseMeshKey(j.got.MeshKey)
	mode, err := j.runningMode(ctx)
	if err != nil {
		return err
	}
	j.runs = mode != ""
	// standalone means that solovip is not running here in mode lease or quorum yet. Further down, moves means that solovip is running in
	// such a mode, but in a different cluster.
	standalone := !j.runs || mode == arbiter.ModeVRRP.String() || mode == arbiter.ModeVeto.String()
	if j.cfg.Cluster.Veto {
		if err := h.checkKeepsGuarantee(); err != nil {
			return err
		}
		j.secrets = nil // a pair in mode veto needs its certificate only during the join, so none is stored
		j.progress(vetoRisk, j.cluster())
	}
	if err := j.checkSwitch(ctx, standalone); err != nil {
		return err
	}
	moves := !standalone && (!sameCluster || opt.Ticket == nil && differs(h.ca(), j.got.CA))
	if moves {
		if err := j.confirmMove(ctx); err != nil {
			return err
		}
	}
	install := func() error { return j.install(meshKey, files, change) }
	leavesVeto := mode == arbiter.ModeVeto.String() && !j.cfg.Cluster.Veto
	if leavesVeto {
		now, err := opt.Status(ctx)
		if err != nil {
			return err
		}
		if peers := j.vetoPeers(ctx, now); len(peers) > 0 {
			return j.joinFirstOfPair(ctx, now, peers, install)
		}
	}
	// With a preset, the files are written only after the operator has agreed to the start. Once blocks are in solovip.conf they count as
	// the operator's own, so a second join with corrected values could not replace them.
	if j.got.Offer.IsSet() && standalone {
		j.showConf(files, "will be")
		return j.start(ctx, func() error { return j.install(meshKey, files, "") })
	}
	if err := install(); err != nil {
		return err
	}
	if len(j.cfg.Instances) == 0 {
		return h.report("%s", j.copyAdvice())
	}
	switch {
	case standalone:
		return j.start(ctx, func() error { return nil })
	case moves:
		h.progress("solovip is restarting in the new cluster. Any node that has not joined yet may now lose its VIPs, " +
			"so run the same join command on those nodes right away.")
		return systemctl(ctx, "restart", unitname.Unit())
	}
	return j.rejoin(ctx)
}

// rejoin applies the new files to a daemon that is already in this cluster.
func (j joiner) rejoin(ctx context.Context) error {
	if now, err := j.opt.Status(ctx); err == nil && now.Node != j.got.Name {
		j.progress("solovip is restarting, because this host was previously named %s.", now.Node)
		return systemctl(ctx, "restart", unitname.Unit())
	}
	j.progress("solovip is already running, and will reload the new files.")
	err := systemctl(ctx, "reload", unitname.Unit())
	switch now, _ := j.opt.Status(ctx); {
	case err != nil && now.Reload != nil && now.Reload.Error != "":
		return fmt.Errorf("solovip is still using its previous configuration: %s", now.Reload.Error)
	case err != nil && now.Members != nil && now.Members.Refused:
		return fmt.Errorf("solovip is still using its previous member list: %s", now.Members.Trouble)
	case err == nil && notAdmitted(now):
		return j.report("%s", j.nextSteps(now, nil))
	}
	return err
}

// confirmMove returns an error if this host must not leave its cluster for another one, or if the operator declines.
func (j joiner) confirmMove(ctx context.Context) error {
	now, _ := j.opt.Status(ctx)
	if left := leftBehind(now, j.cfg); len(left) > 0 {
		return fmt.Errorf("nothing was changed: %[1]s would stay in the current cluster with the same VIPs, so both clusters would "+
			"hold them.\n  To move %[1]s as well, run `solovip invite NAME=ADDRESS` on the new witness.\n"+
			"  To keep %[1]s in the current cluster, first remove the VIPs from this host's configuration",
			strings.Join(left, " and "))
	}
	if !j.opt.Confirm("This host belongs to a different cluster. To leave that cluster, solovip will restart and release its " +
		"VIPs. No node can take over until all nodes have done the same. Go on?") {
		return errors.New("nothing was changed: to proceed, " + confirmAdvice)
	}
	return nil
}

// confirmAdvice is shown when a question was not answered with yes. That also happens in a script, which has no terminal to answer from.
const confirmAdvice = "answer y, or add --yes if there is no terminal"

// leftBehind returns the reachable nodes of the current cluster that are not in the next one. Those nodes would go on holding the same VIPs
// as the next cluster. The VIPs are taken to be the same only if both configurations have an instance of the same name, so otherwise
// leftBehind returns nothing.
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
		if !m.Witness && reachable(now, m.Name) && !slices.ContainsFunc(next.Cluster.Nodes, func(n config.Member) bool { return n.Addr.String() == m.Address }) {
			names = append(names, m.Name)
		}
	}
	return names
}

// chooseMeshKey returns the mesh key to use, and whether the local key belongs to the same cluster as the one that was sent. If the local
// key is further along in a key rotation than the one that was sent, the local key is kept, because the witness's host may have been
// restored from an old backup.
func (d Dir) chooseMeshKey(sent []byte) (text []byte, same bool) {
	present, err := mesh.LoadKeys(d.meshKey())
	if err != nil {
		return sent, len(sent) == 0
	}
	next, err := mesh.ParseKeys(sent)
	same = err == nil && bytes.Equal(present.First, next.First)
	if same && present.Step > next.Step {
		return present.Text(), true
	}
	return sent, same
}

// differs reports whether a file's content differs from text. A missing file counts as empty.
func differs(path string, text []byte) bool {
	present, _ := os.ReadFile(path)
	return !bytes.Equal(present, text)
}

// runningMode returns the mode of the local daemon. It returns "" if the daemon is not running, and "unknown" if it does not answer.
// It returns an error if the daemon, or a member that it hears, runs a release that is too old.
func (j joiner) runningMode(ctx context.Context) (string, error) {
	active, err := unitIsActive(ctx, unitname.Unit())
	if err != nil {
		return "", fmt.Errorf("nothing was changed: %w", err)
	}
	if !active {
		return "", nil
	}
	s, err := j.opt.Status(ctx)
	if err != nil {
		s.Mode = "unknown"
	}
	return s.Mode, diagnose.RefuseTooOld(s)
}

// probePeers returns the names of the other nodes whose mesh port answers, and of those whose port does not.
func (j joiner) probePeers(ctx context.Context) (up, down []string) {
	for _, n := range j.cfg.Cluster.Nodes {
		switch {
		case n.Name == j.self.Name:
		case j.probeMesh(ctx, n) == nil:
			up = append(up, n.Name)
		default:
			down = append(down, n.Name)
		}
	}
	return up, down
}

// inOtherCluster returns the nodes whose mesh port answers, but that the witness does not see in this cluster. They are probably running
// solovip in a different cluster.
func (j joiner) inOtherCluster(ctx context.Context) []string {
	if j.got.Present == nil {
		return nil // the witness has not reported which members it sees
	}
	up, _ := j.probePeers(ctx)
	return slices.DeleteFunc(up, func(name string) bool { return slices.Contains(j.got.Present, name) })
}

// copyAdvice returns instructions for a host that has no VIP configured. They say how to copy the configuration from another node,
// preferably from one that has already joined.
func (j joiner) copyAdvice() string {
	from, present := config.Member{}, j.got.Present
	for _, m := range j.cfg.Cluster.Nodes {
		if m.Name != j.self.Name && (!from.Addr.IsValid() || slices.Contains(present, m.Name) && !slices.Contains(present, from.Name)) {
			from = m
		}
	}
	return fmt.Sprintf("This host has no VIP configured yet. If no node has one, add a vrrp_instance to %[4]s on each node.\n"+
		"If %[1]s has a keepalived.conf, copy it instead. On %[1]s run\n\n"+
		"  scp -p %[2]s root@%[3]v:%[2]s\n\nand copy the scripts and files that it refers to. Copy %[4]s too, if it has guards or "+
		"other blocks of its own.\nThen adjust these lines in this host's copy of %[2]s:\n"+
		"  priority                        each node has its own\n"+
		"  unicast_src_ip, unicast_peer    if present: this host's address, and those of the other nodes\n"+
		"Then run this again.",
		from.Name, j.opt.KeepalivedConf, j.self.Addr, j.conf())
}

const (
	readyAfter  = 5 * time.Second // a node that has just started takes no VIP for this long, or longer if its timing is slow
	readyWithin = time.Minute     // the timeout of awaitReady
	// If the reason why a node cannot take over stays the same for stableAfter, that reason counts as permanent. A temporary reason
	// contains a countdown, which changes every second.
	stableAfter = 2 * time.Second
)

// start checks that it is safe to start solovip, asks the operator, and then starts it as a member of the cluster. It replaces keepalived,
// or a solovip in mode vrrp or veto. install writes the files that must not be written before the operator agrees.
func (j joiner) start(ctx context.Context, install func() error) error {
	if others := j.inOtherCluster(ctx); !j.runs && len(others) > 0 {
		return fmt.Errorf("nothing was started: the mesh port %d answers on %s, but that host is not reachable as a member of this "+
			"cluster.\n  If solovip has just started on that host, run this again in a few seconds.\n"+
			"  If solovip has been running there for longer, that host may hold a VIP for a different cluster: run this command on "+
			"that host first, then again here",
			j.cfg.Cluster.MeshPort, strings.Join(others, " and "))
	}
	if err := j.checkTraffic(ctx); err != nil {
		return err
	}
	if err := j.checkPeerCanHold(ctx); err != nil {
		return err
	}
	if !j.opt.Confirm(j.startQuestion()) {
		return j.report("Nothing was started. To start solovip, run this again and %s.", confirmAdvice)
	}
	if err := j.checkPeerCanHold(ctx); err != nil { // check again, because the VIP may have moved here while the question was open
		return err
	}
	return j.startConfirmed(ctx, install)
}

// startConfirmed is the part of start that follows the operator's yes.
func (j joiner) startConfirmed(ctx context.Context, install func() error) error {
	if err := install(); err != nil {
		return err
	}
	if err := j.switchUnits(ctx); err != nil || !hasSystemd() {
		return err
	}
	j.progress("solovip is running; waiting until this node is ready to take over...")
	now, err := j.awaitReady(ctx)
	if err != nil {
		return err
	}
	_, down := j.probePeers(ctx)
	return j.report("%s", j.nextSteps(now, down))
}

func (j joiner) startQuestion() string {
	switch {
	case j.runs:
		return "Restart solovip now, as a member of the cluster?"
	case !hasSystemd() && hasKeepalived():
		return "There is no systemd here, so you will have to stop keepalived and start solovip yourself. Go on?"
	case !hasSystemd():
		return "There is no systemd here, so you will have to start solovip yourself. Go on?"
	case hasKeepalived():
		return "Stop keepalived, if it is running, and start solovip now?"
	}
	return "Start solovip now?"
}

// switchUnits disables keepalived, and the units that only a holder may run, so that they do not start at boot. It then enables and starts
// solovip, or restarts it if it is already running.
func (j joiner) switchUnits(ctx context.Context) (err error) {
	for _, g := range j.cfg.Guards {
		if err == nil && hasSystemd() && g.Systemd != "" && !g.Always {
			err = systemctl(ctx, "disable", g.Systemd)
		}
	}
	if err == nil && unitname.Unit() != unitname.KeepalivedUnit {
		err = disableKeepalived(ctx)
	}
	for _, k := range j.keepalivedsToStop() {
		j.progress("keepalived is still running here as process %d. Stop it before you start solovip, and do not start it at boot.", k.PID)
	}
	units := []string{unitname.Unit()}
	if j.cfg.Bucket == nil && !j.cfg.Cluster.Veto { // a pair without a witness has no certificate
		units = append(units, "solovip-renew.timer")
	}
	if err == nil {
		err = j.enable(ctx, units...)
	}
	if err == nil && j.runs {
		err = systemctl(ctx, "restart", unitname.Unit())
	}
	return err
}

// disableKeepalived stops and disables keepalived's unit, if this host has one.
func disableKeepalived(ctx context.Context) error {
	installed, err := systemctlConfirms(ctx, "cat", unitname.KeepalivedUnit)
	if err != nil || !installed {
		return err
	}
	return systemctl(ctx, "disable", "--now", unitname.KeepalivedUnit)
}

// awaitReady waits until the node's state after its start is clear, and returns its status. That is when the node could take over, reaches
// no other member, or has a lasting reason not to take over. The operator should not convert the next node before then.
func (j joiner) awaitReady(ctx context.Context) (status.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	for reason, since := "", time.Now(); ; {
		s, err := j.opt.Status(ctx)
		if now := barredFrom(s); now != reason {
			reason, since = now, time.Now()
		}
		uptime := readyAfter
		if s.Witness != nil {
			uptime = max(uptime, time.Duration(s.Witness.WaitMS+s.Witness.HoldMS)*time.Millisecond)
		}
		heard := s.Witness == nil || !s.Witness.Silent || isolated(s)
		if b := s.Bucket; b != nil && !b.Votes && !isolated(s) {
			uptime = 3 * readyAfter // the bucket votes only after it has been tested, and both nodes have seen their object in it
		}
		if stable := reason == "" || isolated(s) || time.Since(since) > stableAfter; err == nil && s.UptimeMS > uptime.Milliseconds() && heard && stable {
			return s, nil
		}
		if !wait.Pause(ctx, 200*time.Millisecond) {
			return s, errors.New("solovip is running, but this node is not ready to take over yet: `solovip status` says why")
		}
	}
}

// nextSteps describes the node's state after its start, and what the operator should do next. others are the nodes that do not answer.
func (j joiner) nextSteps(now status.Snapshot, others []string) string {
	if now.Members != nil && now.Members.Epoch > 0 { // the cluster block may still name a node that was replaced
		others = slices.DeleteFunc(others, func(name string) bool { return MemberNamed(now, name).Address == "" })
	}
	text := j.self.Name + " is ready to take over. `solovip status` shows which node holds each VIP."
	if why := barredFrom(now); why != "" {
		text = j.self.Name + " cannot take " + why + ". `solovip status` says what to do."
	} else if advice := j.checkAdvice(now); advice != "" {
		text = advice
	} else if b := now.Bucket; b != nil && !b.Votes {
		text = j.self.Name + " cannot take over yet: the bucket cannot act as the tie-breaker, because " +
			b.Why + ". `solovip status` says what to do."
	} else if i := slices.IndexFunc(now.Problems, func(p health.Problem) bool { return p.Kind == health.FilesDiffer }); i >= 0 {
		text = fmt.Sprintf("%s is ready to take over, but the configurations differ. %s: %s.\n"+
			"Compare %s with the same file on another node: guards are not copied automatically.",
			j.self.Name, now.Problems[i].Member, now.Problems[i].Text, j.conf())
	}
	switch {
	case now.Mode == arbiter.ModeQuorum.String() && len(others) > 0 && !j.got.Guest:
		text = "solovip is running, but will not take a VIP until it has been in contact with every member at least once."
	case j.got.Guest || notAdmitted(now):
		text = fmt.Sprintf("solovip is running, but this host is not a member of the cluster yet.\n"+
			"If %s on the other nodes has guards or other blocks that are missing here, first copy them and restart solovip.\n"+
			"To add this host, run this on any other node:\n\n"+
			"  solovip member add %s %v",
			j.conf(), j.self.Name, j.self.Addr)
		for _, name := range others {
			text += fmt.Sprintf("\n\n%s does not answer. If this host takes its place, run this instead:\n\n  solovip member replace %s %s %v", name, name, j.self.Name, j.self.Addr)
		}
		return text
	case isolated(now):
		text = fmt.Sprintf("solovip is running, but reaches no other member. Open TCP and UDP port %d between all hosts.",
			j.cfg.Cluster.MeshPort)
	}
	if len(others) > 0 {
		rival := "a standalone solovip"
		if _, err := os.Stat(j.opt.KeepalivedConf); err == nil || hasKeepalived() {
			rival = "keepalived or " + rival
		}
		text += fmt.Sprintf("\nJoin %s now, too. If %s is running there, a failover can leave a VIP on two nodes until you do.",
			strings.Join(others, " and "), rival)
	}
	return text
}

// checkAdvice returns a message if a health check of this node's own service is failing, and "" otherwise.
func (j joiner) checkAdvice(s status.Snapshot) string {
	for _, c := range s.Claims {
		for _, check := range c.Checks {
			if !check.VIP && check.Result == arbiter.Fails {
				return fmt.Sprintf("%s is running, but its check %s fails (%s).\n"+
					"Start and enable the service that is being checked.\nIf the check itself is wrong, join all nodes, correct %s "+
					"on each, and run `solovip reload --all`.",
					j.self.Name, check.Target, check.Why, j.conf())
			}
		}
	}
	return ""
}

// notAdmitted reports whether the members have agreed on a list without this node.
func notAdmitted(s status.Snapshot) bool {
	return s.Members != nil && s.Members.Epoch > 0 && MemberNamed(s, s.Node).Address == ""
}

// isolated reports whether the node can reach no other member. That is also so for a host that has not been admitted yet, because members
// do not talk to a host that they do not know.
func isolated(s status.Snapshot) bool {
	return !slices.ContainsFunc(s.Peers, func(p status.Peer) bool { return p.Heard })
}

// barredFrom looks for a claim that the node would not take even in a handover. It returns "CLAIM over: REASON", which completes the
// sentence "NODE cannot take ...", or "" if there is no such claim.
func barredFrom(s status.Snapshot) string {
	for _, c := range s.Claims {
		for _, next := range c.Next {
			if next.Name == s.Node && next.Barred != "" && !next.Follower {
				return c.Name + " over: " + next.Barred
			}
		}
	}
	return ""
}
