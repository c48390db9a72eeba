package tidy

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// layers has the packages of this repository that each package may import, except in tests. It is a summary of the
// architecture. Lower layers come first, and a package may import only packages above its own line. A new package
// needs a line, and a reason for its position.
var layers = []struct{ pkg, may string }{ //nolint:gochecknoglobals // a table
	// Tools for all packages.
	{"internal/format", ""},
	{"internal/wait", ""},
	{"internal/descriptor", ""},
	{"internal/boottime", "internal/wait"},
	{"internal/nearest", ""},
	{"internal/ocf", ""},
	{"internal/shellword", ""},
	{"internal/succession", ""},
	{"internal/filewatch", "internal/descriptor internal/wait"},
	{"internal/numberfile", "internal/filewatch internal/wait"}, // reads the changed file
	{"internal/smallpages", ""},
	{"internal/standin", ""},
	{"internal/own", "internal/smallpages"},
	{"internal/script", "internal/own internal/wait"}, // starts programs that are not part of the daemon
	{"internal/processes", ""},
	{"internal/durable", "internal/format"},
	{"internal/lanes", "internal/wait"},
	{"internal/linelog", "internal/durable"},
	{"internal/journal", ""},
	{"internal/repeats", ""},
	{"internal/outlet", "internal/journal internal/wait"}, // sends lines there
	{"internal/latest", ""},
	{"internal/fair", ""},
	{"internal/netwatch", "internal/descriptor"},
	{"internal/nftrial", ""},
	{"internal/bus", "internal/wait"},
	{"internal/fifo", "internal/script internal/wait"}, // runs the reader
	{"internal/tidy", ""},
	{"internal/tiers", ""},
	{"internal/await", ""},
	{"internal/golden", ""},
	{"internal/port", ""},
	{"internal/testing/needs", ""},
	{"internal/deadfs", "internal/testing/needs"}, // for tests
	{"internal/authority", ""},
	{"internal/cable", ""},
	{"internal/postbox", ""}, // for tests
	{"internal/browser", ""}, // for tests of pages
	{"internal/release", ""}, // for tests against former releases

	// The pure core: it decides.
	{"health", ""},
	{"arbiter", "health internal/format internal/succession"},
	{"vrrp", ""},
	{"bfd", ""},
	{"holding", ""},
	{"witness", "arbiter internal/format internal/succession"},
	{"internal/bucket", "arbiter internal/format internal/succession"},
	{"permission", "arbiter internal/bucket internal/succession witness"},
	{"fencing", "arbiter internal/format"},
	{"lvs", ""},
	{"checks", "lvs"},
	{"status", "arbiter fencing health internal/format internal/shellword"},
	{"internal/diagnose", "arbiter fencing health internal/shellword lvs permission status vrrp"},
	{"node", "arbiter fencing health internal/bucket internal/diagnose internal/format internal/shellword internal/succession permission status vrrp witness"},
	{"mesh/fresh", ""},

	// Configuration: from text to settings.
	{"internal/altname", ""},
	{"config/syntax", ""},
	{"config/reading", "config/syntax internal/nearest internal/script"}, // checks which commands need a shell
	{"config/virtual", "config/reading config/syntax"},
	{"config", "arbiter config/reading config/syntax config/virtual holding internal/altname internal/nearest internal/ocf internal/own internal/processes internal/script"}, // knows the limits of a report, checks who may change a script, and has routes in the form of holding
	{"config/upgrade", "config config/reading config/syntax"},
	{"status/dump", "config config/reading holding status vrrp"},
	{"lvs/settings", "config config/reading config/virtual lvs"},

	// Adapters: each one handles one part of the outside world and knows nothing about the others.
	{"vrrp/vip", "holding internal/descriptor internal/netwatch"},
	{"internal/mail", "config internal/durable internal/format internal/wait"},
	{"vrrp/rawip", "internal/descriptor vrrp/vip"},
	{"bfd/speaker", "bfd internal/wait"},
	{"mesh", "arbiter health internal/boottime internal/format internal/repeats internal/wait mesh/fresh"},
	{"vrrp/speaker", "internal/wait vrrp vrrp/rawip"},
	{"holding/placer", "holding vrrp/vip"},
	{"holding/routing", "holding internal/boottime internal/netwatch"},
	{"internal/rpfilter", "holding"},
	{"holding/vmac", "holding internal/netwatch internal/nftrial internal/wait"},
	{"lvs/ipvs", "internal/wait lvs"},
	{"checks/probe", "config/virtual internal/descriptor internal/numberfile internal/script lvs"},
	{"checks/runner", "checks checks/probe config/virtual internal/boottime internal/numberfile lvs"}, // runs probes as checks decides
	{"internal/source", ""},
	{"witness/etcd", "internal/format internal/source internal/wait witness"},
	{"witness/server", "internal/format internal/repeats internal/wait witness"},
	{"enrol", "internal/durable internal/fair internal/format internal/repeats"},
	{"fencing/gate", "internal/boottime internal/nftrial internal/repeats"},
	{"fencing/guard", "internal/descriptor internal/durable internal/format internal/nearest internal/ocf internal/own internal/script internal/wait"},
	{"fencing/watchdog", "internal/boottime"},
	{"fencing/ledger", "fencing internal/format internal/linelog"},
	{"fencing/agent", "internal/own internal/script internal/wait"},
	{"fencing/selftest", "fencing/gate internal/boottime internal/descriptor internal/wait vrrp/vip witness"},

	// A node's configuration, including what the adapters need.
	{"node/settings", "arbiter bfd bfd/speaker config config/reading fencing/guard holding internal/bucket internal/numberfile internal/ocf node vrrp vrrp/rawip vrrp/speaker vrrp/vip witness"},

	// The status of a daemon: over the socket, and as text.
	{"control", "arbiter health internal/descriptor internal/durable internal/fair internal/standin lvs status"},
	{"control/text", "arbiter fencing health lvs status"},
	{"control/page", "arbiter control health lvs status"},
	{"control/ports", "internal/fair internal/wait status"},
	{"control/metrics", "arbiter control control/page control/ports fencing health lvs status"}, // one port for both
	{"control/remote", "config control control/ports internal/repeats"},

	// What a node has seen, on disk.
	{"status/history", "fencing fencing/ledger internal/format internal/linelog status"},

	// The executor, which the daemon and the simulators share.
	{"internal/executor", "arbiter holding holding/placer node node/settings vrrp vrrp/vip"},
	{"internal/restart", "arbiter internal/succession node node/settings permission vrrp/vip"},
	{"internal/conftest", "config internal/executor node node/settings"}, // for tests

	// The parts of the daemons. None knows the loop.
	{"internal/background", "internal/lanes internal/repeats internal/wait node"},
	{"internal/member", "arbiter config control health internal/background internal/boottime internal/durable internal/format internal/mail internal/restart internal/script internal/wait mesh node node/settings permission status witness/etcd"},
	{"internal/runstate", "arbiter control fencing/guard holding holding/routing holding/vmac internal/boottime internal/durable internal/format internal/member internal/restart node node/settings vrrp/vip"},
	{"internal/resets", "fencing/gate holding internal/background internal/boottime internal/executor vrrp/vip"},
	{"internal/hostnet", "arbiter control fencing/gate holding holding/placer holding/routing holding/vmac internal/background internal/boottime internal/durable internal/executor internal/format internal/member internal/resets internal/rpfilter internal/runstate internal/wait node node/settings status vrrp/vip witness"},
	{"internal/guarding", "arbiter config fencing/guard holding internal/background internal/boottime internal/executor internal/ocf internal/wait node node/settings vrrp/vip"},
	{"internal/lacks", "holding internal/altname internal/diagnose internal/executor internal/hostnet node node/settings"},
	{"internal/recovery", "config fencing/guard holding holding/routing internal/background internal/boottime internal/executor internal/format internal/guarding internal/hostnet internal/restart internal/runstate internal/wait node node/settings vrrp/vip"},
	{"internal/adverts", "arbiter internal/background internal/executor internal/hostnet mesh node node/settings vrrp vrrp/speaker vrrp/vip"},
	{"internal/neighbour", "arbiter checks/probe config/virtual internal/background internal/boottime internal/executor internal/hostnet internal/wait node vrrp/vip"},
	{"internal/notify", "arbiter config config/reading internal/background internal/boottime internal/bus internal/durable internal/executor internal/fifo internal/format internal/mail internal/member internal/script node node/settings status"},
	{"internal/records", "arbiter fencing fencing/ledger internal/background internal/boottime internal/member internal/runstate internal/wait node permission status status/history"},
	{"internal/tinystore", "internal/wait"},
	{"internal/s3store", "config internal/bucket internal/wait"},
	{"internal/peering", "arbiter config health internal/background internal/bucket internal/durable internal/executor internal/member internal/s3store internal/source internal/wait mesh node node/settings status witness witness/etcd"},
	{"internal/track", "arbiter bfd/speaker config/syntax internal/background internal/executor internal/hostnet internal/numberfile internal/runstate internal/script node node/settings status"},
	{"internal/power", "config fencing/agent fencing/watchdog internal/background internal/executor node"},
	{"internal/operator", "control internal/background node"},
	{"internal/loader", "config control fencing/guard internal/adverts internal/background internal/boottime internal/executor internal/guarding internal/hostnet internal/latest internal/member internal/ocf internal/own internal/peering internal/recovery internal/script internal/shellword internal/wait node node/settings permission status vrrp/vip"},
	{"internal/monitor", "arbiter control control/metrics control/ports control/remote health internal/adverts internal/background internal/boottime internal/diagnose internal/executor internal/fifo internal/format internal/hostnet internal/lacks internal/loader internal/member internal/peering internal/records internal/standin internal/track lvs node node/settings status status/dump status/history vrrp vrrp/vip"},
	{"internal/preflight", "config config/virtual control/remote fencing/gate fencing/guard holding holding/vmac internal/bucket internal/fifo internal/guarding internal/hostnet internal/mail internal/member internal/s3store mesh node/settings vrrp/vip witness witness/etcd"},
	{"internal/witnessd", "arbiter config control control/metrics control/ports control/remote health internal/background internal/boottime internal/format internal/latest internal/member internal/repeats internal/wait mesh node/settings permission status status/history vrrp/vip witness witness/etcd witness/server"},
	{"internal/provision", "arbiter config config/syntax config/upgrade control enrol health internal/bucket internal/durable internal/format internal/s3store internal/standin internal/wait mesh node/settings status"},

	// The shell: it connects everything above.
	{"node/guardian", "internal/boottime internal/journal internal/outlet internal/smallpages"},
	{"lvs/daemon", "checks/probe checks/runner config config/virtual control internal/boottime internal/durable internal/fifo internal/format internal/lanes internal/latest internal/mail internal/own internal/repeats internal/script internal/wait lvs lvs/ipvs lvs/settings status vrrp/vip"},
	{"node/launch", "config config/syntax control internal/outlet internal/own internal/smallpages internal/wait lvs/daemon node/guardian"},
	{"internal/keepalived", "config control internal/journal internal/outlet internal/smallpages internal/wait node/guardian node/launch"},
	{"node/daemon", "config control internal/adverts internal/background internal/boottime internal/executor internal/guarding internal/hostnet internal/lacks internal/lanes internal/latest internal/loader internal/member internal/monitor internal/neighbour internal/notify internal/operator internal/own internal/peering internal/power internal/preflight internal/records internal/recovery internal/restart internal/runstate internal/shellword internal/track internal/wait internal/witnessd node node/settings status vrrp/vip witness witness/etcd"},

	// The lab: it tests the binary from outside, so it knows nothing about its inside.
	{"lab/verify", ""},
	{"lab/vm", ""},
	{"lab/vmtest", "lab/vm"},
	{"lab/disk", ""},
	{"lab/scenario", "internal/nearest lab/verify"},
	{"lab/split", ""},
	{"lab/netns", "health internal/boottime internal/tinystore lab/disk lab/scenario lab/verify lab/vm vrrp vrrp/rawip"}, // vrrp: to forge adverts
	// The exception is the simulator, which drives the core under virtual time.
	{"lab/sim", "arbiter config fencing holding holding/placer internal/bucket internal/executor internal/format internal/restart mesh/fresh node node/settings permission status vrrp vrrp/vip witness"}, // with the daemon's own executor and placer
	{"lab/explore", "arbiter fencing holding holding/placer internal/bucket internal/executor internal/restart lab/sim node node/settings permission vrrp witness"},                                       // as the simulator
	{"lab/planted", "lab/sim"},
	{"lab/report", "lab/netns lab/scenario lab/verify"},
	{"lab/turns", ""},
	{"lab", "internal/nearest lab/netns lab/report lab/scenario lab/turns lab/verify lab/vm"},

	// Packages that contain only tests.
	{"lab/stories", ""},
	{"deploy", ""},

	{"cmd/solovip", "arbiter checks/probe config config/upgrade config/virtual control control/text enrol fencing fencing/ledger fencing/selftest health internal/filewatch internal/keepalived internal/provision internal/shellword internal/wait lab lab/split lvs lvs/daemon mesh node/daemon node/guardian node/launch node/settings status status/history witness"},
}

