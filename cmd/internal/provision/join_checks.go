package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/solovip/solovip/checks/trial"
	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/daemon/preflight"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/internal/host/unitname"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file has the checks that `solovip join` makes before it changes anything, so that replacing keepalived causes no outage.

func keepalivedRuns(ctx context.Context) (bool, error) {
	return unitIsActive(ctx, unitname.KeepalivedUnit)
}

// hasKeepalived reports whether keepalived is installed or running on this host.
func hasKeepalived() bool {
	for _, program := range []string{"keepalived", "/usr/sbin/keepalived"} { // a script's PATH may lack the sbin directories
		if _, err := exec.LookPath(program); err == nil {
			return true
		}
	}
	return len(hostcheck.FindKeepalived()) > 0
}

// checkSwitch returns an error if switching to the new configuration would break something that this host serves now. standalone says that
// solovip is not running here in mode lease or quorum yet.
func (j joiner) checkSwitch(ctx context.Context, standalone bool) error {
	for _, f := range preflight.CheckPrograms(j.cfg) {
		j.progress("%s: %s.", f.Text, f.Remedy)
	}
	if standalone {
		j.warnOfLease(j.self.Addr)
	}
	err := cmp.Or(j.checkMeshPort(ctx), j.checkKeepalivedCanBeStopped(), j.checkNothingIsLost(ctx),
		j.checkScripts(unitname.Unit(), standalone))
	if err != nil || j.runs {
		return err
	}
	return j.confirmDrops(trial.Run(ctx, j.cfg))
}

// presentVIPs returns the VIPs that this host may be holding before it joins, through keepalived or through solovip.
func (j joiner) presentVIPs() (all []netip.Addr) {
	for _, file := range []string{j.opt.KeepalivedConf, j.conf()} {
		cfg, _ := LoadForAnyHost(file, config.Options{}) // the join reports errors later
		all = append(all, hostcheck.VIPsOf(cfg)...)
	}
	return all
}

// keepalivedsToStop returns the running keepalived processes that the operator has to stop by hand: those that may have a VIP of the new
// configuration, and do not run under keepalived.service.
func (j joiner) keepalivedsToStop() []hostcheck.Keepalived {
	return slices.DeleteFunc(hostcheck.FindKeepalived(), func(k hostcheck.Keepalived) bool {
		return k.InUnit || !k.MayShareVIP(hostcheck.VIPsOf(j.cfg))
	})
}

// checkKeepalivedCanBeStopped returns an error if the join would start solovip beside a keepalived that has the same VIP.
// Without systemd the join starts nothing, and tells the operator to stop keepalived first.
func (j joiner) checkKeepalivedCanBeStopped() error {
	if !hasSystemd() || j.runs {
		return nil
	}
	if found := j.keepalivedsToStop(); len(found) > 0 {
		return fmt.Errorf("nothing was changed: keepalived is running here as process %d, but not under keepalived.service, "+
			"so this command cannot stop it. Stop it, make sure that it is not started at boot, and run this again", found[0].PID)
	}
	return nil
}

// checkMeshPort returns an error if another program is using the mesh port on this host. Docker Swarm and MetalLB use the same default
// port.
func (j joiner) checkMeshPort(ctx context.Context) error {
	i := slices.IndexFunc(j.cfg.Cluster.Nodes, func(m config.Member) bool { return m.Name == j.got.Name })
	if _, err := j.opt.Status(ctx); j.runs || err == nil || i < 0 {
		return nil // solovip itself is using the port
	}
	port := j.cfg.Cluster.MeshPort
	if !taken(ctx, netip.AddrPortFrom(j.cfg.Cluster.Nodes[i].Addr, port)) {
		return nil
	}
	return fmt.Errorf("nothing was changed: another program is using the mesh port %[1]d on this host; `ss -lntup sport = %[1]d` shows "+
		"which.\n  If no node has joined yet, remove the cluster's file on the witness (if any), and run `solovip init` again with "+
		"--mesh-port %[2]d.\n  If a node has already joined, free the port, or set mesh_port in the cluster block of all members",
		port, max(port, enrol.Port)+1)
}

// taken reports whether a program is listening at the address, on TCP or UDP.
func taken(ctx context.Context, at netip.AddrPort) bool {
	var listen net.ListenConfig
	tcp, tcpErr := listen.Listen(ctx, "tcp", at.String())
	if tcpErr == nil {
		_ = tcp.Close() // nobody has connected
	}
	udp, udpErr := listen.ListenPacket(ctx, "udp", at.String())
	if udpErr == nil {
		_ = udp.Close()
	}
	return errors.Is(errors.Join(tcpErr, udpErr), syscall.EADDRINUSE)
}

