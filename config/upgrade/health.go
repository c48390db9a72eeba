package upgrade

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
)

// This file suggests a health URL for a vrrp_script that only makes a request. A suggestion is a comment, because `solovip join` puts
// the new file into effect.

// The limits of health_interval, health_timeout and health_fall.
const (
	shortestHealthTime = 100 * time.Millisecond
	longestHealthTime  = time.Hour
	mostHealthFall     = 100
)

//nolint:gochecknoglobals // patterns
var (
	commentLine = syntax.Pattern(`(?m)^[ \t]*#.*$`)
	discarding  = syntax.Pattern(` +(?:[12]?> */dev/null|2>&1)\b`)
	// soleCommand matches a script that has one command without expansions, and fails just if that does.
	soleCommand = syntax.Pattern(`^\s*(?:exec +)?([\w \t'"/:.,=\[\]-]+)(?:[;\n]\s*exit \$\?|\|\| *exit [1-9](?:[;\n]\s*exit 0)?)?\s*$`)
)

// suggestChecks writes a guard without a service for each such script that no guard replaces. taken has the names of the guards.
func (w *writer) suggestChecks(taken []string) {
	for _, s := range w.cfg.Scripts {
		lines := w.healthLines(s)
		claims := w.claimsTracking(s)
		if len(lines) == 0 || len(claims) == 0 || slices.Contains(w.replaces, s.Name) {
			continue
		}
		w.line("")
		w.line("# %s (%s) only makes a request. solovip can do that without a script and a weight:", s.Name, place(s.Command.Pos))
		w.line("# the VIP then goes to a node that passes, also with nopreempt, and stays if all fail.")
		w.line("# To use that, uncomment this on all nodes:")
		for _, claim := range claims {
			name := freeName(s.Name, taken)
			taken = append(taken, name)
			w.line("# guard %s {", name)
			w.line("#     protects %s", quoted(claim))
			w.line("#     replaces %s", quoted(s.Name))
			for _, l := range lines {
				w.line("#     %s", l)
			}
			w.line("# }")
		}
	}
}

// suggestHealth writes the health of a service's guard, from the first such script among those that the guard replaces.
func (w *writer) suggestHealth(replaced []string) {
	for _, s := range w.cfg.Scripts {
		if !slices.Contains(replaced, s.Name) {
			continue
		}
		lines := w.healthLines(s)
		if len(lines) == 0 {
			continue
		}
		w.line("    # To make the request of %s where the service runs, and restart the service if it fails, uncomment this:", s.Name)
		for _, l := range lines {
			w.line("    # %s", l)
		}
		return
	}
}

// claimsTracking returns the claims whose instances track a script.
func (w *writer) claimsTracking(s config.Script) (claims []string) {
	for _, in := range w.cfg.Instances {
		tracked := slices.ContainsFunc(in.TrackScripts, func(t config.Track) bool { return t.Name == s.Name })
		if tracked && !slices.Contains(claims, w.claimOf(in.Name)) {
			claims = append(claims, w.claimOf(in.Name))
		}
	}
	return claims
}

// healthLines returns the lines of a guard that check what a script checks; none: a guard cannot.
func (w *writer) healthLines(s config.Script) []string {
	reversed := s.Reverse || slices.ContainsFunc(w.tracksOf(s), func(t config.Track) bool { return t.Reverse })
	args := w.unwrap(w.unwrap(s.Command.Args)) // sh -c may run a file
	if reversed || s.Leader || len(args) == 0 {
		return nil
	}
	r, understood := parseRequest(args)
	timeout := s.Timeout
	if r.timeout > 0 {
		timeout = min(timeout, r.timeout)
	}
	inLimits := min(s.Interval, timeout) >= shortestHealthTime && max(s.Interval, timeout) <= longestHealthTime && s.Fall <= mostHealthFall
	if !understood || !inLimits || r.healthLine() == "" {
		return nil
	}
	lines := []string{
		r.healthLine(),
		fmt.Sprint("health_interval ", s.Interval.Seconds()),
		fmt.Sprint("health_timeout ", timeout.Seconds()),
		"health_fall " + strconv.Itoa(max(1, s.Fall)),
	}
	if r.client == wget {
		lines = append(lines, "# A redirect passes here, while wget follows it.")
	}
	if s.Rise > 1 {
		lines = append(lines, fmt.Sprintf("# The script's rise %d does not apply.", s.Rise))
	}
	return lines
}

// unwrap returns the only command of a shell script, or nil if it does more. A command that runs no script is returned as it is.
func (w *writer) unwrap(args []string) []string {
	byShell := len(args) > 1 && isShell(args[0])
	if byShell && len(args) == 3 && args[1] == "-c" {
		return onlyCommand(args[2])
	}
	file := args
	if byShell {
		file = args[1:]
	}
	if len(file) != 1 || !filepath.IsAbs(file[0]) {
		return args
	}
	script, err := w.ReadFile(file[0])
	if err != nil {
		return nil
	}
	return onlyCommand(string(script))
}

// onlyCommand returns the words of the command in a script that has nothing else; otherwise nil.
func onlyCommand(script string) []string {
	script = commentLine().ReplaceAllString(script, "")
	script = strings.ReplaceAll(script, "\\\n", "")
	found := soleCommand().FindStringSubmatch(discarding().ReplaceAllString(script, ""))
	if found == nil {
		return nil
	}
	args, err := syntax.SplitCommand(found[1])
	if err != nil {
		return nil
	}
	return args
}
