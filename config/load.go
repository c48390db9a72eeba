package config

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/vrrp/holding"
)

// Finding is one mistake or warning: its place, a description and the remedy.
type Finding = syntax.Finding

// Pos is a position in a configuration file.
type Pos = syntax.Pos

// Report is the list of findings for a configuration.
type Report = syntax.Report

// Severity tells whether a configuration with this finding can be used.
type Severity = syntax.Severity

// The severities.
const (
	Error   = syntax.Error
	Warning = syntax.Warning
)

// Options controls how a configuration is read. The zero value uses the files, programs and users of this host.
type Options struct {
	// ConfigID is compared with @id prefixes; default: Hostname up to its first dot.
	ConfigID string
	// Hostname is the default of router_id; default: the name of this host.
	Hostname string
	// FS contains the files, rooted at "/"; default: the files of this host.
	FS fs.FS
	// Dir is the absolute directory for relative file names; default: the working directory.
	Dir string
	// Getenv looks up ${_ENV NAME}; default: os.LookupEnv, and for CREDENTIALS_DIRECTORY else that of the running unit.
	Getenv func(name string) (string, bool)
	// Random returns the value of ${_RANDOM}, a number from lo to hi; default: a random one.
	Random func(lo, hi int) int
	// MaxLines is the maximum number of lines after expansion; default: that of package syntax.
	MaxLines int
	// Program returns an error if a program cannot be run by a "user[:group]"; empty: the daemon's user. A name without a
	// slash is searched for in PATH. Default: script.Runnable.
	Program func(name, user string) error
	// User reports whether the user is root, or returns an error if the user or group does not exist. group
	// may be empty. Default: the users and groups of this host.
	User func(name, group string) (root bool, err error)
	// Safe returns an error if other users than root could change what a command runs. Default: checks owners
	// and modes of the files on this host.
	Safe func(args []string) error
	// Interface reports whether the host has an interface of that name that neither solovip nor keepalived creates. Default:
	// the interfaces of this host.
	Interface func(name string) bool
	// InterfaceName returns the name of the interface that has this altname, and any other name as it is. Default: the
	// interfaces of this host.
	InterfaceName func(name string) string
	// Running are the interfaces with a virtual MAC that the node has now. They keep their names, whatever comes before their
	// instances in the file. Default: none.
	Running []holding.Link
	// Keepalived is set if the program runs under that name.
	Keepalived *Keepalived
	// ShowArguments leaves the arguments of commands in the findings, except for what looks like a password. Default: they are
	// stars, because a report may end up in a log.
	ShowArguments bool
}

func (o Options) filled() Options {
	if o.Hostname == "" {
		o.Hostname, _ = os.Hostname() // without a host name router_id stays empty
	}
	if o.Getenv == nil {
		o.Getenv = o.lookupEnv
	}
	if o.Program == nil {
		o.Program = lookPrograms()
	}
	if o.User == nil {
		o.User = func(name, group string) (bool, error) {
			u, err := user.Lookup(name)
			if err == nil && group != "" {
				_, err = user.LookupGroup(group)
			}
			return err == nil && u.Uid == "0", err
		}
	}
	if o.Interface == nil {
		o.Interface = hasInterface
	}
	if o.InterfaceName == nil {
		o.InterfaceName = lookAltnames()
	}
	if o.Safe == nil {
		o.Safe = script.Safe
	}
	return o
}

// host returns the functions that look up what a configuration names on the host.
func (o Options) host() reading.Host {
	return reading.Host{Program: o.Program, User: o.User, Safe: o.Safe, InterfaceName: o.InterfaceName}
}

// hasInterface is the default of Options.Interface. A macvlan or ipvlan stands above another interface.
func hasInterface(name string) bool {
	dir := filepath.Join("/sys/class/net", name)
	_, err := os.Stat(dir)
	below, _ := filepath.Glob(filepath.Join(dir, "lower_*")) // the pattern is valid
	return err == nil && len(below) == 0
}

// lookPrograms returns the default of Options.Program, which looks at each program once. Its errors do not name the program,
// because the findings do.
func lookPrograms() func(name, user string) error {
	type run struct{ name, user string }
	seen := make(map[run]error)
	return func(name, user string) error {
		err, known := seen[run{name, user}]
		if known {
			return err
		}
		err = script.Runnable(name, user)
		if ee, ok := errors.AsType[*exec.Error](err); ok {
			err = ee.Err
		}
		if pe, ok := errors.AsType[*fs.PathError](err); ok {
			err = pe.Err
		}
		seen[run{name, user}] = err
		return err
	}
}

