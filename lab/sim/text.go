package sim

import (
	"fmt"
	"net/netip"
	"strings"
	"testing/fstest"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/witness"
)

// A host's settings come from the text of a configuration, by the daemon's own loader. So a story has the defaults that users have, and no
// settings that a user cannot write.

// The names of what a node tracks.
const (
	linkName   = "eth0"
	scriptName = "check"
)

// settings reads the host's file. The error says why the daemon refuses it.
func (h *Host) settings() (*settings.Settings, error) {
	cfg, err := load(h.Name, h.text())
	if err != nil {
		return nil, err
	}
	s, err := settings.New(cfg, []netip.Addr{h.addr})
	if err != nil {
		return nil, err
	}
	s.Node.Parting.For = h.world.Shape.Parting.For
	if pause := h.world.Shape.Pause; pause > 0 {
		s.Node.Pause = pause
	}
	for k, c := range s.Node.Claims {
		s.Node.Claims[k].UnitWaits = nil // SIGKILL ends the simulated units, which the daemon would learn from systemd
		for i := range c.Instances {     // the daemon learns this from its sockets
			in := &c.Instances[i]
			in.Address, in.VRRP.Source, in.Mute = h.addr, h.addr, h.mute()
		}
	}
	return s, nil
}

// load reads a configuration on a host that has every program and interface.
func load(host, text string) (*config.Config, error) {
	cfg, report := config.Load("/solovip.conf", config.Options{
		Hostname: host, Dir: "/", FS: fstest.MapFS{"solovip.conf": {Data: []byte(text)}},
		Program: func(_, _ string) error { return nil }, Safe: func([]string) error { return nil },
		User:      func(_, _ string) (bool, error) { return true, nil },
		Interface: func(string) bool { return true }, InterfaceName: func(name string) string { return name },
	})
	if report.HasErrors() {
		return nil, fmt.Errorf("%v in\n%s", report.Errors(), text)
	}
	return cfg, nil
}

// loaded returns the setting with the timing that a daemon makes of it.
func (s Shape) loaded(set Setting) Setting {
	if !s.permits() {
		return set
	}
	h := &Host{world: &World{Shape: s}, revision: make([]int, len(s.Claims)), without: make([]bool, len(s.Claims))}
	h.file = file{set, arbiter.NewMembers(s.Mode, []arbiter.Member{{Name: "n1", Address: hostAddr(0)}, {Name: "n2", Address: hostAddr(1)}})}
	cfg, err := load("n1", h.text())
	if err == nil {
		set.Timing, err = settings.Timing(cfg)
	}
	if err != nil {
		panic("sim: " + err.Error())
	}
	return set
}

// text returns the host's file.
func (h *Host) text() string {
	s := h.world.Shape
	blocks := []string{s.clusterText(h.file, h.world.site), s.fencingText(), h.world.site.scriptText(), h.world.site.healthText()}
	for claim := range s.Claims {
		if !h.without[claim] {
			blocks = append(blocks, h.claimText(claim), h.guardText(claim))
		}
	}
	return strings.Join(blocks, "")
}

// clusterText returns the blocks that decide the mode.
func (s Shape) clusterText(f file, at *site) string {
	if s.Mode == arbiter.ModeVRRP {
		return ""
	}
	var b strings.Builder
	b.WriteString("cluster sim {\n key_file /mesh.key\n")
	if at != nil && at.Advisory {
		b.WriteString(" advisory_checks " + scriptName + "\n")
	}
	for _, m := range f.members.List {
		kind := "node"
		if m.Witness {
			kind = "witness"
		}
		fmt.Fprintf(&b, " %s %s %v\n", kind, m.Name, m.Address)
	}
	if s.Mode == arbiter.ModeQuorum {
		b.WriteString(" mode quorum\n")
	}
	if s.Parting.Always {
		b.WriteString(" parting_vote always\n")
	}
	b.WriteString("}\n")
	if s.Mode == arbiter.ModeLease {
		fmt.Fprintf(&b, "witness {\n endpoints https://%v:2379\n%s}\n", witnessAddr(), timingText(f.Timing))
	}
	if s.Bucket {
		fmt.Fprintf(&b, "bucket {\n url %s\n credentials_file /credentials\n}\n", bucketName)
	}
	return b.String()
}

