package upgrade

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// This file follows the branches of a notify script for one call, without running it. A condition that does not follow from the
// arguments may go either way.

// certainty says whether a command runs, or succeeds. min is "and", and max is "or".
type certainty uint8

const (
	never certainty = iota
	maybe
	surely
)

func (c certainty) not() certainty { return surely - c }

//nolint:gochecknoglobals // patterns
var (
	caseHead     = syntax.Pattern(`^case\s+(.+?)\s+in\b`)
	caseLabel    = syntax.Pattern(`^\(?([^()]*)\)`)
	functionHead = syntax.Pattern(`^(?:function\s+([\w-]+)\s*(?:\(\))?|([\w-]+)\s*\(\))`)
	keyword      = syntax.Pattern(`^(?:if|then|elif|else|fi|esac|do|\{|\})(?:\s|$)`)
	comparison   = syntax.Pattern(`^(?:\[\[?\s+|test\s+)?(\S+)\s+(==?|!=)\s+(\S+)(?:\s+\]\]?)?$`)
	andOr        = syntax.Pattern(`&&|\|\||\s-[ao]\s`)
)

const (
	endOfArm  = ";;"
	mostCalls = 256 // of functions in one script; further calls are not followed
)

// branch is an open if, case or pair of braces.
type branch struct {
	runs, taken certainty // the present arm runs; one of the arms so far does
	subject     string    // of a case
	wantsLabel  bool
}

func (b *branch) enter(condition certainty) {
	b.runs = min(condition, b.taken.not())
	b.taken = max(b.taken, condition)
}

// trace is what one call of a script does.
type trace struct {
	shell     *shell
	functions map[string][]string
	values    map[string]string // of the variables that are certain
	calls     int
	exited    certainty
	found     func(move, certainty)
}

// frame is the script's body, or one call of a function.
type frame struct {
	*trace
	args []string
	open []branch // the first is the frame itself
}

// follow reports each move of a notify command, and whether it happens. more are the arguments that keepalived appends.
func (w *writer) follow(c reading.Command, more []string, found func(move, certainty)) {
	script := w.lines(c)
	t := &trace{shell: newShell(script), functions: map[string][]string{}, values: map[string]string{}, found: found}
	inline := len(c.Args) > 2 && isShell(c.Args[0]) && c.Args[1] == "-c"
	if inline {
		script[0].text = c.Args[2]
	}
	var args []string
	file := slices.IndexFunc(c.Args, func(arg string) bool { return strings.HasPrefix(script[len(script)-1].at, arg+":") })
	if file >= 0 {
		args = slices.Concat(c.Args[file+1:], more)
	}
	t.run(steps(script), args, surely)
}

// steps splits a script at its semicolons, and behind each keyword and each head of a case or function.
func steps(script []line) (all []string) {
	var whole strings.Builder
	for _, l := range script {
		whole.WriteString(strings.TrimSpace(comment().ReplaceAllString(l.text, "")) + "\n")
	}
	continued := strings.NewReplacer("\\\n", " ", "&&\n", "&& ", "||\n", "|| ")
	for joined := range strings.Lines(continued.Replace(whole.String())) {
		for i, arm := range strings.Split(joined, endOfArm) {
			if i > 0 {
				all = append(all, endOfArm)
			}
			for text := range strings.SplitSeq(arm, ";") {
				all = append(all, splitHeads(text)...)
			}
		}
	}
	return all
}

func splitHeads(text string) (all []string) {
	for text = strings.TrimSpace(text); text != ""; text = strings.TrimSpace(text) {
		head := headOf(text)
		all = append(all, strings.TrimSpace(head))
		text = text[len(head):]
	}
	return all
}

func headOf(text string) string {
	for _, head := range []string{
		keyword().FindString(text), caseHead().FindString(text), functionHead().FindString(text), caseLabel().FindString(text),
	} {
		if head != "" {
			return head
		}
	}
	if i := strings.Index(text+" ", " { "); i > 0 {
		return text[:i]
	}
	return text
}

func (t *trace) run(body, args []string, runs certainty) {
	f := &frame{trace: t, args: args, open: []branch{{runs: runs}}}
	last := surely
	for i := 0; i < len(body); i++ {
		m := functionHead().FindStringSubmatch(body[i])
		if m == nil {
			last = f.step(body[i], last)
			continue
		}
		function := braced(body[i+1:])
		t.functions[m[1]+m[2]] = function
		i += len(function)
	}
}