// anyTest has the tools that every test may import.
const anyTest = "internal/authority internal/await internal/browser internal/cable internal/conftest internal/deadfs internal/format internal/golden internal/port internal/postbox internal/release internal/testing/needs internal/tinystore"

// testsToo has the packages of this repository that a package's tests may import in addition to its own line and to
// the package itself.
var testsToo = map[string]string{ //nolint:gochecknoglobals // a table
	"vrrp":               "vrrp/rawip",                                                  // tests against a real keepalived
	"witness/etcd":       "witness/server",                                              // tests against a real etcd
	"deploy":             "config",                                                      // loads all samples
	"config/virtual":     "config",                                                      // loads whole files
	"fencing/gate":       "lab/vm lab/vmtest",                                           // a kernel with IPVS
	"fencing/guard":      "lab/vm lab/vmtest",                                           // the oldest kernel
	"lab/sim":            "lab/planted",                                                 // proves that it finds bugs
	"lab/explore":        "lab/planted",                                                 // as the line above
	"lab/netns":          "lab/planted lab/turns",                                       // plays several at the same time
	"lab/vm":             "lab/vmtest",                                                  // skips tests under the same conditions
	"lab/stories":        "arbiter bfd health status lab/vm lab/vmtest vrrp vrrp/rawip", // a machine with a watchdog; a neighbour that speaks VRRP
	"fencing/watchdog":   "lab/vm lab/vmtest",                                           // a machine to be reset
	"lvs/ipvs":           "lab/vm lab/vmtest",                                           // a kernel with IPVS
	"lvs/settings":       "checks/probe lab/vm lab/vmtest lvs/ipvs",                     // compares keepalived with us
	"checks/probe":       "config config/reading lab/vm lab/vmtest",                     // as the line above; checks as a file has them
	"checks/runner":      "config config/reading lab/vm lab/vmtest lvs/settings",        // as the line above
	"control/remote":     "status",                                                      // what a daemon answers
	"internal/hostnet":   "config",                                                      // a member's own address
	"internal/power":     "node/settings",                                               // settings with an agent
	"internal/track":     "config config/reading",                                       // a script
	"internal/provision": "node/daemon",                                                 // checks a joined host as the command does
	"cmd/solovip":        "node",                                                        // plays configurations
}

