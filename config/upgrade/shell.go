package upgrade

import (
	"slices"
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// The parts of the shell's language that notify scripts commonly use. Whatever else they use is not evaluated.
//
//nolint:gochecknoglobals // patterns
var (
	separator  = syntax.Pattern(`[;|&]+`)
	comment    = syntax.Pattern(`\s#[^"']*$`)
	quotedWord = syntax.Pattern(`"([^"\s]*)"|'([^'\s]*)'`)
	preamble   = syntax.Pattern(`^\s*(?:[^()]*\)\s*|[\w-]+\s*\(\)\s*)?(?:(?:if|then|elif|else|do|[{!]|sudo|exec|export|local|readonly)\s+)*`)
	assignment = syntax.Pattern(`^(\w+)\+?=(.*)$`)
	loop       = syntax.Pattern(`^for\s+(\w+)\s+in\s+(.*)$`)
	variable   = syntax.Pattern(`\$(\w+)|\$\{(\w+)\}`)
	literal    = syntax.Pattern(`^(?:[\w@.:/-]+|"[\w@.:/ -]+"|'[\w@.:/ -]+')$`)
)

// mayStop matches commands that may stop a service. harmless matches those of them that do not.
//
//nolint:gochecknoglobals // patterns
var (
	mayStop = syntax.Pattern(`\s-*(?:(?:graceful-)?stop|quit|shutdown|down|now)(?:\s|$)|\b(?:kill|pkill|killall)\s|` +
		`(?:\b(?:systemctl|supervisorctl|docker|podman)(?:\s+-\S+)*|\bservice\s+\S+|init\.d/\S+)\s+\$`)
	harmless = syntax.Pattern(`^(?:\S*/)?(?:echo|printf|logger|mail|date|case|test|\[+|ip|ifconfig)\s|kill\S*\s+-(?:0|(?:SIG)?HUP)\b|\bkeepalived(?:\.service)?$`)
)

// mostVariants limits how many commands one command in nested loops stands for.
const mostVariants = 64

// shell knows the values of a script's variables, as far as they are certain.
type shell struct {
	assigned map[string]int      // how often each is assigned in the whole script
	values   map[string][]string // one value, or those of a loop
}

// commands splits a line into simple commands, without redirections and without what stands before their programs.
func commands(text string) []string {
	all := separator().Split(redirection().ReplaceAllString(comment().ReplaceAllString(text, ""), ""), -1)
	for i, c := range all {
		all[i] = strings.TrimSpace(preamble().ReplaceAllString(c, ""))
	}
	return all
}

// unquoted removes the quotes around single words.
func unquoted(text string) string { return quotedWord().ReplaceAllString(text, "$1$2") }

// newShell returns the shell for a script.
func newShell(script []line) *shell {
	s := &shell{assigned: make(map[string]int), values: make(map[string][]string)}
	for _, l := range script {
		for _, c := range commands(l.text) {
			if m := assignment().FindStringSubmatch(c); m != nil {
				s.assigned[m[1]]++
			}
		}
	}
	return s
}

// learn notes the value that a command gives to a variable. If a variable is assigned several times, its value depends on
// which branches run, so it stays unknown.
func (s *shell) learn(command string) {
	if m := loop().FindStringSubmatch(command); m != nil {
		s.values[m[1]] = strings.Fields(strings.Join(s.expand(m[2]), " "))
		if slices.ContainsFunc(s.values[m[1]], func(v string) bool { return !literal().MatchString(v) }) {
			delete(s.values, m[1])
		}
	} else if m := assignment().FindStringSubmatch(command); m != nil {
		delete(s.values, m[1])
		if s.assigned[m[1]] == 1 && literal().MatchString(m[2]) {
			s.values[m[1]] = []string{strings.Trim(m[2], `"'`)}
		}
	}
}

// expand returns a command with the values of its known variables: once for each value of a loop.
func (s *shell) expand(command string) []string {
	all := []string{""}
	command, done := unquoted(command), 0
	for _, at := range variable().FindAllStringIndex(command, -1) {
		values := s.values[strings.Trim(command[at[0]:at[1]], "${}")]
		if len(values) == 0 || len(all)*len(values) > mostVariants {
			continue
		}
		var longer []string
		for _, begun := range all {
			for _, v := range values {
				longer = append(longer, begun+command[done:at[0]]+v)
			}
		}
		all, done = longer, at[1]
	}
	for i := range all {
		all[i] += command[done:]
	}
	return all
}

// read returns the moves in the next line of the script. unclear are the programs of the commands that may stop a service,
// but are not understood.
func (s *shell) read(text string) (found []move, unclear []string) {
	for _, written := range commands(text) {
		s.learn(written)
		for _, c := range s.expand(written) {
			certain := slices.DeleteFunc(moves(c), func(m move) bool {
				_, after, _ := strings.Cut(c, m.command)
				return strings.ContainsAny(m.command+after, "$`") // a name may be missing, or a part of one
			})
			if len(certain) == 0 && mayStop().MatchString(c) && !harmless().MatchString(c) {
				unclear = append(unclear, reading.Command{Text: written}.String())
			}
			for _, m := range certain {
				if !strings.Contains(written, m.command) {
					m.command = written // so that the operator finds it
				}
				found = append(found, m)
			}
		}
	}
	return found, unclear
}
