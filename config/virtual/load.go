package virtual

import (
	"slices"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// Config is the part of a configuration that is about virtual servers.
type Config struct {
	Global  Global
	SSL     SSL      // the SSL block; zero: not given
	Servers []Server // in the order of the file
}

// Given contains what virtual servers depend on in the rest of the configuration.
type Given struct {
	Instances  []Instance          // in the order of the file
	Syncs      []InstanceSync      // in the order of the file
	TrackFiles []reading.TrackFile // for FILE_CHECK
	BFD        []BFDInstance       // for BFD_CHECK
	Alert      *bool               // smtp_alert_checker of global_defs, else its smtp_alert; nil: neither is given
}

// Instance is a vrrp_instance that lvs_sync_daemon can follow.
type Instance struct {
	Name string
	VRID uint8
}

// InstanceSync is an lvs_sync_daemon_interface in a vrrp_instance.
type InstanceSync struct {
	Instance  syntax.Word // the name of the instance
	Statement *syntax.Node
}

// BFDInstance is a bfd_instance.
type BFDInstance struct {
	Name      string
	NoChecker bool // it is for VRRP only
}

// Read reads everything about virtual servers from a tree. The statements that have errors are known to the reader.
func Read(r *reading.Reader, nodes []*syntax.Node, given Given) Config {
	l := &loader{Reader: r, given: given, services: make(map[service]syntax.Pos)}
	l.Each(nodes, "global_defs", l.readGlobal)
	for _, s := range given.Syncs {
		l.oldSync(s)
	}
	l.finishSync()
	l.Each(nodes, "SSL", l.readSSL)
	l.Each(nodes, "virtual_server_group", l.readGroup)
	l.Each(nodes, "virtual_server", func(n *syntax.Node) {
		l.repeated(n)
		l.readServer(n)
	})
	return l.cfg
}

// lastCounts are the keywords of which keepalived uses the last one in a block, without a word about the others.
//
//nolint:gochecknoglobals // a table
var lastCounts = []string{
	"lb_algo", "lb_kind", "protocol", "quorum", "weight", "misc_path", "path",
}

// repeated warns about keywords that a block has more than once, with different values.
func (l *loader) repeated(block *syntax.Node) {
	before := make(map[string]*syntax.Node)
	for _, n := range l.Good(block) {
		if n.Block {
			l.repeated(n)
			continue
		}
		if !slices.Contains(lastCounts, n.Keyword()) {
			continue
		}
		if was, given := before[n.Keyword()]; given && was.String() != n.String() {
			l.Advise(n.Head(), "remove one of the two", "%s is given twice: the last one is used", n.Keyword())
		}
		before[n.Keyword()] = n
	}
}

// loader turns the blocks about virtual servers into a Config.
type loader struct {
	*reading.Reader
	given Given
	cfg   Config

	sync     *syncDraft // lvs_sync_daemon
	groups   []serverGroup
	services map[service]syntax.Pos // where the service of a virtual server was first defined

	errorLines errorLines
}

// quote returns s in double quotes for a finding. It does not escape anything.
func quote(s string) string { return `"` + s + `"` }
