package config

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/internal/host/ocf"
)

// Guard is a guarded service: one that may run only where its claim is held.
type Guard struct {
	Name         string
	Protects     string // the claim: a sync group, or an instance that is in none
	Start        reading.Command
	StopCmd      reading.Command
	Status       reading.Command
	PIDFile      string        // the file with the ID of the service's main process; empty: none
	Systemd      string        // the name of the unit; empty: the service uses commands
	Always       bool          // run_on always: the service is only stopped by a fence
	MayOverlap   bool          // the service does no harm if it runs on two nodes for a moment
	StopTimeout  time.Duration // 2 s unless the file sets it: see Given
	StartTimeout time.Duration // 10 s unless the file sets it
	KillTimeout  time.Duration // 2 s unless the file sets it
	Given        GivenTimeouts

	Health         reading.Command // exit status 0 means healthy; empty: a running service is healthy
	HealthInterval time.Duration   // default 1 s
	HealthTimeout  time.Duration   // default: HealthInterval
	HealthFall     int             // failures in a row until the service is unhealthy; default 2
	Restarts       int             // failures in a row after which the service is still restarted here; default 2; -1: any number

	HealthURL healthcheck.Endpoint `json:",omitzero"` // in place of Health; zero: none

	// Test is run on backups, and exits with 0 if the service would work there. Only the status uses its result.
	Test reading.Command `json:",omitzero"`

	OCF      ocf.Agent // instead of a unit or commands; zero: none
	Stateful Stateful

	Pos syntax.Pos
}

// GivenTimeouts says which timeouts of a guard its block sets. Without them a start or stop takes as long as the service's unit allows.
type GivenTimeouts struct{ Start, Stop, Kill bool }

// The defaults of guards.
const (
	defaultStopTimeout  = 2 * time.Second
	defaultStartTimeout = 10 * time.Second
	defaultHealth       = time.Second
	defaultHealthFall   = 2
	defaultRestarts     = 2
)

// readGuard reads a guard block.
func (l *loader) readGuard(block *syntax.Node) {
	name := block.Args()[0]
	g := Guard{
		Name: name.Text, StopTimeout: defaultStopTimeout, StartTimeout: defaultStartTimeout, KillTimeout: defaultStopTimeout,
		HealthInterval: defaultHealth, HealthFall: defaultHealthFall, Restarts: defaultRestarts, Pos: name.Pos,
	}
	has := func(keyword string) bool {
		return slices.ContainsFunc(block.Children, func(n *syntax.Node) bool { return n.Keyword() == keyword })
	}
	if has("ocf") {
		g.HealthInterval, g.HealthTimeout, g.KillTimeout = defaultOCFHealth, defaultOCFTimeout, defaultOCFKill
	}
	l.plainName(name, "guard")
	guards := l.blocks.of("guard")
	if guards.index(g.Name) >= 0 {
		l.Fail(name, "give each guard a name of its own", "guard %s is given twice", quote(g.Name))
	}
	guards.add(g.Name, g.Pos)
	var replaced []syntax.Word
	var byURL *healthLine
	severalWords := []string{"start", "stop", "status", "health", "test", "replaces", "promote", "demote", "role", "rejoin"}
	l.fields(block, []string{"replaces"}, severalWords, func(n *syntax.Node, w syntax.Word) {
		switch n.Keyword() {
		case "protects":
			g.Protects = w.Text
			l.claim(w)
		case "systemd":
			if g.Systemd = w.Text; !strings.Contains(g.Systemd, ".") {
				g.Systemd += ".service"
			}
		case "start":
			g.Start = l.guardCommand(n)
		case "stop":
			g.StopCmd = l.guardCommand(n)
		case "status":
			g.Status = l.guardCommand(n)
		case "test":
			g.Test = l.guardCommand(n)
		case "pid_file":
			g.PIDFile = w.Text
			l.absolute(w, "pid_file")
		case "run_on":
			if g.Always = w.Text == "always"; !g.Always && w.Text != "master" {
				l.Fail(w, "set run_on to master or always", "run_on %s is neither master nor always", quote(w.Text))
			}
		case "may_overlap":
			g.MayOverlap = len(n.Args()) == 0 || l.onOff(n, w)
		case "health":
			byURL = l.readHealth(&g, n, onlyChecks(block))
		case "replaces":
			replaced = append(replaced, n.Args()...)
		default:
			if !l.readStateful(&g, n, w) {
				l.readGuardCare(&g, n, w)
			}
		}
	})
	g.HealthTimeout = cmp.Or(g.HealthTimeout, g.HealthInterval)
	if !onlyChecks(block) {
		l.guardComplete(block, name, g, has)
		l.statefulComplete(name, g, has)
		l.cfg.Guards = append(l.cfg.Guards, g)
	}
	for _, w := range replaced {
		l.replace(g, w)
	}
	if byURL != nil {
		l.byURL = append(l.byURL, urlGuard{g, byURL, onlyChecks(block)})
	}
}

// readHealth reads the health line of a guard. It returns nil for the command of a guarded service.
func (l *loader) readHealth(g *Guard, n *syntax.Node, withoutService bool) *healthLine {
	switch {
	case isHealthURL(n):
		line := readHealthLine(l.Reader, n)
		g.HealthURL = line.endpoint
		return line
	case withoutService:
		return l.readHealthCommand(n)
	default:
		g.Health = l.guardCommand(n)
	}
	return nil
}

