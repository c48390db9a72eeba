package upgrade

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
)

// This file decides what stands in for the checks that a guard switches off.

//nolint:gochecknoglobals // patterns
var (
	processTest = syntax.Pattern(`^(?:\S*/)?(?:pidof|pgrep|killall -0|pkill -0|systemctl (?:-\S+ )*is-active)(?: -\S+)* (\S+)$`)
	testsNone   = syntax.Pattern(`^(?:|fi|then|else|[{}]|exit(?: \S+)?|(?:sleep|echo|logger) .*|.* keepalived(?:\.service| stop)?)$`)
)

// healthOf returns the script that has to become the health command of a service's guard; nil: it is enough that the service runs.
// unequal names a check of the service for which a guard has no equal; empty: there is none.
func (w *writer) healthOf(s service) (health *config.Script, unequal string) {
	for i, script := range w.cfg.Scripts {
		_, tracked := w.tracks(s.claims[0], script.Name)
		switch {
		case !tracked || !checks(w.text(script.Command), s.title(), w.here):
		case script.Leader || w.reversed(script.Name):
			return nil, script.Name
		case w.onlyTestsProcess(script, s.title()):
		case health != nil || !w.fitsGuard(script):
			return nil, script.Name
		default:
			health = &w.cfg.Scripts[i]
		}
	}
	for _, p := range w.cfg.TrackProcesses {
		_, tracked := w.tracks(s.claims[0], p.Name)
		asksMore := p.Least != 1 || w.reversed(p.Name)
		if tracked && asksMore && checks(p.Pattern.Command, s.title(), w.here) {
			return nil, p.Name
		}
	}
	return health, ""
}

func (w *writer) reversed(check string) bool {
	return slices.ContainsFunc(w.cfg.Instances, func(in config.Instance) bool {
		tracks := slices.Concat(in.TrackScripts, in.TrackProcs)
		return slices.ContainsFunc(tracks, func(t config.Track) bool { return t.Name == check && t.Reverse })
	})
}

// onlyTestsProcess reports whether a script asks no more than whether the service runs, which each guard does.
func (w *writer) onlyTestsProcess(s config.Script, service string) bool {
	lines := w.lines(s.Command)
	if len(lines) > 1 && len(commands(lines[0].text)) == 1 {
		lines = lines[1:] // the first one only names the file
	}
	for _, l := range lines {
		for _, c := range commands(l.text) {
			m := processTest().FindStringSubmatch(c)
			ofService := m != nil && checks(m[1], service, w.here)
			noTest := testsNone().MatchString(c) || len(moves(c)) > 0
			if !ofService && !noTest {
				return false
			}
		}
		if strings.Contains(l.text, "$(") {
			return false
		}
	}
	return true
}

// fitsGuard reports whether a script would do the same as the health command of a guard, which runs as root.
func (w *writer) fitsGuard(s config.Script) bool {
	const mostFalls = 100
	user, _, _ := strings.Cut(cmp.Or(s.User, w.cfg.Global.ScriptUser, "root"), ":")
	acts := len(w.stops(s)) > 0 || slices.ContainsFunc(w.lines(s.Command), func(l line) bool { return len(moves(l.text)) > 0 })
	quotable := !strings.ContainsAny(s.Command.Text, `"\`)
	inRange := min(s.Interval, s.Timeout) >= time.Second/10 && max(s.Interval, s.Timeout) <= time.Hour && s.Fall <= mostFalls
	return user == "root" && !acts && quotable && inRange
}

// writeHealth writes a script as the health command of a guard. A script that checks several services goes to the last of their
// guards: it cannot pass before all have started.
func (w *writer) writeHealth(script *config.Script, claim string, later []service) {
	takesIt := func(s service) bool {
		health, _ := w.healthOf(s)
		return health == script && slices.Equal(s.claims, []string{claim})
	}
	if script == nil || slices.ContainsFunc(later, takesIt) {
		return
	}
	w.line(`    health "%s"`, script.Command.Text)
	w.line("    health_interval %g", script.Interval.Seconds())
	w.line("    health_timeout %g", script.Timeout.Seconds())
	w.line("    health_fall %d", script.Fall)
}
