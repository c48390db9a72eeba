package hostcheck

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/vrrp/vip"
)

// WarnOfNodeNameCondition adds a warning to the report if a line begins with @NAME, where NAME is this node's name in the cluster but
// not its host name. As in keepalived, @ compares with the host name, so such a line silently applies to the wrong hosts.
// configID is the value of --config-id, if there is one.
func WarnOfNodeNameCondition(cfg *config.Config, report *config.Report, configID string) {
	if cfg.Cluster == nil {
		return
	}
	addrs, _ := vip.LocalAddresses() // without them this host is not known to be a node
	self, _, listed := cfg.Cluster.Host(addrs)
	host, _ := os.Hostname()
	host, _, _ = strings.Cut(host, ".")
	id := cmp.Or(configID, host)
	if !listed || self.Name == id {
		return
	}
	for _, file := range report.Files() {
		for i, line := range report.Lines(file) {
			condition, isConditional := strings.CutPrefix(strings.TrimSpace(line), "@")
			if !isConditional {
				continue
			}
			if words := strings.Fields(strings.TrimPrefix(condition, "^")); len(words) == 0 || words[0] != self.Name {
				continue
			}
			report.Add(config.Finding{
				Pos: config.Pos{File: file, Line: i + 1, Col: strings.Index(line, "@") + 1}, Severity: config.Warning,
				Text: fmt.Sprintf("@%s does not match this host, because @ compares with the host name (%s), not the node name",
					self.Name, id),
				Remedy: fmt.Sprintf("replace @%s with @%s in every line, on all nodes", self.Name, id),
			})
			report.Findings[len(report.Findings)-1].Line = "" // do not quote the line, which may contain a password
			return
		}
	}
}
