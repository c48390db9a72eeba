package preflight

import (
	"strings"
	"testing"
)

func TestFlowsThatStayWithADeadServer(t *testing.T) {
	t.Parallel()
	const keyword, check = "lvs_expire_nodest_conn", "PING_CHECK {\n}"
	for name, tt := range map[string]struct {
		global, server, check string
		host                  bool
		remedy                string // empty: there is no warning
	}{
		"the default":           {server: "protocol UDP", check: check, remedy: "set " + keyword},
		"the keyword":           {global: keyword, server: "protocol UDP", check: check},
		"the host's setting":    {server: "protocol UDP", check: check, host: true},
		"each packet by itself": {server: "protocol UDP\nops", check: check},
		"TCP":                   {server: "protocol TCP", check: check},
		"no check":              {server: "protocol UDP"},
		"weight 0 when down":    {global: keyword, server: "protocol UDP\ninhibit_on_failure", check: check, remedy: "remove inhibit_on_failure"},
	} {
		text := "global_defs {\n" + tt.global + "\n}\nvirtual_server 10.0.0.1 53 {\n" + tt.server + "\nreal_server 10.0.0.2 53 {\n" + tt.check + "\n}\n}\n"
		found := checkFlows(siteOf(t, text).Virtual, tt.host)
		if len(found) != min(len(tt.remedy), 1) || len(found) == 1 && !strings.HasPrefix(found[0].Remedy, tt.remedy) {
			t.Errorf("%s: %v, want the remedy %q", name, found, tt.remedy)
		}
	}
}
