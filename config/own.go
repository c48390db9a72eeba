package config

import (
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/host/own"
)

// Process contains the settings for the daemon's own processes.
type Process struct {
	Network own.Network // net_namespace: the namespace of the whole daemon
	Pos     syntax.Pos  // of net_namespace
	IPVS    own.Network // net_namespace_ipvs: the namespace of IPVS
	IPVSPos syntax.Pos  // of net_namespace_ipvs
	Umask   *int        // umask for created files; nil: inherited
	SaveDir string      // config_save_dir: keep a copy of each configuration that was applied here; empty: keep none
	VRRP    own.Favour  // for the process with VRRP, claims and BFD: vrrp_priority and similar keywords
	Checks  own.Favour  // for the process with IPVS and checks
	// Permanent says that virtual addresses have no lifetime, as with keepalived: the kernel reports each extension to all who watch.
	Permanent bool `json:",omitempty"`
}

// Apply applies the umask and the settings f to the current process.
func (p Process) Apply(f own.Favour) error {
	if p.Umask != nil {
		syscall.Umask(*p.Umask)
	}
	return f.Apply()
}

// Outline is what has to be known of a configuration before the workers are started.
type Outline struct {
	Network own.Network
	// The following are only read with Options.Keepalived.
	Instance string // instance: the name that tells the daemons of a host apart; empty: none
	PIDDir   bool   // use_pid_dir
	Cluster  string // the file with the cluster block; empty: there is none
}

// ReadOutline returns the outline of a configuration. It is much faster than Load, and ignores errors.
func ReadOutline(path string, opt Options) Outline {
	opt = opt.filled()
	l := &loader{Reader: reading.New(&Report{}, opt.host()), opt: opt, cfg: &Config{}}
	how := opt.syntax()
	if opt.Keepalived == nil {
		how.Only = "net_namespace"
	}
	tree, report := syntax.Parse(path, how)
	opt.Keepalived.complete(tree, report, how)
	nodes := tree.Nodes
	for _, n := range tree.Nodes {
		if n.Keyword() == "global_defs" {
			nodes = append(slices.Clip(nodes), n.Children...)
		}
	}
	l.Each(nodes, "net_namespace", func(n *syntax.Node) { l.readOwn(n) })
	outline := Outline{Network: opt.Keepalived.network(l.cfg.Process.Network)}
	if opt.Keepalived == nil {
		return outline
	}
	for _, n := range nodes {
		switch word := n.Keyword(); {
		case word == "instance" && len(n.Args()) > 0:
			outline.Instance = n.Args()[0].Text
		case word == "use_pid_dir":
			outline.PIDDir = true
		case word == "cluster":
			outline.Cluster = n.Pos().File
		}
	}
	return outline
}

// readOwn reads a keyword about the daemon's own processes. It returns false for any other keyword.
func (l *loader) readOwn(n *syntax.Node) bool {
	p := &l.cfg.Process
	switch n.Keyword() {
	case "net_namespace":
		p.Pos = n.Head().Pos
		l.readNamespace(n, &p.Network)
	case "net_namespace_ipvs":
		p.IPVSPos = n.Head().Pos
		l.readNamespace(n, &p.IPVS)
		p.IPVS.Host = p.IPVS.Name == ""
	case "umask":
		l.readUmask(n.Args()[0])
	case "config_save_dir":
		if w := n.Args()[0]; strings.HasPrefix(w.Text, "/") {
			p.SaveDir = w.Text
		} else {
			l.Advise(w, "use the full path",
				"%s %s: a relative path depends on where the daemon was started, so this line is ignored "+
					"and no copy of the configuration is saved",
				n.Keyword(), quote(w.Text))
		}
	default:
		return l.readFavour(n)
	}
	return true
}

func (l *loader) readNamespace(n *syntax.Node, to *own.Network) {
	name := ""
	if args := n.Args(); len(args) > 0 {
		name = args[0].Text
		if name == "." || name == ".." || strings.Contains(name, "/") {
			l.Advise(args[0], "use a name that `ip netns list` shows",
				"%s %s is not the name of a namespace: it is ignored", n.Keyword(), quote(name))
			return
		}
	}
	*to = own.Network{Name: name}
}

// modeBits are the names of permission bits in a umask.
var modeBits = map[string]int{ //nolint:gochecknoglobals // a table
	"IRUSR": 0o400, "IWUSR": 0o200, "IXUSR": 0o100, "IRWXU": 0o700,
	"IRGRP": 0o040, "IWGRP": 0o020, "IXGRP": 0o010, "IRWXG": 0o070,
	"IROTH": 0o004, "IWOTH": 0o002, "IXOTH": 0o001, "IRWXO": 0o007,
}

// readUmask reads an octal number such as 022, or names such as IWGRP|IWOTH.
func (l *loader) readUmask(w syntax.Word) {
	mask := 0
	if n, err := strconv.ParseUint(w.Text, 0, 16); err == nil {
		mask = int(n)
	} else {
		for name := range strings.SplitSeq(w.Text, "|") {
			bit, known := modeBits[strings.TrimPrefix(strings.TrimSpace(name), "S_")]
			if !known {
				mask = -1
				break
			}
			mask |= bit
		}
	}
	if mask < 0 || mask > 0o777 {
		l.Warn(w, "use an octal number such as 022, or names such as IWGRP|IWOTH",
			"%s is not a valid umask: it is ignored", quote(w.Text))
		return
	}
	l.cfg.Process.Umask = &mask
}

// readFavour reads a keyword about the scheduling and memory of a process. It returns false for any other keyword.
func (l *loader) readFavour(n *syntax.Node) bool {
	to, args := &l.cfg.Process.VRRP, n.Args()
	if strings.HasPrefix(n.Keyword(), "checker_") {
		to = &l.cfg.Process.Checks
	}
	switch n.Keyword() {
	case "vrrp_priority", "checker_priority":
		if v, ok := l.Number(Warning, n.Keyword(), args[0], -20, 19, "it is ignored"); ok {
			to.Nice = v
		}
	case "vrrp_rt_priority", "checker_rt_priority":
		if v, ok := l.Number(Warning, n.Keyword(), args[0], 1, 99, "it is ignored"); ok {
			to.Realtime = v
		}
	case "vrrp_cpu_affinity", "checker_cpu_affinity":
		for _, w := range args {
			if v, ok := l.Number(Warning, n.Keyword(), w, 0, 1023, "it is ignored"); ok {
				to.CPUs = append(to.CPUs, v)
			}
		}
	case "vrrp_no_swap", "checker_no_swap":
		to.NoSwap = true
	default:
		return false
	}
	return true
}
