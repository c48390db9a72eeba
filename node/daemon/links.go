package daemon

import (
	"slices"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/holding/vmac"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp/vip"
)

// openLinks creates the keeper of the interfaces with virtual MACs. It takes over those that the previous run left.
func (d *daemon) openLinks() error {
	beat := d.opt.Beat
	if beat == nil { // a process that only cleans up has no guardian
		beat = func() {}
	}
	d.linked.Store(new(d.run.data.Links.Links))
	var err error
	d.links, err = vmac.New(vmac.Config{
		Log: d.log, Record: d.run.setLinks, Beat: beat,
		Mended: func(iface, found string) { d.mended.add(d.often, "interface", iface, found) },
	}, d.run.data.Links)
	return err
}

// setLinks records which interfaces with virtual MACs may be on this host.
func (r *runState) setLinks(s vmac.State) error {
	r.data.Links, r.encoded.links = s, nil
	return r.write()
}

// keepLinks keeps the interfaces of all instances on this host. Those of claims that a reload removes stay until
// the claims are released.
func (d *daemon) keepLinks() {
	var all []holding.Link
	named := map[string]bool{}
	add := func(instances map[string]settings.Instance) {
		for _, name := range sortedKeys(instances) {
			for _, l := range instances[name].Links {
				if !named[l.Name] {
					all, named[l.Name] = append(all, l), true
				}
			}
		}
	}
	for _, name := range sortedKeys(d.retired) {
		add(d.retired[name].instances)
	}
	add(d.dismissed)
	add(d.settings.Instances)
	d.linked.Store(&all)
	d.links.Keep(all)
}

// probeTargets returns a claim's addresses with the interfaces on which to probe for them. For an interface with a virtual
// MAC that is the one below it: a probe sent from the virtual MAC would make switches send the holder's traffic here.
func (d *daemon) probeTargets(claim string) []vip.Address {
	set := d.claim(claim)
	all := slices.Clone(set.Addresses)
	for _, in := range set.Instances {
		for _, l := range d.instance(in).Links {
			for i := range all {
				if all[i].Interface == l.Name {
					all[i].Interface = l.Base
				}
			}
		}
	}
	return all
}
