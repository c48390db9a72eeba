package tryout

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file predicts which instances a reload would put into FAULT, because the host lacks an interface or the source address of adverts.

// linksOf returns the interfaces without which an instance is in FAULT, except for those that solovip creates.
func linksOf(in config.Instance) []string {
	names := append([]string{in.Interface}, in.ExtraLinks...)
	for _, a := range slices.Concat(in.Addresses, in.Excluded) {
		if !a.Untracked {
			names = append(names, a.Interface)
		}
	}
	for _, tracked := range in.TrackIfaces {
		if tracked.Weight == 0 && !tracked.Reverse {
			names = append(names, tracked.Name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

func sourceOf(in config.Instance) netip.Addr {
	if len(in.UnicastPeers) > 0 {
		return in.UnicastSrc
	}
	return in.McastSrc
}

// hostLinks lists the interfaces and addresses that this host has, or that the reload would create.
type hostLinks struct {
	up        map[string]bool // for each interface that exists, whether it is up
	addresses []netip.Addr
}

func readLinks(next *config.Config) (hostLinks, error) {
	host := hostLinks{up: map[string]bool{}}
	links, err := net.Interfaces()
	if err != nil {
		return host, err
	}
	for _, link := range links {
		host.up[link.Name] = link.Flags&net.FlagRunning != 0
	}
	host.addresses, err = vip.LocalAddresses()
	for _, a := range next.Static.Addresses {
		host.addresses = append(host.addresses, a.Prefix.Addr())
	}
	for _, in := range next.Instances {
		for _, created := range in.Links {
			host.up[created.Name] = true
			host.addresses = append(host.addresses, created.Address.Addr())
		}
	}
	return host, err
}

// lacks returns the reasons why the instance would be in FAULT on this host.
func (h hostLinks) lacks(in config.Instance) (causes []string) {
	for _, name := range linksOf(in) {
		up, exists := h.up[name]
		switch {
		case !exists:
			causes = append(causes, "this host has no interface "+name)
		case !up && !in.NoTrackLink:
			causes = append(causes, "its interface "+name+" is down")
		}
	}
	if source := sourceOf(in); source.IsValid() && !slices.Contains(h.addresses, source) {
		causes = append(causes, fmt.Sprintf("the source address of its adverts, %v, is not an address of this host", source))
	}
	return causes
}

// tryLinks reports the instances that would be in FAULT. That is a flaw only if the running configuration does not have the same fault.
func (t *trial) tryLinks() {
	host, err := readLinks(t.Next.Config)
	if err != nil {
		t.flaw(flaw{text: "the interfaces of this host cannot be read: " + err.Error()})
		return
	}
	before := map[string][]string{}
	for _, in := range t.Running.Config.Instances {
		before[in.Name] = host.lacks(in)
	}
	for _, in := range t.Next.Config.Instances {
		for _, cause := range host.lacks(in) {
			text := in.Name + " is in FAULT here, because " + cause
			if slices.Contains(before[in.Name], cause) {
				t.effect(text)
			} else {
				t.flaw(flaw{t.Next.Instances[in.Name].Claim, letsGo, text})
			}
		}
	}
}

// isOffNetwork reports whether the interface exists, but has no address in a network that contains addr.
func isOffNetwork(name string, addr netip.Addr) bool {
	network, exists := networkOn(name, addr)
	return exists && !network.IsValid()
}