// timingText returns the line for a timing. The default has none.
func timingText(t witness.Timing) string {
	switch {
	case t == witness.Timing{} || t.Follow != 0:
		return ""
	case t == witness.Fast():
		return " timing fast\n"
	case t == witness.WAN():
		return " timing wan\n"
	}
	return fmt.Sprintf(" timing %v %v %v\n", t.Renew.Seconds(), t.Hold.Seconds(), t.Wait.Seconds())
}

func (s Shape) fencingText() string {
	text := "fencing {\n clear_after manual\n"
	if s.ClearAfter > 0 {
		text = fmt.Sprintf("fencing {\n clear_after %v\n", s.ClearAfter.Seconds())
	}
	if s.Mode == arbiter.ModeVeto && s.Isolation == arbiter.IsolationHold {
		text += " on_isolation hold\n"
	}
	if s.Agents && s.Mode != arbiter.ModeVRRP {
		text += " agent fence_sim {\n }\n"
	}
	return text + "}\n"
}

// claimText returns the instances of a claim. Its revision changes their multicast group, for which a reload has to replace the claim.
func (h *Host) claimText(claim int) string {
	s, c := h.world.Shape, h.world.Shape.Claims[claim]
	var b strings.Builder
	var names []string
	for i, vip := range s.virtual(claim) {
		if i > 0 && h.slim {
			break
		}
		name := h.instanceName(claim, i)
		names = append(names, name)
		fmt.Fprintf(&b, "vrrp_instance %s {\n interface %s\n version 3\n virtual_router_id %d\n priority %d\n advert_int %v\n mcast_dst_ip 224.0.0.%d\n",
			name, linkName, vrid(claim, i), s.priority(claim, h.number), h.file.Advert.Seconds(), 18+h.revision[claim]%200)
		b.WriteString(h.world.site.instanceLines())
		fmt.Fprintf(&b, " virtual_ipaddress {\n  %v\n }\n track_script {\n  %s weight %d\n }\n}\n", vip.Prefix, scriptName, c.Weight)
	}
	if c.Group {
		fmt.Fprintf(&b, "vrrp_sync_group %s {\n group {\n  %s\n }\n}\n", h.claimName(claim), strings.Join(names, "\n  "))
	}
	return b.String()
}

// guardText returns the guards of a claim.
func (h *Host) guardText(claim int) string {
	s, c := h.world.Shape, h.world.Shape.Claims[claim]
	block := func(name, more string, limit time.Duration) string {
		times := fmt.Sprintf(" stop_timeout %v\n", (limit - guardKill).Seconds())
		if h.file.Grace > 0 { // all are killed at the same time then
			times = fmt.Sprintf(" stop_timeout %v\n kill_timeout %v\n", h.file.Grace.Seconds(), (h.file.GuardLimit - guardKill).Seconds())
		}
		return fmt.Sprintf("guard %s {\n protects %s\n%s%s%s}\n", name, h.claimName(claim), h.world.site.driverLines(name), times, more)
	}
	if s.hasData(claim) {
		const roles = " before_address\n promote /bin/promote\n role /bin/role\n stay_out\n rejoin /bin/rejoin\n"
		return block("db", roles, h.file.GuardLimit/2) + block("pairing", "", h.file.GuardLimit/2)
	}
	text := ""
	if !c.Alone {
		text += block("service-"+c.Name, h.world.site.guardLines(), h.file.GuardLimit)
	}
	if c.Always {
		text += block("always-"+c.Name, " run_on always\n", h.file.GuardLimit)
	}
	return text
}
