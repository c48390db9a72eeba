package confdiff

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/diagnose"
)

// Outline holds the settings that have to be the same on all nodes, by the name of the instance. It is sent to other members, so it
// contains no password or key, and no hash of one either.
type Outline map[string]Instance

// Instance is the outline of a VRRP instance.
type Instance struct {
	Claim    string       `json:"claim"`
	VRID     uint8        `json:"vrid"`
	Version  int          `json:"version"`
	AdvertMS int64        `json:"advert_ms"`
	Auth     string       `json:"auth,omitempty"` // the kind of authentication
	VIPs     []netip.Addr `json:"vips,omitempty"`
	Services []string     `json:"services,omitempty"` // the guarded services of the instance's claim, sorted
	// ServicesInOrder has the same names as Services, but in the order of the configuration, which shows which names belong to one service.
	ServicesInOrder []string `json:"services_in_order,omitempty"`
	// Checks names the guards of the instance's claim that have a health line.
	Checks []string `json:"checks,omitzero"`
}

// OutlineOf returns the outline of a node's settings.
func OutlineOf(s *settings.Settings) Outline {
	services := map[string][]string{}
	checks := map[string][]string{}
	for _, c := range s.Node.Claims {
		checks[c.Name] = checksOf(s.Config, c)
		services[c.Name] = c.Services
	}
	all := Outline{}
	for _, in := range s.Config.Instances {
		set := s.Instances[in.Name]
		one := Instance{
			Claim: set.Claim, VRID: in.VRID, Version: in.Version, AdvertMS: in.AdvertInt.Milliseconds(),
			Auth: authOf(in), Checks: checks[set.Claim],
			Services: slices.Sorted(slices.Values(services[set.Claim])), ServicesInOrder: services[set.Claim],
		}
		for _, a := range set.Addresses {
			one.VIPs = append(one.VIPs, a.Prefix.Addr())
		}
		all[in.Name] = one
	}
	return all
}

func checksOf(cfg *config.Config, c node.ClaimConfig) []string {
	names := []string{}
	for _, check := range c.Checks {
		if !check.TriesVIP() {
			names = append(names, check.Name)
		}
	}
	for _, g := range cfg.Guards {
		checked := g.HealthURL.Protocol != "" || len(g.Health.Args) > 0
		if checked && slices.Contains(c.Guards, g.Name) {
			names = append(names, g.Name)
		}
	}
	return names
}

func authOf(in config.Instance) string {
	switch {
	case in.Signing != nil:
		return "auth_hmac"
	case in.AuthAH:
		return "AH"
	case in.AuthPass != "":
		return "PASS"
	}
	return ""
}

// VIPs returns the VIPs of each claim.
func (o Outline) VIPs() map[string][]netip.Addr {
	all := map[string][]netip.Addr{}
	for _, name := range slices.Sorted(maps.Keys(o)) {
		in := o[name]
		all[in.Claim] = append(all[in.Claim], in.VIPs...)
	}
	return all
}

// Differences returns a line for each difference between a peer's outline and o, which is this node's outline.
func (o Outline) Differences(peer string, theirs Outline) (lines []string) {
	for _, name := range keysOfBoth(o, theirs) {
		here, isHere := o[name]
		there, isThere := theirs[name]
		switch {
		case !isThere:
			lines = append(lines, fmt.Sprintf("%s is missing the instance %s", peer, name))
		case !isHere:
			lines = append(lines, fmt.Sprintf("%s has the instance %s, which is missing in this file", peer, name))
		default:
			for _, difference := range here.differences(there) {
				lines = append(lines, fmt.Sprintf("%s on %s %s", name, peer, difference))
			}
		}
	}
	return lines
}

func (in Instance) differences(theirs Instance) (lines []string) {
	for _, a := range in.VIPs {
		if !slices.Contains(theirs.VIPs, a) {
			lines = append(lines, fmt.Sprintf("is missing the VIP %v", a))
		}
	}
	for _, a := range theirs.VIPs {
		if !slices.Contains(in.VIPs, a) {
			lines = append(lines, fmt.Sprintf("has the VIP %v, which is missing in this file", a))
		}
	}
	compare := func(what, here, there string) {
		if here != there {
			lines = append(lines, fmt.Sprintf("has %s %s, but this file has %s", what, cmp.Or(there, "none"), cmp.Or(here, "none")))
		}
	}
	compare("the resource group", in.Claim, theirs.Claim)
	compare("virtual_router_id", strconv.Itoa(int(in.VRID)), strconv.Itoa(int(theirs.VRID)))
	compare("version", strconv.Itoa(in.Version), strconv.Itoa(theirs.Version))
	compare("advert_int", fmt.Sprint(float64(in.AdvertMS)/1000), fmt.Sprint(float64(theirs.AdvertMS)/1000))
	compare("authentication", in.Auth, theirs.Auth)
	return slices.Concat(lines, in.missingServices(theirs), in.missingChecks(theirs))
}

func (in Instance) missingServices(theirs Instance) (lines []string) {
	for _, name := range diagnose.MissingServices(in.ServicesInOrder, theirs.Services) {
		lines = append(lines, "is missing the guarded service "+name)
	}
	for _, name := range diagnose.MissingServices(theirs.ServicesInOrder, in.Services) {
		lines = append(lines, "has the guarded service "+name+", which is missing in this file")
	}
	return lines
}

func (in Instance) missingChecks(theirs Instance) (lines []string) {
	for _, name := range in.Checks {
		if !slices.Contains(theirs.Checks, name) {
			lines = append(lines, "is missing the check of guard "+name)
		}
	}
	for _, name := range theirs.Checks {
		if !slices.Contains(in.Checks, name) {
			lines = append(lines, "has the check of guard "+name+", which is missing in this file")
		}
	}
	return lines
}

func keysOfBoth[V any](a, b map[string]V) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}