// checkNothingIsLost returns an error if the keepalived that a join would stop serves something that the new configuration lacks.
func (j joiner) checkNothingIsLost(ctx context.Context) error {
	if j.runs {
		return nil
	}
	running, err := keepalivedRuns(ctx)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if !running && len(j.keepalivedsToStop()) == 0 {
		return nil
	}
	// Errors in the file are ignored, because keepalived runs with the valid parts of it.
	old, _ := LoadForAnyHost(j.opt.KeepalivedConf, config.Options{})
	if lost := lacking(old, j.cfg); len(lost) > 0 {
		return fmt.Errorf("nothing was changed: keepalived serves %[1]s from its file %[2]s, but solovip would not, "+
			"because %[3]s does not define it. Either add it to %[3]s, or remove %[3]s so that solovip uses %[2]s",
			strings.Join(lost, ", "), j.opt.KeepalivedConf, j.conf())
	}
	return nil
}

// checkScripts returns an error if a check script moves the VIP by stopping keepalived, because that would have no effect after the join.
// unit is the systemd unit that runs solovip on this host. standalone says that the host does not hold VIPs by permission yet.
func (j joiner) checkScripts(unit string, standalone bool) error {
	if unit == unitname.KeepalivedUnit {
		return nil // solovip runs under keepalived's name here, so such a script still works
	}
	var found strings.Builder
	for _, f := range upgrade.CheckScripts(j.cfg, ReadScript) {
		fmt.Fprintf(&found, "%s: %s\n  remedy: %s\n", f.Pos, f.Text, f.Remedy)
	}
	if found.Len() == 0 {
		return nil
	}
	// On a host that is already a member, the join breaks nothing new, and may be needed to get a new certificate. So such a host only gets
	// a warning.
	if !standalone {
		j.progress("%s", found.String())
		return nil
	}
	return fmt.Errorf("nothing was changed: a check script stops keepalived to move the VIP, which would have no effect once "+
		"solovip has replaced keepalived.\n%sFix this on each node, and run this again",
		found.String())
}

// confirmDrops prints the results of the virtual servers' checks. If solovip would take real servers out of service that get traffic now,
// it asks the operator, and returns an error unless the answer is yes.
func (j joiner) confirmDrops(found trial.Report) error {
	if len(found.Pools) == 0 {
		return nil
	}
	dropped := found.Dropped()
	j.progress("%s%s", dropped.Table(), strings.TrimSuffix(found.Summary(), "\n"))
	if len(dropped.Pools) == 0 || j.opt.Insist("These real servers get traffic now, and would get none from solovip. Go on?") {
		return nil
	}
	return fmt.Errorf("nothing was changed: solovip would drop real servers that get traffic now. Fix them or their checks until "+
		"`solovip lvs check %s` passes, or answer y; --yes does not answer this question", j.opt.KeepalivedConf)
}

// lacking returns the VIPs and virtual servers that old has and next does not.
func lacking(old, next *config.Config) (names []string) {
	if old == nil {
		return nil
	}
	kept := hostcheck.VIPsOf(next)
	for _, a := range hostcheck.VIPsOf(old) {
		if !slices.Contains(kept, a) {
			names = append(names, a.String())
		}
	}
	for _, v := range old.Virtual.Servers {
		if !slices.ContainsFunc(next.Virtual.Servers, func(o virtual.Server) bool { return o.Name == v.Name }) {
			names = append(names, "the virtual server "+v.Name)
		}
	}
	return names
}

// checkPeerCanHold returns an error if replacing the daemon here would leave a VIP without a holder. That is so if this host holds a VIP
// now, no other node has joined yet, and no other host is holding a VIP. The other node should then join first.
//
// If another host holds a VIP too, as in a split brain or in a pair in which each node holds one, either node may go first.
func (j joiner) checkPeerCanHold(ctx context.Context) error {
	vips := hostcheck.VIPsOf(j.cfg)
	held := slices.IndexFunc(vips, isLocal)
	if held < 0 {
		return nil
	}
	if !j.runs {
		running, err := keepalivedRuns(ctx)
		if err != nil || !running {
			return err
		}
	}
	_, others := j.probePeers(ctx)
	if len(others) < len(j.cfg.Cluster.Nodes)-1 || heldElsewhere(ctx, j.cfg) {
		return nil
	}
	return fmt.Errorf("this host holds %v now, and no other node answers at TCP port %d: join %s first, with the same token, then run "+
		"this again.\n  If that node has already joined, open the port between the nodes.\n"+
		"  If that node prints this same message, stop keepalived on one of the two nodes",
		vips[held], j.cfg.Cluster.MeshPort, strings.Join(others, " or "))
}

// heldElsewhere reports whether another host answers ARP or neighbour discovery for the first VIP of any instance.
func heldElsewhere(ctx context.Context, cfg *config.Config) bool {
	type link struct {
		name string
		six  bool
	}
	firsts := map[link][]netip.Addr{}
	for _, in := range cfg.Instances {
		if len(in.Addresses) > 0 {
			a := in.Addresses[0].Prefix.Addr()
			on := link{in.Interface, a.Is6()}
			firsts[on] = append(firsts[on], a)
		}
	}
	for on, addrs := range firsts {
		some := addrs[:min(len(addrs), vip.ProbeAtOnce)]
		stations, _ := hostcheck.WhoHas(ctx, on.name, some...) // after an error, no other host is known to hold it
		if len(stations) > 0 {
			return true
		}
	}
	return false
}