// braced returns the statements up to the brace that closes the first one.
func braced(body []string) []string {
	depth := 0
	for i, text := range body {
		switch text {
		case "{":
			depth++
		case "}":
			depth--
		}
		if depth == 0 {
			return body[:i+1]
		}
	}
	return body
}

// step follows one statement. last is the result of the one before it.
func (f *frame) step(text string, last certainty) certainty {
	inner := &f.open[len(f.open)-1]
	switch text {
	case "if":
		f.open = append(f.open, branch{runs: surely})
	case "{":
		f.open = append(f.open, branch{runs: last})
	case "then":
		inner.enter(last)
	case "elif", "else":
		inner.runs = inner.taken.not()
	case "fi", "esac", "}":
		f.open = f.open[:max(1, len(f.open)-1)]
	case endOfArm:
		inner.wantsLabel = true
	default:
		return f.caseOrList(text, inner)
	}
	return surely
}

func (f *frame) caseOrList(text string, inner *branch) certainty {
	if m := caseHead().FindStringSubmatch(text); m != nil {
		f.open = append(f.open, branch{subject: m[1], wantsLabel: true})
		return surely
	}
	if !inner.wantsLabel {
		return f.list(text)
	}
	matches := never
	for pattern := range strings.SplitSeq(strings.Trim(text, "()"), "|") {
		matches = max(matches, f.matches(inner.subject, strings.TrimSpace(pattern)))
	}
	inner.enter(matches)
	inner.wantsLabel = false
	return surely
}

// list follows commands that && and || join, and returns their result. If it ends in an operator, it returns whether the rest runs.
func (f *frame) list(text string) certainty {
	if !strings.Contains(text, "[ ") { // -a and -o are operators only in a test
		text = strings.NewReplacer(" -a ", " ", " -o ", " ").Replace(text)
	}
	operators := append([]string{"&&"}, andOr().FindAllString(text, -1)...)
	result := surely
	for i, command := range andOr().Split(text, -1) {
		command = strings.TrimSpace(command)
		or := strings.ContainsAny(operators[i], "|o")
		switch {
		case command == "" && or:
			return result.not()
		case command == "":
		case or:
			result = max(result, f.command(command, result.not()))
		default:
			result = min(result, f.command(command, result))
		}
	}
	return result
}

// command follows a simple command, and returns whether it succeeds.
func (f *frame) command(text string, runs certainty) certainty {
	runs = min(runs, f.exited.not())
	for _, b := range f.open {
		runs = min(runs, b.runs)
	}
	if m := comparison().FindStringSubmatch(text); m != nil {
		if m[2] == "!=" {
			return f.matches(m[1], m[3]).not()
		}
		return f.matches(m[1], m[3])
	}
	found, _ := f.shell.read(text)
	for _, m := range found {
		f.found(m, runs)
	}
	if runs != never {
		f.apply(commands(text)[0], runs)
	}
	return maybe
}

// apply notes what a command changes in the course of the script.
func (f *frame) apply(command string, runs certainty) {
	program, args, _ := strings.Cut(command, " ")
	assigned := assignment().FindStringSubmatch(command)
	switch {
	case assigned != nil && runs == surely:
		f.values[assigned[1]] = f.value(assigned[2])
	case assigned != nil:
		delete(f.values, assigned[1])
	case program == "exit":
		f.exited = max(f.exited, runs)
	case program == "return":
		f.open[0].runs = min(f.open[0].runs, runs.not())
	case program == "shift":
		f.args = nil
	case f.functions[program] != nil && f.calls < mostCalls:
		f.calls++
		f.run(f.functions[program], strings.Fields(f.value(args)), runs)
	}
}

// value returns a word without its quotes, and with the values of its variables. What is unknown keeps a dollar sign.
func (f *frame) value(word string) string {
	const longest = 4096 // a longer value counts as unknown
	word = strings.NewReplacer(`"`, "", "'", "", "`", "$?", "$@", strings.Join(f.args, " ")).Replace(word)
	word = variable().ReplaceAllStringFunc(word, func(written string) string {
		name := strings.Trim(written, "${}")
		n, _ := strconv.Atoi(name) // 0: no argument
		if n > 0 && n <= len(f.args) {
			return f.args[n-1]
		}
		if value, known := f.values[name]; known {
			return value
		}
		return written
	})
	if len(word) > longest {
		return "$?"
	}
	return word
}

func (f *frame) matches(word, pattern string) certainty {
	word = f.value(word)
	pattern = f.value(pattern)
	matched, err := path.Match(pattern, word)
	switch {
	case err != nil, strings.Contains(word+pattern, "$"):
		return maybe
	case matched:
		return surely
	}
	return never
}