// Load reads a configuration with all included files. The settings are complete, with defaults filled in.
// If the report has errors, a node may still start with what is left: see Config.Start.
func Load(path string, opt Options) (*Config, *Report) {
	l, _ := loadTree(path, opt)
	return l.cfg, l.Report
}

func loadTree(path string, opt Options) (*loader, *syntax.Tree) {
	opt = opt.filled()
	tree, report := opt.parse(path)
	l := &loader{
		Reader: reading.New(report, opt.host()), opt: opt, cfg: &Config{Defects: Defects{Unfinished: tree.Unfinished, Missing: tree.Missing}}, uneven: tree.Uneven,
		conduct: make(map[string]bool), scripts: make(map[string]bool), unranked: make(map[*syntax.Node]int), iproute2: iproute2(),
		idle: make(map[string][]syntax.Word), strange: make(map[string]int), draftOf: make(map[string]*draft), keyFiles: make(map[string]keyFile),
	}
	secrets, arguments := tree.Secrets(), tree.Arguments(mayBeCommand)
	options := healthOptionWords(tree.Nodes)
	tree.Nodes = l.dropRepeated(tree.Nodes)
	if n := len(tree.Nodes); n > 0 {
		l.last = tree.Nodes[n-1].Pos()
	}
	l.check(tree.Nodes, "root", true)
	if l.hopeless {
		tree.Nodes = nil
	}
	l.reportIdle()
	l.read(tree.Nodes)
	l.cross()
	l.cfg.Global.Insecure = l.Insecure()
	opt.Keepalived.finish(l.cfg)
	report.Sort()
	report.Merge()
	report.Trim()
	report.Hide(secrets)
	if !opt.ShowArguments {
		report.HideArgumentsExcept(arguments, options)
	}
	l.doubt(tree.Nodes)
	return l, tree
}

// dropRepeated drops the blocks of a file that is included a second time, for example by name and then by a pattern.
// It warns once for each file.
func (l *loader) dropRepeated(nodes []*syntax.Node) []*syntax.Node {
	type block struct {
		pos, via Pos
		text     string
	}
	seen, told, at := make(map[block]bool), make(map[string]bool), make(map[Pos]int)
	for _, n := range nodes {
		if n.Block {
			at[n.Pos()]++
		}
	}
	return slices.DeleteFunc(nodes, func(n *syntax.Node) bool {
		if at[n.Pos()] == 1 || !n.Block {
			return false // as nearly always: that saves printing it
		}
		b := block{n.Pos(), n.Head().Via, n.String()}
		if !seen[b] {
			seen[b] = true
			return false
		}
		if file := n.Pos().File; !told[file] {
			told[file] = true
			l.Advise(n.Head(), "include the file only once; check whether it is included both by name and through a wildcard",
				"%s is read twice: its blocks are ignored the second time", file)
		}
		return true
	})
}

// clusterFile is what `solovip join` calls the file with the cluster block. Without that block a node would take addresses without
// permission.
const clusterFile = "cluster.conf"

// parse reads a file with all files that it includes. The options are filled in.
func (o Options) parse(path string) (*syntax.Tree, *Report) {
	tree, report := syntax.Parse(path, o.syntax())
	o.Keepalived.complete(tree, report, o.syntax())
	return tree, report
}

func (o Options) syntax() syntax.Options {
	id := cmp.Or(o.ConfigID, shortName(o.Hostname))
	return syntax.Options{
		FS: o.FS, Dir: o.Dir, ID: id, Getenv: o.Getenv, Random: o.Random, MaxLines: o.MaxLines, Level: level, Block: needsBlock, Harmless: harmless, Minor: func(n *syntax.Node) bool { return minor(n.Keyword(), n) }, Strict: ours, Agreed: agreed,
		Vital: func(name string) bool { return filepath.Base(name) == clusterFile },
		Skips: o.Keepalived != nil, AllFiles: o.Keepalived != nil && o.Keepalived.AllFiles,
	}
}

