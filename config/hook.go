package config

import (
	"strings"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// Hook is startup_script or shutdown_script.
type Hook struct {
	reading.Command               // no Args: not given
	Timeout         time.Duration // after which the script is killed; default 10 s
}

// Dumps contains the paths of the files that keepalived writes on certain signals.
type Dumps struct {
	State string // state_dump_file, for SIGUSR1; default /tmp/keepalived.data
	Stats string // stats_dump_file, for SIGUSR2; default /tmp/keepalived.stats
	JSON  string // json_dump_file, for SIGRTMIN+2; default /tmp/keepalived.json
}

// readDump reads the path of a dump file. It returns false for any other keyword.
func (l *loader) readDump(n *syntax.Node) bool {
	d := &l.cfg.Global.Dumps
	to, known := map[string]*string{"state_dump_file": &d.State, "stats_dump_file": &d.Stats, "json_dump_file": &d.JSON}[n.Keyword()]
	if !known {
		return false
	}
	if w := n.Args()[0]; strings.HasPrefix(w.Text, "/") {
		*to = w.Text
	} else {
		l.Advise(w, "use the full path",
			"%s %s: a relative path depends on where the daemon was started; %s is used", n.Keyword(), quote(w.Text), *to)
	}
	return true
}

// The default and limit of startup_script_timeout and shutdown_script_timeout.
const (
	defaultHookTime = 10 * time.Second
	maxHookTime     = 1000 * time.Second
)

// readHook reads a keyword of global_defs about these scripts. It returns false for any other keyword. The
// scripts are read later by [loader.finishHooks], because the user that runs them may be set further down.
func (l *loader) readHook(n *syntax.Node) bool {
	hook := &l.cfg.Global.Startup
	switch n.Keyword() {
	case "startup_script", "shutdown_script":
		l.hooks = append(l.hooks, n)
		return true
	case "startup_script_timeout":
	case "shutdown_script_timeout":
		hook = &l.cfg.Global.Shutdown
	default:
		return false
	}
	if t, ok := l.Seconds(Warning, n.Keyword(), n.Args()[0], time.Second, maxHookTime, "10 is used"); ok {
		hook.Timeout = t
	}
	return true
}

// finishHooks reads the scripts.
func (l *loader) finishHooks() {
	g := &l.cfg.Global
	for _, n := range l.hooks {
		hook := &g.Startup
		if strings.HasPrefix(n.Keyword(), "shutdown") {
			hook = &g.Shutdown
		}
		hook.Command = l.NotifyCommand(n)
	}
	for _, hook := range []*Hook{&g.Startup, &g.Shutdown} {
		switch {
		case len(hook.Args) == 0:
			*hook = Hook{}
		case hook.Timeout == 0:
			hook.Timeout = defaultHookTime
		}
	}
}
