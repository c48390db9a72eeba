package upgrade

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/syntax"
)

// manager is a program other than systemd that starts and stops services.
type manager struct {
	verb   func() *regexp.Regexp // matches a command: its groups are the program with its options, what it does, and to which services
	stops  []string              // the words for stopping; all others start
	guard  []string              // the lines of a guard; PROGRAM and NAME are replaced
	atBoot string                // what keeps the service from starting with the host
}

// running is a status command: exit status 0 if the given command prints something, 1 if not, and 4, which means unknown,
// if it fails.
func running(command string) string {
	return `status "/bin/sh -c 'ids=$(` + command + `) || exit 4; case $ids in ?*) exit 0;; esac; exit 1'"`
}

// managers are in the order in which they are tried.
var managers = []manager{ //nolint:gochecknoglobals // a table
	{
		verb:  syntax.Pattern(`((?:/[\w/]+/)?\bdocker(?:-compose|\s+compose)(?:\s+-\S+(?:\s+[^-\s]\S*)?)*)\s+(up|start|restart|stop|down)\b((?:\s+[\w.=-]+)*)`),
		stops: []string{"stop", "down"},
		guard: []string{
			`start "PROGRAM up -d NAME"`, `stop "PROGRAM stop -t 5 NAME"`, running("PROGRAM ps -q --status running NAME"), "stop_timeout 7",
		},
		atBoot: `set restart: "no" in its compose file`,
	},
	{
		verb:  syntax.Pattern(`((?:/[\w/]+/)?\b(?:docker|podman))(?:\s+container)?\s+(start|restart|stop|kill)\b((?:\s+[\w.=-]+)+)`),
		stops: []string{"stop", "kill"},
		guard: []string{
			`start "PROGRAM start NAME"`, `stop "PROGRAM stop -t 5 NAME"`, running("PROGRAM ps -q -f name=^NAME$"), "stop_timeout 7",
		},
		atBoot: "PROGRAM update --restart=no NAME",
	},
	{
		verb:  syntax.Pattern(`((?:/[\w/]+/)?\bsupervisorctl(?:\s+-\w\s+\S+)*)\s+(start|restart|stop)\b((?:\s+[\w.:-]+)+)`),
		stops: []string{"stop"},
		guard: []string{
			`start "PROGRAM start NAME"`, `stop "PROGRAM stop NAME"`, `status "PROGRAM status NAME"`,
			"stop_timeout 12    # must be longer than the program's stopwaitsecs",
		},
		atBoot: "set autostart=false in its section of supervisord.conf",
	},
}

// managed returns the commands in a line that start or stop services with one of the managers.
func managed(text string) []move {
	var all []move
	for i, m := range managers {
		for _, found := range m.verb().FindAllStringSubmatch(text, -1) {
			program, names := strings.Join(strings.Fields(found[1]), " "), strings.Fields(found[3])
			names = slices.DeleteFunc(names, func(n string) bool { return n[0] == '-' || strings.Trim(n, "0123456789") == "" })
			if len(names) == 0 && i == 0 {
				names = []string{""} // all services of the file
			}
			all = append(all, move{command: strings.TrimSpace(found[0]), stops: slices.Contains(m.stops, found[2]), names: names, by: &managers[i], program: program})
		}
		text = m.verb().ReplaceAllString(text, "")
	}
	return all
}

// fill puts the program and the service into a text of its manager.
func (s service) fill(text string) string {
	return strings.NewReplacer(" NAME", strings.TrimRight(" "+s.name, " "), "NAME", s.name, "PROGRAM", s.program).Replace(text)
}

// lines returns how a guard starts, checks and stops the service.
func (s service) lines() []string {
	if s.manager == nil {
		return []string{"systemd " + unitName(s.name)}
	}
	var all []string
	for _, l := range s.manager.guard {
		all = append(all, s.fill(l))
	}
	return all
}

// disable returns what keeps the service from starting with the host.
func (s service) disable() string {
	if s.manager == nil && strings.HasPrefix(s.name, "postgresql@") { // Debian starts its servers by this unit, whatever is disabled
		return "systemctl disable postgresql " + s.name
	}
	if s.manager == nil {
		return "systemctl disable " + s.name
	}
	return s.fill(s.manager.atBoot)
}

// title returns what the service is called. A compose file without names of services is called like its directory.
func (s service) title() string {
	name := s.name
	if name == "" {
		name = "compose"
		if words := strings.Fields(s.program); len(words) > 1 && strings.Contains(words[len(words)-1], "/") {
			name = filepath.Base(filepath.Dir(words[len(words)-1]))
		}
	}
	return name
}