// replace removes a vrrp_script or vrrp_track_process from the instances of the guard's claim. It would check
// the service itself, which does not run on a standby.
func (l *loader) replace(g Guard, w syntax.Word) {
	var names []string
	for _, s := range l.cfg.Scripts {
		names = append(names, s.Name)
	}
	for _, p := range l.cfg.TrackProcesses {
		names = append(names, p.Name)
	}
	if !slices.Contains(names, w.Text) {
		l.Fail(w, reading.DidYouMean(w.Text, names), "there is no vrrp_script or vrrp_track_process named %s", quote(w.Text))
		return
	}
	for i := range l.cfg.Instances {
		in := &l.cfg.Instances[i]
		group := l.groupOf(in.Name)
		named := in.Name == g.Protects || (group != nil && group.Name == g.Protects)
		if named || g.Protects == "" { // a guard without a service may protect all
			replaced := func(t Track) bool { return t.Name == w.Text }
			in.TrackScripts, in.TrackProcs = slices.DeleteFunc(in.TrackScripts, replaced), slices.DeleteFunc(in.TrackProcs, replaced)
			l.dropped.forget(in.Name, w.Text)
			in.DisabledScripts = slices.DeleteFunc(in.DisabledScripts, func(name string) bool { return name == w.Text })
		}
	}
}

// readGuardCare reads the health, restart and timeout keywords of a guard.
func (l *loader) readGuardCare(g *Guard, n *syntax.Node, w syntax.Word) {
	const shortest = 100 * time.Millisecond
	times := map[string]*time.Duration{
		"stop_timeout": &g.StopTimeout, "start_timeout": &g.StartTimeout, "kill_timeout": &g.KillTimeout,
		"health_interval": &g.HealthInterval, "health_timeout": &g.HealthTimeout,
	}
	switch k := n.Keyword(); k {
	case "health_fall":
		if v, ok := l.Number(Error, k, w, 1, 100, "this value cannot be used"); ok {
			g.HealthFall = v
		}
	case "restart":
		if w.Text == "always" {
			g.Restarts = -1
		} else if v, ok := l.Number(Error, k, w, 0, 1000, "use restart always if failures of the service must never move the VIP"); ok {
			g.Restarts = v
		}
	default:
		if t, ok := l.Duration(k, w, shortest, time.Hour, "this value cannot be used"); ok {
			*times[k] = t
			given := g.Given
			g.Given = GivenTimeouts{Start: given.Start || k == "start_timeout", Stop: given.Stop || k == "stop_timeout", Kill: given.Kill || k == "kill_timeout"}
		}
	}
}

// guardComplete checks that a guard has everything it needs.
func (l *loader) guardComplete(block *syntax.Node, name syntax.Word, g Guard, has func(keyword string) bool) {
	if !mentionsService(block) && l.AnyBad(block, "health") {
		return // the guard is only a check with a mistyped health line, and further errors would hide that one
	}
	if !has("protects") && !l.AnyBad(block, "protects") {
		l.Fail(name, "add \"protects NAME\" with the name of an instance or a sync group",
			"guard %s does not specify which VIPs it protects", quote(g.Name))
	}
	commands := has("start") || has("stop") || has("status") && !has("systemd") || has("pid_file")
	switch {
	case has("ocf") && (commands || has("systemd")):
		l.Fail(name, "control the service in only one way: with ocf, with systemd, or with commands",
			"guard %s has both an ocf agent and a systemd unit or commands", quote(g.Name))
	case has("ocf"):
	case has("systemd") && commands:
		l.Fail(name, "keep either the systemd line, or the start, stop and pid_file lines",
			"guard %s has both a systemd unit and commands of its own", quote(g.Name))
	case !has("systemd") && !commands && !l.AnyBad(block, "systemd", "start", "stop"):
		l.Fail(name, `add the line systemd UNIT, or the lines start "COMMAND" and stop "COMMAND"`,
			"guard %s has no service to run", quote(g.Name))
	case commands && !has("start") && !l.AnyBad(block, "start"):
		l.Fail(name, `add the line start "COMMAND"`, "guard %s has no start command", quote(g.Name))
	case commands && !has("stop") && !has("pid_file") && !l.AnyBad(block, "stop"):
		l.Fail(name, `add the line stop "COMMAND", or set pid_file to the service's PID file`,
			"guard %s has no stop command", quote(g.Name))
	}
}

// guardCommand reads a command of a guard.
func (l *loader) guardCommand(n *syntax.Node) reading.Command {
	c, more, ok := l.Command(Error, n)
	if !ok {
		return reading.Command{}
	}
	if len(more) > 0 {
		l.Fail(more[0], c.QuoteAll(n.Keyword()), "%s accepts only one command, but more words follow it", n.Keyword())
	}
	if err := l.opt.Program(c.Args[0], ""); err != nil {
		l.Advise(n.Args()[0], "use the full path of the program, which must exist and be executable on the nodes",
			"%s %s: %v", n.Keyword(), syntax.Brief(c.Args[0]), err)
	}
	l.OwnProgram(n.Args()[0], n.Keyword(), c.Args)
	l.warnOfCutCommand(n)
	return c
}
