package reading

import (
	"cmp"
	"errors"
	"io/fs"
	"os/exec"
	"regexp"
	"strings"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/host/script"
)

// Command is a command line, split as keepalived does it. It runs without a shell unless the text needs one
// (see the keyword reference).
type Command struct {
	Args []string   // Args[0] is the program; empty: no command
	Text string     // as written in the file; not for messages
	User string     // "user[:group]" after a notify command; empty: script_user of global_defs
	Pos  syntax.Pos `json:"-"`
}

// String returns the command for display, without its arguments: any of them may be a password.
func (c Command) String() string { return syntax.Brief(c.Text) }

// QuoteAll returns the remedy for a command whose arguments are outside of its quotes.
func (c Command) QuoteAll(keyword string) string {
	return "put the whole command in double quotes: " + keyword + " " + quote(syntax.Brief(c.Text+" ..."))
}

// NotifyCommand reads the command of a notify keyword, which may be followed by a user and a group. It
// returns an empty command if keepalived would ignore it.
func (r *Reader) NotifyCommand(n *syntax.Node) Command {
	c, more, ok := r.Command(syntax.Warning, n)
	if !ok {
		return Command{}
	}
	if len(more) > 0 {
		w, group := more[0], ""
		if len(more) > 1 {
			group = strings.TrimPrefix(more[1].Text, ":")
		}
		if _, err := r.host.User(w.Text, group); err != nil {
			r.Advise(w, "if this word is meant as an argument, "+c.QuoteAll(n.Keyword()),
				"the script is ignored, as in keepalived: the words after it are read as a user and group, "+
					"and there is no such user or group")
			return Command{}
		}
		c.User = w.Text
		if group != "" {
			c.User += ":" + group
		}
	}
	r.Runnable(n, c, c.User, "keepalived ignores it")
	if !r.MayRun(n, c, c.User, "it is ignored") {
		return Command{}
	}
	return c
}

// trackedScript is the keyword of the only command whose absence keepalived's test objects to.
const trackedScript = "script"

// Command reads the first value of a keyword as a command and returns the other values in more. none is the
// severity of the finding if there is no command.
func (r *Reader) Command(none syntax.Severity, n *syntax.Node) (c Command, more []syntax.Word, ok bool) {
	words, err := n.Script()
	sev := none
	if err != nil && !strings.HasPrefix(n.Keyword(), "notify") {
		sev = syntax.Error
	}
	if err == nil && len(words) > 0 {
		c.Args, err = syntax.SplitCommand(words[0].Text)
	}
	switch {
	case err != nil:
		effect := "the command is ignored, as in keepalived"
		if sev == syntax.Error {
			effect = "the command cannot be run, and keepalived may crash"
		}
		r.Mistake(sev, n.Args()[0], "put the command in double quotes, and arguments with spaces in single quotes",
			"the command of %s has a %v: %s", n.Keyword(), err, effect)
		return Command{}, nil, false
	case len(words) == 0 || len(c.Args) == 0 || c.Args[0] == "":
		r.add(n.Keyword() == trackedScript, none, n.Args()[0], "add a command, or remove the line",
			"%s has no command: it is ignored", n.Keyword())
		return Command{}, nil, false
	}
	c.Text, c.Pos = words[0].Text, words[0].Pos
	if why, shell := script.NeedsShell(c.Text); why != "" {
		r.adviseShell(n.Keyword(), words[0], why, shell)
		c.Args = []string{shell, "-c", c.Text}
	}
	return c, words[1:], true
}

// adviseShell warns that a command needs a shell because of the word why. It mentions keepalived only if keepalived has the keyword.
func (r *Reader) adviseShell(keyword string, command syntax.Word, why, shell string) {
	remedy := "put the command in a script file, or use the form " + shellRemedy(shell, command.Text)
	switch keyword {
	case "start", "stop", "status", "health", "promote", "demote", "role", "rejoin", "test", "alert":
		r.Advise(command, "to avoid this warning, "+remedy,
			"%s needs a shell, so solovip runs this command with %s -c", shellSign(why), shell)
	default:
		r.Advise(command, "to make it work in keepalived as well, "+remedy,
			"%s needs a shell: solovip runs this command with %s -c, but keepalived runs no shell, "+
				"so the command would not work in keepalived", shellSign(why), shell)
	}
}

// shellRemedy returns the form of a command with which keepalived would run the shell.
func shellRemedy(shell, text string) string {
	if strings.ContainsAny(text, `'"\`) {
		return quote(shell + " /path/to/file")
	}
	return quote(shell + " -c 'COMMAND'")
}

// operator matches the characters that have a meaning for a shell.
var operator = regexp.MustCompile("[$<(]\\(|/dev/(?:tcp|udp)/|[|&;<>`]+")

// shellSign returns a quoted word that needs a shell, without the argument that may be attached to it.
func shellSign(word string) string {
	if sign := operator.FindString(word); sign != "" {
		return quote(sign)
	}
	return word
}

// Runnable warns if a program does not exist, or cannot be run by the given user or, if that is empty, by the default one.
func (r *Reader) Runnable(n *syntax.Node, c Command, user, effect string) bool {
	err := r.host.Program(c.Args[0], cmp.Or(user, r.rules.user))
	if err == nil {
		return true
	}
	remedy := "use the full path of the program, which must exist and be executable on this host"
	if flaw, ok := errors.AsType[*script.NotRunnableError](err); ok {
		remedy = flaw.Remedy
	} else if errors.Is(err, fs.ErrPermission) {
		remedy = "run chmod +x on the script, and check that the user who runs the script can access its parent directories"
	}
	missing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, exec.ErrNotFound)
	r.add(missing && n.Keyword() == trackedScript, syntax.Warning, n.Args()[0], remedy, "%s: %v: %s", syntax.Brief(c.Args[0]), err, effect) // the same for each keyword with this program
	return false
}