// ours returns the packages of this repository that s imports, with the lines of the imports.
func ours(t *Tree, s *Source) map[string]int {
	found := map[string]int{}
	for _, spec := range s.AST.Imports {
		if pkg, ok := strings.CutPrefix(importPath(spec.Path.Value), Module+"/"); ok {
			found[pkg] = t.line(spec.Pos())
		}
	}
	return found
}

func importPath(literal string) string {
	p, err := strconv.Unquote(literal)
	if err != nil {
		panic("tidy: the parser let an import of " + literal + " pass")
	}
	return p
}

func importsPointDownwards(t *Tree) []Finding {
	found := layersAreInOrder()
	may := map[string][]string{}
	for _, l := range layers {
		may[l.pkg] = strings.Fields(l.may)
	}
	for _, s := range t.Go {
		allowed, listed := may[s.Dir]
		if !listed {
			found = append(found, Finding{Path: s.Path, Text: "package " + s.Dir + " is not in the table of imports: " +
				"give it a line in internal/tidy/imports.go that says what it may import"})
			continue
		}
		if s.Test {
			allowed = append(append([]string{s.Dir}, allowed...), strings.Fields(anyTest+" "+testsToo[s.Dir])...)
		}
		imports := ours(t, s)
		for _, pkg := range slices.Sorted(maps.Keys(imports)) {
			if !slices.Contains(allowed, pkg) {
				found = append(found, Finding{Path: s.Path, Line: imports[pkg], Text: fmt.Sprintf("%s may not import %s: "+
					"imports point downwards; pass in what is needed, or change the table in internal/tidy/imports.go with a reason", s.Dir, pkg)})
			}
		}
	}
	return found
}

// layersAreInOrder finds lines in the table that allow an import from below.
func layersAreInOrder() []Finding {
	var found []Finding
	above := map[string]bool{}
	for _, l := range layers {
		for pkg := range strings.FieldsSeq(l.may) {
			if !above[pkg] {
				found = append(found, Finding{Path: "internal/tidy/imports.go", Text: l.pkg + " may import " + pkg +
					", which is below it or missing: move one of the two"})
			}
		}
		above[l.pkg] = true
	}
	return found
}