// loader turns a syntax tree into a Config.
type loader struct {
	*reading.Reader
	opt    Options
	cfg    *Config
	uneven bool // the numbers of { and } differ

	scripts   map[string]bool // by the name of the vrrp_script: whether it can be run
	garp      garp            // of global_defs
	readers   []fifoReader    // of named pipes
	alerts    alerts
	hooks     []*syntax.Node    // startup_script and shutdown_script
	mailBlock bool              // a mail block was given
	down      int               // vrrp_down_timer_adverts
	skip      bool              // vrrp_skip_check_adv_addr
	strict    bool              // vrrp_strict
	drafts    []*draft          // instances that are not complete yet
	draftOf   map[string]*draft // the same by name
	groups    []groupDraft      // sync groups, with their words in the file
	clusters  []*Cluster        // all of them, because a witness may serve several
	leases    bool              // there is a witness block
	veto      syntax.Word       // the value of the line mode veto
	fencing   *syntax.Node      // the fencing block
	gate      syntax.Word       // the value of its gate
	permanent permanentVIPs

	blocks      blockIndex
	withoutVRID int // how many instances have no virtual_router_id

	guesses  int  // how many unknown keywords were reported
	hopeless bool // there are too many mistakes to read anything

	keyFiles map[string]keyFile // by path
	dropped  droppedChecks
	byURL    urlGuards

	strange map[string]int           // the unknown keywords: how often each was found
	idle    map[string][]syntax.Word // keywords without effect, by their note in the table
	syncs   []virtual.InstanceSync   // lvs_sync_daemon_interface of all instances

	conduct     map[string]bool           // the BOOLs in global_defs that apply to all instances
	names       map[string]map[string]int // names from iproute2's tables, as far as they were needed
	iproute2    []string                  // the directories with these tables
	unranked    map[*syntax.Node]int      // the preferences of rules for which none is given
	trackGroups []trackGroup
	places      map[Pos]int // the order of the blocks, by the words before their {
	last        Pos         // where the last block begins

	vmacPrefix, vmacAddrPrefix string                // vmac_prefix and vmac_addr_prefix
	links                      map[string]bool       // names of interfaces with a virtual MAC
	staying                    map[virtualMAC]string // the names of those in Options.Running that the file still has
}

// read turns the whole tree into settings. Blocks that others refer to come first.
func (l *loader) read(nodes []*syntax.Node) {
	l.places = make(map[Pos]int)
	for i, n := range nodes {
		if !n.Block {
			continue
		}
		for _, w := range n.Words {
			l.places[w.Pos] = i
		}
	}
	l.globalDefaults()
	for _, keyword := range []string{"net_namespace", "net_namespace_ipvs"} {
		l.Each(nodes, keyword, func(n *syntax.Node) { l.readOwn(n) })
	}
	l.Each(nodes, "global_defs", l.readGlobal)
	l.cfg.Global.ScriptUser = l.ScriptUser()
	l.finishFIFOs()
	l.finishHooks()
	l.Each(nodes, "mail", l.readMailBlock)
	l.finishMail()
	l.Each(nodes, "vrrp_script", l.readScript)
	l.Each(nodes, "vrrp_track_process", l.readProcess)
	l.cfg.TrackFiles = l.TrackFiles(nodes)
	l.Each(nodes, "bfd_instance", l.readBFDInstance)
	l.rankRules(nodes)
	l.Each(nodes, "vrrp_instance", l.readInstance)
	if l.hopeless {
		return
	}
	l.Each(nodes, "vrrp_sync_group", l.readGroup)
	l.readStatic(nodes)
	l.finishInstances()
	l.dropped.findUnread(l.cfg, nodes)
	l.cfg.Virtual = virtual.Read(l.Reader, nodes, l.given())
	l.Each(nodes, "witness", func(*syntax.Node) { l.leases = true })
	l.Each(nodes, "bucket", l.readBucket)
	l.Each(nodes, "cluster", l.readCluster)
	l.Each(nodes, "witness", l.readWitness)
	l.Each(nodes, "api", l.readAPI) // after the witness, whose certificate is the default
	l.Each(nodes, "guard", l.readGuard)
	l.fencingDefaults()
	l.Each(nodes, "fencing", l.readFencing)
	l.finishGate()
	l.finishBucket()
	l.finishVeto()
	l.permanent.finish(l.Reader, l.cfg)
	l.dropped.finish(l.Reader, l.cfg)
}

// given returns what virtual servers depend on in the rest of the configuration.
func (l *loader) given() virtual.Given {
	given := virtual.Given{TrackFiles: l.cfg.TrackFiles, Syncs: l.syncs, Alert: cmp.Or(l.alerts.checker, l.alerts.all)}
	for _, in := range l.cfg.Instances {
		given.Instances = append(given.Instances, virtual.Instance{Name: in.Name, VRID: in.VRID})
	}
	for _, b := range l.cfg.BFDInstances {
		given.BFD = append(given.BFD, virtual.BFDInstance{Name: b.Name, NoChecker: b.NoChecker})
	}
	return given
}
