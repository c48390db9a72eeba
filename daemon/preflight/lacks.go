package preflight

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/config"
)

// This file warns of things that the configuration relies on, but that this host does not have: interfaces, source addresses, directories,
// the namespace for IPVS, and capabilities.

// lack is an interface or an address that this host does not have, together with everything that depends on it.
type lack struct {
	link   bool   // an interface is missing, and not an address
	text   string // the finding's text, with %s in place of the effects
	remedy string
	at     config.Pos // the first place in the configuration that needs it
	faults []string   // the instances that are in FAULT without it
	others []string   // its other effects
}

// fault notes that an instance is in FAULT because of the lack.
func (l *lack) fault(instance string) {
	if !slices.Contains(l.faults, instance) {
		l.faults = append(l.faults, instance)
	}
}

// effect notes another effect of the lack.
func (l *lack) effect(text string) {
	if !slices.Contains(l.others, text) {
		l.others = append(l.others, text)
	}
}

func (l *lack) finding() config.Finding {
	var effects []string
	if len(l.faults) == 1 {
		effects = []string{l.faults[0] + " is in FAULT"}
	} else if len(l.faults) > 1 {
		effects = []string{strings.Join(l.faults, ", ") + " are in FAULT"}
	}
	text := strings.Replace(l.text, "%s", strings.Join(append(effects, l.others...), " and "), 1)
	return config.Finding{Pos: l.at, Severity: config.Warning, Text: text, Remedy: l.remedy}
}

// inventory lists the interfaces and addresses that this host has or that solovip creates, and collects those that are missing.
type inventory struct {
	links     map[string]bool
	names     []string // the interfaces to suggest in a remedy
	addresses []netip.Addr
	lacks     []*lack
}

// note adds a lack and returns it. If one with the same text is already known, it returns that one instead.
func (v *inventory) note(l *lack) *lack {
	if i := slices.IndexFunc(v.lacks, func(o *lack) bool { return o.text == l.text }); i >= 0 {
		return v.lacks[i]
	}
	v.lacks = append(v.lacks, l)
	return l
}

// link returns the lack for a missing interface. If the host has the interface, it returns a dummy that is never reported, so that callers
// can add effects in either case.
func (v *inventory) link(name string, at config.Pos) *lack {
	if name == "" || v.links[name] || strings.Contains(name, ":") { // package config reports a label such as eth0:1
		return &lack{}
	}
	return v.note(&lack{
		link: true, at: at, text: "this host has no interface " + name + ": %s until that interface exists",
		remedy: fmt.Sprintf("use one of %s, or set dynamic_interfaces in global_defs if the interface appears later",
			strings.Join(v.names, ", ")),
	})
}

// source is like link, but for an address that a keyword sets as the source of adverts or BFD packets.
func (v *inventory) source(a netip.Addr, keyword, packets string, at config.Pos) *lack {
	if a = a.WithZone(""); !a.IsValid() || slices.Contains(v.addresses, a) {
		return &lack{}
	}
	return v.note(&lack{
		at: at, text: "this host does not have the address " + a.String() + ", the source of " + packets + ": %s until the address is " +
			"added",
		remedy: "use an address of this host, or remove " + keyword,
	})
}

// instance notes what an instance lacks.
func (v *inventory) instance(in config.Instance) {
	v.link(in.Interface, cmp.Or(in.InterfacePos, in.Pos)).fault(in.Name)
	for _, a := range slices.Concat(in.Addresses, in.Excluded) {
		if l := v.link(a.Interface, a.Pos); !a.Untracked {
			l.fault(in.Name)
		} else if !slices.Contains(l.faults, in.Name) {
			l.effect(in.Name + " runs without the address " + a.Prefix.Addr().String())
		}
	}
	for _, name := range in.ExtraLinks {
		v.link(name, in.Pos).fault(in.Name)
	}
	for _, t := range in.TrackIfaces {
		if t.Weight == 0 && !t.Reverse {
			v.link(t.Name, t.Pos).fault(in.Name)
		}
	}
	source, keyword := in.McastSrc, "mcast_src_ip"
	if len(in.UnicastPeers) > 0 {
		source, keyword = in.UnicastSrc, "unicast_src_ip"
	}
	v.source(source, keyword, "adverts", in.SourcePos).fault(in.Name)
}

