package preflight

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/vrrp/vip"
)

// Check takes a configuration that has been parsed without errors, and returns the reasons why a node with that configuration could not
// start, or could never hold a VIP. It uses the same code as the node's start, but changes nothing. self names the member for which to
// check. If self is empty, Check checks for this host, including the files and the watchdog device that the configuration names.
func Check(site *config.Site, self string) []config.Finding {
	cfg := site.Config
	host, err := checkedHost(cfg, self)
	if err != nil {
		return []config.Finding{checked(cfg.Cluster.Pos, err,
			"add --node with one of these names: "+strings.Join(memberNames(cfg.Cluster), ", "))}
	}
	var found []config.Finding
	served := false
	for _, c := range site.Clusters {
		if _, isWitness, _ := c.Host(host); isWitness { // a witness ignores the rest of the configuration
			one := *cfg
			if one.Cluster = c; served {
				one.Witness, one.API = nil, nil // the files of these blocks were checked with the first cluster
			}
			served = true
			if self == "" {
				found = append(found, checkFiles(&one, x509.ExtKeyUsageServerAuth)...)
			}
		}
	}
	if served {
		return checkWitness(site, host, self, found)
	}
	s, err := settings.New(cfg, host)
	if err != nil {
		remedy := ""
		if c := cfg.Cluster; c != nil && self == "" {
			if _, _, ok := c.Host(host); !ok {
				remedy = "to check the file for one of its nodes from a different host, add --node " + c.Nodes[0].Name
			}
		}
		return []config.Finding{refusal(err, remedy)}
	}
	for _, e := range s.Check() {
		found = append(found, e.Finding(""))
	}
	if self != "" {
		return append(found, checkBucketElsewhere(cfg.Bucket)...)
	}
	return append(found, checkHost(s, host)...)
}

// checkHost returns what this host lacks to run a node with these settings. host lists its addresses.
func checkHost(s *settings.Settings, host []netip.Addr) []config.Finding {
	cfg := s.Config
	found := slices.Concat(checkCapabilities(), checkInterfaces(cfg, host), checkPlaces(cfg), checkOwnAddress(cfg, readConnectivity()))
	files := checkFiles(cfg, x509.ExtKeyUsageClientAuth)
	if len(files) == 0 {
		files = checkCommonName(cfg, host)
		if w := cfg.Witness; w != nil && w.CertFile != "" {
			if err := member.Expires(w.CertFile, w.CAFile, member.NodeRefused, time.Now()); err != nil {
				files = append(files, doubted(w.Pos, err, ""))
			}
		}
	}
	return slices.Concat(found, files, checkOutlets(cfg.Global), checkGuards(s), checkKernel(s), CheckForwarding(cfg), CheckPrograms(cfg))
}

// checkedHost returns the addresses of the host to check for.
func checkedHost(cfg *config.Config, self string) ([]netip.Addr, error) {
	if self == "" || cfg.Cluster == nil {
		return vip.LocalAddresses()
	}
	for _, m := range append(cfg.Cluster.Nodes, cfg.Cluster.Witnesses...) {
		if m.Name == self {
			return []netip.Addr{m.Addr}, nil
		}
	}
	return nil, fmt.Errorf("cluster %s has no node %q", cfg.Cluster.Name, self)
}

func memberNames(c *config.Cluster) []string {
	var names []string
	for _, m := range c.Nodes {
		names = append(names, m.Name)
	}
	return names
}

// checked turns an error into a finding with the severity Error.
func checked(at config.Pos, err error, remedy string) config.Finding {
	return (&settings.Error{Pos: at, Err: err}).Finding(remedy)
}

// doubted turns an error into a warning. It is for errors that do not keep the node from running.
func doubted(at config.Pos, err error, remedy string) config.Finding {
	f := checked(at, err, remedy)
	f.Severity = config.Warning
	return f
}

// checkGuards warns of services that cannot start, that start at boot, or that their guards would not see on this host.
func checkGuards(s *settings.Settings) []config.Finding {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	var found []config.Finding
	for _, g := range s.Config.Guards {
		set := s.Claims[g.Protects]
		for _, cfg := range slices.Concat(set.Guards, set.Always) {
			if cfg.Units = guarding.SystemdUnits; cfg.Name != g.Name {
				continue
			}
			cfg.Always = hostcheck.MayStartAtBoot(g)
			doubts, _ := guard.Inspect(ctx, cfg) // the file may be checked where no systemd runs, as in an image that is being built
			for _, b := range doubts {
				severity := config.Warning
				if g.OCF.Type != "" && slices.Contains(guard.Misfits(ctx, cfg), b) {
					severity = config.Error
				}
				found = append(found, config.Finding{Pos: g.Pos, Severity: severity, Text: "guard " + g.Name + ": " + b.Text, Remedy: b.Remedy})
			}
			break // a database that is promoted is in both Guards and Always, but is checked only once
		}
	}
	return found
}
