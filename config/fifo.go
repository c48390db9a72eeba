package config

import (
	"cmp"
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// FIFO is a named pipe that receives events, one per line: notify_fifo and similar keywords.
type FIFO struct {
	Path   string          // empty: none
	User   string          // "user[:group]", the owner of the pipe if it has to be created; empty: the daemon's user
	Script reading.Command // its reader, which gets the path as its last argument; no Args: another program reads the pipe
	Pos    syntax.Pos      // of the path
}

// FIFOs contains the named pipes of global_defs and their options.
type FIFOs struct {
	All  FIFO // notify_fifo: events of instances, groups and servers
	VRRP FIFO // vrrp_notify_fifo
	LVS  FIFO // lvs_notify_fifo
	// Priorities (vrrp_notify_priority_changes) also writes every change of an instance's priority.
	Priorities bool
	// Reload (fifo_write_vrrp_states_on_reload) writes all states again after a reload.
	Reload bool
}

// readFIFO reads a keyword of global_defs about named pipes. It returns false for any other keyword. The
// scripts are read later by [loader.finishFIFOs], because the user that runs them may be set further down.
func (l *loader) readFIFO(n *syntax.Node) bool {
	f := &l.cfg.Global.FIFOs
	script := func(of *FIFO) { l.readers = append(l.readers, fifoReader{n, of}) }
	switch n.Keyword() {
	case "notify_fifo":
		l.namedPipe(n, &f.All)
	case "vrrp_notify_fifo":
		l.namedPipe(n, &f.VRRP)
	case "lvs_notify_fifo":
		l.namedPipe(n, &f.LVS)
	case "notify_fifo_script":
		script(&f.All)
	case "vrrp_notify_fifo_script":
		script(&f.VRRP)
	case "lvs_notify_fifo_script":
		script(&f.LVS)
	case "vrrp_notify_priority_changes":
		if on, ok := l.Boolean(n); ok {
			f.Priorities = on
		}
	case "fifo_write_vrrp_states_on_reload":
		f.Reload = true
	default:
		return false
	}
	return true
}

// fifoReader is the statement with a reader's script, and the pipe that it reads.
type fifoReader struct {
	script *syntax.Node
	of     *FIFO
}

// namedPipe reads PATH [USER [GROUP]].
func (l *loader) namedPipe(n *syntax.Node, to *FIFO) {
	args := n.Args()
	switch path := args[0]; {
	case to.Path != "":
		l.Warn(path, "remove one of the two", "%s is given twice: %s is used", n.Keyword(), to.Path)
		return
	case !strings.HasPrefix(path.Text, "/"):
		l.Advise(path, "use the full path",
			"%s %s: a relative path depends on where the daemon was started, so this line is ignored and no FIFO is used",
			n.Keyword(), quote(path.Text))
		return
	}
	to.Path, to.Pos = args[0].Text, args[0].Pos
	if len(args) > 1 {
		to.User, _ = l.User(args[1:], "the FIFO is created with the daemon's user as its owner instead")
	}
}

// finishFIFOs reads the scripts that read the pipes.
func (l *loader) finishFIFOs() {
	for _, r := range l.readers {
		at, keyword := r.script.Head(), r.script.Keyword()
		switch {
		case r.of.Path == "":
			l.Advise(at, "set "+strings.TrimSuffix(keyword, "_script")+" to the path of a FIFO",
				"%s has no FIFO to read from, so the script is not started", keyword)
		case len(r.of.Script.Args) > 0:
			l.Warn(at, "remove one of the two", "%s is given twice: %s is used", keyword, r.of.Script)
		default:
			r.of.Script = l.NotifyCommand(r.script)
			r.of.Script.User = cmp.Or(r.of.Script.User, l.cfg.Global.ScriptUser)
		}
	}
}