// checkInterfaces gives one warning for each interface and source address that this host lacks, and lists everything that depends on it.
// Interfaces and addresses that solovip creates itself need not exist yet.
func checkInterfaces(cfg *config.Config, host []netip.Addr) []config.Finding {
	here, err := net.Interfaces()
	if err != nil || cfg.Global.Dynamic {
		return nil // the daemon reports a missing interface when it runs
	}
	v := inventory{links: make(map[string]bool), addresses: slices.Clone(host)}
	for _, i := range here {
		if v.links[i.Name] = true; i.Flags&net.FlagLoopback == 0 {
			v.names = append(v.names, i.Name)
		}
	}
	for _, a := range cfg.Static.Addresses {
		v.addresses = append(v.addresses, a.Prefix.Addr())
	}
	for _, in := range cfg.Instances {
		for _, l := range in.Links {
			v.links[l.Name] = true
			v.addresses = append(v.addresses, l.Address.Addr())
		}
	}
	for _, in := range cfg.Instances {
		v.instance(in)
	}
	for _, name := range cfg.Static.Links() {
		v.link(name, cfg.StaticPos[name]).effect("the static addresses, routes and rules on that interface have no effect")
	}
	for _, in := range cfg.Instances { // a BFD session may use a VIP as its source, and so run only on the holder
		for _, a := range slices.Concat(in.Addresses, in.Excluded) {
			v.addresses = append(v.addresses, a.Prefix.Addr())
		}
	}
	for _, b := range cfg.BFDInstances {
		v.source(b.Source, "source_ip", "BFD packets", b.Pos).effect("bfd_instance " + b.Name + " is down")
	}
	var found []config.Finding
	for _, l := range v.lacks {
		f := l.finding()
		f.Mistake = l.link
		found = append(found, f)
	}
	return found
}

// checkPlaces warns if the namespace for IPVS or the directory of a tracked file is missing. The file itself may come and go.
func checkPlaces(cfg *config.Config) []config.Finding {
	var found []config.Finding
	if p := cfg.Process; p.IPVS.Name != "" && len(cfg.Virtual.Servers) > 0 {
		if f, err := p.IPVS.Open(); err == nil {
			_ = f.Close() // nothing was written
		} else if !errors.Is(err, fs.ErrPermission) {
			found = append(found, doubted(p.IPVSPos, fmt.Errorf("none of the virtual servers will work: %w", err), ""))
		}
	}
	for _, f := range cfg.TrackFiles {
		dir := filepath.Dir(f.Path)
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			found = append(found, doubted(f.Pos, fmt.Errorf("there is no directory %s, "+
				"so track_file %s has the value 0 until its file exists",
				dir, f.Name),
				"create the directory, or correct the path"))
		}
	}
	return found
}

// checkCapabilities reports an error if root lacks a capability that a node needs to start, as it does in most containers. For other users
// it checks nothing, because their capabilities say nothing about the daemon's.
func checkCapabilities() []config.Finding {
	var sets [2]unix.CapUserData
	if os.Geteuid() != 0 || unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]) != nil {
		return nil
	}
	var missing []string
	if sets[0].Effective&(1<<unix.CAP_NET_ADMIN) == 0 {
		missing = append(missing, "CAP_NET_ADMIN")
	}
	if sets[0].Effective&(1<<unix.CAP_NET_RAW) == 0 {
		missing = append(missing, "CAP_NET_RAW")
	}
	if len(missing) == 0 {
		return nil
	}
	return []config.Finding{{
		Severity: config.Error, Text: "root does not have " + strings.Join(missing, " and ") + " in this environment, " +
			"so a node cannot start",
		Remedy: "start the container with --cap-add NET_ADMIN --cap-add NET_RAW; to check the file for another host, add --node NAME",
	}}
}
