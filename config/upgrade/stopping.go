package upgrade

import (
	"fmt"
	"slices"
	"strings"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
)

// The parts of the patterns below. They match text from which plain has taken the quotes.
const (
	// itsName is keepalived as a program, a unit or a file with its process ID, but not keepalived-exporter or /etc/keepalived/x.
	itsName = `(?:\S*/)?(?:keepalived(?:@\S*|\.service|(?:[_/.-](?:vrrp|checkers))?\.pid)?|vrrp\.pid)(?:\s|$|[;&|])`
	between = `\s+(?:[^\s;&|]+\s+)*?` // any words of the same command
)

//nolint:gochecknoglobals // patterns
var (
	stopping = syntax.Pattern(`\b(?:systemctl|supervisorctl|monit|initctl|sv|docker|podman)` + between + `(?:stop|kill|(?:disable|mask)\s+--now|--now\s+(?:disable|mask))` + between + itsName +
		`|\bsystemctl\s+(?:disable|mask)\s+` + itsName + `\s*--now` +
		`|(?:\b(?:rc-)?service\s+|\binvoke-rc\.d\s+|/etc/(?:rc\.d/)?init\.d/)(?:[\w@.-]+\s+)*?keepalived(?:\.service)?\s+(?:[\w@.-]+\s+)*?stop\b` +
		`|\bstart-stop-daemon` + between + `(?:--stop|-K)` + between + itsName +
		`|\b(?:kill|pkill|killall|killproc)` + between + itsName +
		`|\bkill\s+(?:-\S+\s+)*ps\s[^;&]*\bgrep` + between + itsName +
		`|\b(?:pidof|pgrep|grep|cat|ps)` + between + itsName + `[^;&]*\bxargs` + between + `(?:\S*/)?kill\b[^;&|]*`)
	// sparing matches signals that keepalived survives, and a list of processes from which it is left out.
	sparing = syntax.Pattern(`\s(?:-|-s\s*|--signal[=\s]\s*)(?:0|1|10|12|(?i:(?:SIG)?(?:HUP|USR1|USR2|CONT)))(?:\s|$)|\s-v\s+keepalived\b.*xargs`)
	// saying matches commands that only print their arguments.
	saying = syntax.Pattern(`^(?:\S*/)?(?:echo|printf|print|logger|log\w*(?:\.\w+)?|wall|:)[\s(]`)
	// naming matches a command that gives a variable a value.
	naming = syntax.Pattern(`^(?:(\w+)=|for\s+(\w+)\s+in\s)(.*)$`)
	// leading matches what may stand before a command.
	leading = syntax.Pattern(`^\s*(?:(?:if|then|elif|else|do|[{(!]|sudo|export|local|readonly|[\w*|"]+\))\s+)*`)
)

// statements splits a line at ; and && and || outside of quotes, and leaves out its comment.
func statements(text string) []string {
	var all []string
	var quote byte
	from := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && quote != '\'':
			i++
		case c == quote:
			quote = 0
		case quote != 0:
		case c == '"' || c == '\'':
			quote = c
		case c == '#' && (i == 0 || strings.IndexByte(" \t;", text[i-1]) >= 0):
			text = text[:i]
		case c == ';':
			all, from = append(all, text[from:i]), i+1
		case strings.HasPrefix(text[i:], "&&") || strings.HasPrefix(text[i:], "||"):
			all, from = append(all, text[from:i]), i+2
			i++
		}
	}
	return append(all, text[from:])
}

// plain returns a command without redirections, quotes and brackets. So a command in sh -c, or in a list of Python, looks like any other.
func plain(command string) string {
	command = strings.ReplaceAll(redirection().ReplaceAllString(command, ""), "$(", " ")
	return strings.Join(strings.FieldsFunc(command, func(r rune) bool { return strings.ContainsRune(" \t\r\"'`()[],^", r) }), " ")
}

// aliases has the variables of a script whose values name keepalived.
type aliases map[string]string

// stop returns the command in the next line of the script that stops keepalived; empty: there is none.
func (a aliases) stop(text string) string {
	for _, s := range statements(text) {
		if s = leading().ReplaceAllString(s, ""); saying().MatchString(s) && !strings.Contains(s, "xargs") {
			continue
		}
		mentions := onlyMentions(s)
		s = plain(variable().ReplaceAllStringFunc(s, func(v string) string {
			if value, known := a[strings.Trim(v, "${}")]; known {
				return value
			}
			return v
		}))
		for _, found := range stopping().FindAllString(s, -1) {
			if !mentions && !sparing().MatchString(found) {
				return strings.TrimRight(found, " ;&|")
			}
		}
		const longest = 200 // a value may contain itself, again and again
		if m := naming().FindStringSubmatch(s); m != nil {
			if delete(a, m[1]+m[2]); strings.Contains(m[3], "keepalived") && len(m[3]) <= longest {
				a[m[1]+m[2]] = m[3]
			}
		}
	}
	return ""
}

// stops returns the commands of a vrrp_script that stop keepalived. Many checks do that to give up an address.
func (w *writer) stops(s config.Script) []line {
	var all []line
	known := aliases{}
	for _, l := range withoutPrintedText(w.lines(s.Command)) {
		if command := known.stop(l.text); command != "" {
			all = append(all, line{l.at, command})
		}
	}
	return all
}

// tracksOf returns the entries by which instances track a script.
func (w *writer) tracksOf(s config.Script) []config.Track {
	var tracks []config.Track
	for _, in := range w.cfg.Instances {
		tracks = append(tracks, in.TrackScripts...)
	}
	return slices.DeleteFunc(tracks, func(t config.Track) bool { return t.Name != s.Name })
}

// stopRemedy says what replaces a command that stops keepalived. With a weight a failure may leave the node the higher priority.
// A script that ends in `test && stop` fails while all is well, which a weight has hidden.
func stopRemedy(s config.Script, tracks []config.Track) string {
	var weights []string
	for _, t := range tracks {
		if t.Weight == 0 {
			continue
		}
		if t.HasWeight {
			weights = append(weights, "at "+place(t.Pos))
		}
		if s.Weight != 0 { // it applies once the entry has none
			weights = append(weights, "in the block at "+place(s.Pos))
		}
	}
	change := "replace that command with exit 1"
	if len(weights) > 0 {
		slices.Sort(weights)
		change += ", and track the script without a weight (delete the weight " + strings.Join(slices.Compact(weights), " and ") + ")"
	}
	return change + ": the instance then goes to FAULT, and another node takes over. The script must exit with 0 while the service is " +
		"healthy"
}

// CheckScripts returns a warning for each tracked vrrp_script that gives the address up by stopping keepalived. Under
// solovip that does nothing. readFile is as in [Options].
func CheckScripts(cfg *config.Config, readFile func(path string) ([]byte, error)) []config.Finding {
	w := &writer{Options: Options{ReadFile: readFile}, cfg: cfg}
	var all []config.Finding
	for _, s := range cfg.Scripts {
		tracks := w.tracksOf(s)
		if len(tracks) == 0 {
			continue
		}
		remedy := stopRemedy(s, tracks)
		for _, l := range w.stops(s) {
			where := l.text
			if l.at != place(s.Command.Pos) {
				where = l.at + ": " + l.text
			}
			all = append(all, config.Finding{
				Pos: s.Command.Pos, Severity: config.Warning, Remedy: remedy,
				Text: fmt.Sprintf("vrrp_script %q releases the VIP by stopping keepalived (%s): that does not stop solovip, so an "+
					"unhealthy node would keep the VIP", s.Name, where),
			})
		}
	}
	return all
}
