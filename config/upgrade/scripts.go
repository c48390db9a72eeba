package upgrade

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// verb matches commands that start or stop services. moves evaluates its groups.
//
//nolint:gochecknoglobals // patterns
var verb = syntax.Pattern(
	`(?:/[\w/]+/)?systemctl(?:\s+-\S+)*\s+(\S+)((?:\s+[\w@.:=\\-]+)+)` + `|(?:/[\w/]+/)?\bservice\s+([\w@.-]+)\s+(\S+)` + `|/etc/(?:rc\.d/)?init\.d/([\w@.-]+)\s+(\S+)`)

// network matches checks that query a service over the network, and host the hosts that they ask.
//
//nolint:gochecknoglobals // patterns
var (
	network = syntax.Pattern(`\b(curl|wget|nc|ncat|telnet|ss|netstat|lsof)\b|/dev/tcp/`)
	host    = syntax.Pattern(`(?:://(?:[^/\s'"]*@)?|/dev/tcp/)(\[[^\]\s]+\]|[^/:\s'"]+)|\b(?:nc|ncat|telnet)(?:\s+-\S+|\s+\d+)*\s+(\S+)\s+\d|\b(\d+\.\d+\.\d+\.\d+)\b`)
)

// kin are programs of one service: a check by one of them is a check of each.
var kin = [][]string{ //nolint:gochecknoglobals // a table
	{"mysql", "mysqld", "mysqladmin", "mariadb", "mariadbd", "mariadb-admin"},
	{"postgresql", "postgres", "pg_isready", "pg_ctl", "psql"},
	{"apache2", "httpd", "apachectl", "apache2ctl"},
	{"redis", "redis-server", "redis-cli"},
	{"named", "bind9", "rndc"},
}

// version matches what may stand behind the name of a service in that of its unit, as in postgresql@15-main.
var version = syntax.Pattern(`(?:@.*|-?\d[\d.]*)$`)

// line is a command in the configuration, or a line of a script that it runs.
type line struct {
	at   string // where it is written
	text string
}

// redirection matches where a command's output goes.
//
//nolint:gochecknoglobals // patterns
var redirection = syntax.Pattern(`\s*[\d&]*>+\s*&?[^\s;&|)]*`)

// lines returns a command and, if it runs a script, the lines of the script without comments.
func (w *writer) lines(c reading.Command) []line {
	all := []line{{place(c.Pos), c.Text}}
	words := c.Args
	if len(words) > 2 && isShell(words[0]) && words[1] == "-c" {
		words = slices.Concat(words[:1], strings.FieldsFunc(words[2], func(r rune) bool { return strings.ContainsRune(" \t;&|()\"'", r) }))
	}
	for i, arg := range words {
		if !strings.HasPrefix(arg, "/") || slices.Contains(words[:i], arg) {
			continue
		}
		script, err := w.ReadFile(arg)
		if i == 0 && err != nil && !slices.Contains(w.unread, arg) {
			w.unread = append(w.unread, arg)
		}
		run := i == 0 || isShell(words[i-1]) || strings.HasSuffix(arg, ".sh") || strings.HasSuffix(arg, ".py") // so it may lack its first line
		if err != nil || slices.Contains(script, 0) || !run && !strings.HasPrefix(string(script), "#!") {
			continue
		}
		for i, text := range strings.Split(string(script), "\n") {
			if !strings.HasPrefix(strings.TrimSpace(text), "#") {
				all = append(all, line{fmt.Sprintf("%s:%d", arg, i+1), text})
			}
		}
	}
	return all
}

// isShell reports whether a program is a shell.
func isShell(program string) bool {
	return slices.Contains([]string{"sh", "bash", "dash", "ksh", "zsh"}, filepath.Base(program))
}

// text returns a command and, if it runs a script, the text of the script.
func (w *writer) text(c reading.Command) string {
	var text strings.Builder
	for _, l := range w.lines(c) {
		text.WriteString(l.text + "\n")
	}
	return text.String()
}

// move is a command that starts or stops services.
type move struct {
	command string
	stops   bool // otherwise it starts them
	names   []string
	by      *manager // nil: systemd
	program string   // that of the manager, with options
}

// moves returns the commands in a line that start or stop services.
func moves(text string) []move {
	text = unquoted(redirection().ReplaceAllString(text, ""))
	all := managed(text)
	for _, m := range verb().FindAllStringSubmatch(text, -1) {
		what, names := m[1], strings.Fields(m[2])
		if what == "" {
			what, names = cmp.Or(m[4], m[6]), []string{cmp.Or(m[3], m[5])}
		}
		names = slices.DeleteFunc(names, func(name string) bool { return name[0] == '-' }) // options
		for i := range names {
			names[i] = strings.ReplaceAll(strings.TrimSuffix(names[i], ".service"), `\\`, `\`)
		}
		switch strings.Trim(what, `"';`) {
		case "start", "restart", "reload-or-restart":
			all = append(all, move{command: m[0], names: names})
		case "stop":
			all = append(all, move{command: m[0], names: names, stops: true})
		}
	}
	return all
}

// checks reports whether a text checks a service, by its name or over the network. here reports whether a host is this one.
func checks(text, service string, here func(host string) bool) bool {
	names := []string{service}
	for _, family := range kin {
		if slices.Contains(family, version().ReplaceAllString(service, "")) {
			names = append(names, family...)
		}
	}
	if template, instance, is := strings.Cut(service, "@"); is && template == "wg-quick" {
		names = append(names, instance) // it has no process, but an interface of that name
	} else if is {
		names = append(names, template)
	}
	for _, name := range names {
		end := `($|[^\w-])`
		if name != service && strings.Contains(service, "@") {
			end = `($|[^\w@-])` // that would be another instance
		}
		if regexp.MustCompile(`(^|[^\w-])` + regexp.QuoteMeta(name) + end).MatchString(text) {
			return true
		}
	}
	return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
		asked := host().FindAllStringSubmatch(line, -1)
		return network().MatchString(line) && (len(asked) == 0 || slices.ContainsFunc(asked, func(m []string) bool {
			name := strings.Trim(cmp.Or(m[1], m[2], m[3]), "[]")
			return strings.Contains(name, "$") || here(name) // a variable may be this host
		}))
	})
}

// place returns a position for a comment.
func place(pos config.Pos) string {
	pos.File = filepath.Base(pos.File)
	return pos.String()
}
