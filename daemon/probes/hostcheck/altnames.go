package hostcheck

import (
	"slices"

	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/altname"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/diagnose"
)

// lateAltnames finds the interfaces that the configuration names by an alternative name ("altname" in ip-link(8)) which has appeared too
// late. solovip replaces altnames with real names only when it reads the configuration, so such an interface seems to be missing until the
// next reload. exists reports whether an interface has the given real name.
func lateAltnames(s *settings.Settings, exists func(iface string) bool) (late []diagnose.Altname) {
	var missing []string
	note := func(iface string) {
		if iface != "" && !exists(iface) && !slices.Contains(missing, iface) {
			missing = append(missing, iface)
		}
	}
	for _, c := range s.Node.Claims {
		for _, in := range c.Instances {
			note(in.Interface)
			for _, t := range in.Tracks {
				if t.Kind == node.Interface {
					note(t.Name)
				}
			}
		}
		for _, a := range s.Claims[c.Name].Addresses {
			note(a.Interface)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	names, _ := altname.List() // after an error, the interfaces are reported as missing
	for _, iface := range missing {
		if name, is := names[iface]; is {
			late = append(late, diagnose.Altname{Written: iface, Name: name})
		}
	}
	return late
}
