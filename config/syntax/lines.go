package syntax

import (
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
)

// item is text that has not been turned into statements yet.
type item struct {
	t       text
	depth   int     // number of definitions that the text came through
	lineEnd bool    // it extends to the end of a physical line, so that a definition may continue in the next one
	goesOn  bool    // the physical line ends in a backslash
	kept    bool    // its @id was already checked
	repeat  *repeat // for ~SEQ and ~LST: t is processed once for each value
}

// definition is a $NAME=value. It may have several lines.
type definition struct {
	name  string
	lines []text
}

// lexer turns files into lines that contain only statements and braces.
type lexer struct {
	opt    Options
	report *Report
	defs   map[string]*definition
	files  map[string][]string // lines of the files that were read, by path
	stack  []*source           // the last one is being read
	listed int                 // number of lines in files
	size   int                 // number of bytes in files
	odd    []*oddity
	last   Pos  // the end of the file that was read last
	inside bool // the next line is inside a block

	work    work
	refusal *Finding                 // the limit that has ended the reading; nil: none
	dirs    map[string][]fs.DirEntry // the directories that were read, by path

	absent string // see Tree.Missing

	circles int // number of definitions that use themselves, and of files that include themselves

	spans slab[span]
}

func newLexer(opt Options, files map[string][]string) lexer {
	return lexer{opt: opt, report: &Report{}, defs: make(map[string]*definition), files: files, dirs: make(map[string][]fs.DirEntry)}
}

// next returns the next line that is neither empty nor a directive of the lexer.
func (l *lexer) next() (it item, ok bool) {
	for len(l.stack) > 0 {
		src := l.stack[len(l.stack)-1]
		excess := l.excess()
		if excess != "" {
			l.refuseExcess(src, excess)
			break
		}
		switch {
		case len(src.queue) > 0:
			it = src.queue[len(src.queue)-1]
			src.queue = src.queue[:len(src.queue)-1]
			l.work.lines++
			l.work.addText(it.t)
		case src.next < len(src.lines):
			it = item{lineEnd: true}
			it.t, it.goesOn = l.physical(src)
		default:
			l.last = src.eof()
			l.stack = l.stack[:len(l.stack)-1]
			continue
		}
		if it, ok = l.digest(src, it); ok {
			return it, true
		}
	}
	return item{}, false
}

// push queues text to be read before the rest of src.
func (s *source) push(it item) { s.queue = append(s.queue, it) }

// digest processes the directives in a line. It returns false if nothing is left, or if the
// rest was queued to be processed again.
func (l *lexer) digest(src *source, it item) (item, bool) {
	if it.repeat != nil {
		l.step(src, it)
		return it, false
	}
	it.t = it.t.trim()
	if it.t.s == "" {
		return it, false
	}
	if isPlain(it.t.s) && !strings.HasPrefix(it.t.s, "include") {
		return it, true
	}
	if it.t.s[0] == '@' && !it.kept {
		rest, keep := l.condition(it.t)
		if !keep {
			if _, _, def := cutDefinition(rest.s); def && it.goesOn {
				l.body(src) // skip the lines of a definition that is not for this machine
			}
			return it, false
		}
		it.t, it.kept = rest, true
		if it.t.s == "" {
			return it, false
		}
	}
	if name, off, ok := cutDefinition(it.t.s); ok {
		l.define(src, it, name, it.t.slice(off, len(it.t.s)))
		return it, false
	}
	if strings.HasPrefix(it.t.s, "~SEQ") || strings.HasPrefix(it.t.s, "~LST") {
		l.repeatLine(src, it)
		return it, false
	}
	before := it.t.s
	t, more, ok := l.substitute(src, it.t, it.kept)
	if !ok {
		return it, false
	}
	for _, line := range slices.Backward(more) {
		l.pushDeeper(src, it.depth, line)
	}
	it.t = t.trim()
	if it.t.s != before && directive(it.t.s, it.kept) {
		it.lineEnd = false
		if it.depth++; l.tooDeep(it) {
			return it, false
		}
		src.push(it)
		return it, false
	}
	if it.t.s == "" || l.include(src, it.t) {
		return it, false
	}
	it.t = l.uncommented(it.t)
	return it, it.t.s != ""
}

// directive reports whether a line starts with a directive after definitions were inserted into it.
func directive(s string, kept bool) bool {
	if _, _, def := cutDefinition(s); def {
		return true
	}
	return strings.HasPrefix(s, "~SEQ") || strings.HasPrefix(s, "~LST") || strings.HasPrefix(s, "@") && !kept
}

// pushDeeper queues a line that came from a definition.
func (l *lexer) pushDeeper(src *source, depth int, t text) {
	it := item{t: t, depth: depth + 1}
	if !l.tooDeep(it) {
		src.push(it)
	}
}

// tooDeep reports whether definitions are nested too deeply, and adds a finding.
func (l *lexer) tooDeep(it item) bool {
	if it.depth <= maxNesting {
		return false
	}
	l.endless(it.t)
	return true
}

// endless adds the finding that a definition uses itself. Each such line is expensive to detect, so nothing
// more is read after a number of them.
func (l *lexer) endless(t text) {
	pos, via := t.at(0)
	l.report.Add(Finding{
		Pos: pos, Via: via,
		Text:   "a $NAME definition in this line refers to itself, or to too many other definitions: the line is skipped",
		Remedy: "remove the circular reference",
	})
	l.circles++
	if l.circles >= maxCircles {
		l.giveUp()
	}
}

// condition evaluates the @id or @^id before a line. It returns the rest of the line, and
// whether the line is for this machine.
func (l *lexer) condition(t text) (rest text, keep bool) {
	end := strings.IndexAny(t.s, blanks)
	if end < 0 {
		end = len(t.s)
	}
	id, not := strings.CutPrefix(t.s[1:end], "^")
	return t.slice(end, len(t.s)).trim(), (id == l.opt.ID) != not
}

// cutDefinition looks for $NAME= at the start of s. It returns the name and the offset of the value. There
// must be no blank before the equals sign.
func cutDefinition(s string) (name string, off int, ok bool) {
	if len(s) < 3 || s[0] != '$' {
		return "", 0, false
	}
	n := nameLen(s[1:])
	if n == 0 || 1+n >= len(s) || s[1+n] != '=' {
		return "", 0, false
	}
	return s[1 : 1+n], 2 + n, true
}

// nameLen returns the length of the name of a definition at the start of s. A name consists of letters,
// digits and _, and does not start with a digit.
func nameLen(s string) int {
	for i := range len(s) {
		c := s[i]
		letter := c == '_' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		if !letter && (i == 0 || c < '0' || c > '9') {
			return i
		}
	}
	return len(s)
}

// define stores a definition. If it has further lines, define reads them.
func (l *lexer) define(src *source, it item, name string, value text) {
	def := &definition{name: name}
	l.defs[name] = def
	value = l.uncommented(value.trim())
	if !it.lineEnd || !it.goesOn {
		def.lines = []text{value}
		return
	}
	if first := dropBackslash(value); first.s != "" {
		pos, via := first.at(0)
		l.report.Add(Finding{
			Pos: pos, Via: via, Width: len([]rune(first.s)),
			Text:   "there is text after the = of a multi-line definition, so keepalived drops the remaining lines of the definition",
			Remedy: fmt.Sprintf(`move the text to the next line, and leave only a backslash after the equals sign: $%s= \`, name),
		})
		def.lines = []text{first}
	}
	def.lines = append(def.lines, l.body(src)...)
	if len(def.lines) == 0 {
		def.lines = []text{{}}
	}
}

// body reads the further lines of a definition: all lines that end in a backslash, and the one after them.
func (l *lexer) body(src *source) []text {
	var lines []text
	for src.next < len(src.lines) && l.excess() == "" {
		t, goesOn := l.physical(src)
		if t = l.uncommented(dropBackslash(t)); t.s != "" {
			lines = append(lines, t)
		}
		if !goesOn {
			break
		}
	}
	return lines
}

// dropBackslash returns t without the backslash at its end, which continues the line.
func dropBackslash(t text) text {
	if strings.HasSuffix(t.s, `\`) {
		return t.slice(0, len(t.s)-1).trim()
	}
	return t
}

// substitute replaces definitions in a line: ${NAME} anywhere, $NAME only before a blank, a comma, a closing
// parenthesis or the end. Values may contain further definitions. A definition with several lines ends the
// line; more contains its other lines. Undefined names are left unchanged. So is the rest of a line that has become a directive:
// ~SEQ has to repeat all lines of a definition behind it. kept is as in item.
func (l *lexer) substitute(src *source, t text, kept bool) (out text, more []text, ok bool) {
	done := 0
	for i := 0; i < len(t.s); i++ {
		if t.s[i] != '$' {
			continue
		}
		value, end, found := l.lookup(src, t, i)
		if !found {
			continue
		}
		if done++; done > maxReplacements || len(t.s) > maxLineBytes {
			l.endless(t)
			return text{}, nil, false
		}
		if l.excess() != "" {
			return text{}, nil, false // next reports it
		}
		at, via := t.at(i)
		if !via.IsZero() {
			at = via
		}
		head, tail := t.slice(0, i), t.slice(end, len(t.s))
		if len(value) > 1 {
			if strings.Trim(tail.s, blanks) != "" {
				pos, via := tail.trim().at(0)
				l.report.Add(Finding{
					Pos: pos, Via: via, Severity: Warning,
					Text:   fmt.Sprintf("keepalived would drop the text after the multi-line definition %s", t.s[i:end]),
					Remedy: "put the definition on a line of its own",
				})
			}
			var lines []text
			for _, v := range value[1:] {
				lines = append(lines, v.usedAt(at))
				l.work.bytes += spanBytes * len(v.spans)
			}
			lines[len(lines)-1] = lines[len(lines)-1].join(tail)
			more, tail = append(lines, more...), text{} // an inner definition ends before the outer one goes on
		}
		t = head.join(value[0].usedAt(at)).join(tail)
		l.work.addText(t)
		if i == 0 && directive(t.s, kept) {
			break
		}
		i-- // the value may begin with another definition
	}
	return t, more, true
}

// lookup returns the value of the definition whose $ is at offset i of t, and the offset after its name.
func (l *lexer) lookup(src *source, t text, i int) (value []text, end int, ok bool) {
	s := t.s[i+1:]
	if strings.HasPrefix(s, "{") {
		n := nameLen(s[1:])
		closing := strings.IndexByte(s, '}')
		if n == 0 || closing < 0 {
			return nil, 0, false
		}
		name, args := s[1:1+n], s[1+n:closing]
		if closing != 1+n && name != "_RANDOM" && name != "_ENV" {
			return nil, 0, false
		}
		value, ok = l.value(src, t, i, name, args)
		return value, i + 1 + closing + 1, ok
	}
	n := nameLen(s)
	if n == 0 {
		return nil, 0, false
	}
	if n < len(s) && !isBlank(s[n]) && s[n] != ',' && s[n] != ')' {
		if _, defined := l.defs[s[:n]]; defined {
			pos, via := t.at(i)
			l.report.Add(Finding{
				Pos: pos, Via: via, Severity: Warning, Width: n + 1, Unexpanded: true,
				Text:   fmt.Sprintf("$%s is not replaced with its value, because %q follows it", s[:n], s[n:n+1]),
				Remedy: fmt.Sprintf("write ${%s} instead", s[:n]),
			})
		}
		return nil, 0, false
	}
	value, ok = l.value(src, t, i, s[:n], "")
	return value, i + 1 + n, ok
}

// value returns the value of a name: that of a definition, else of one of keepalived's predefined names.
func (l *lexer) value(src *source, t text, i int, name, args string) ([]text, bool) {
	if def, ok := l.defs[name]; ok && args == "" {
		return def.lines, true
	}
	pos, via := t.at(i)
	var word string
	switch name {
	case "_PWD":
		word = src.dir()
	case "_INSTANCE":
		word = l.opt.ID
	case "_HASH":
		word = "#"
	case "_BANG":
		word = "!"
	case "_RANDOM":
		lo, hi, ok := bounds(strings.Fields(args))
		if !ok {
			l.report.Add(Finding{
				Pos: pos, Via: via, Width: len(name) + len(args) + 3,
				Text:   "the range in ${_RANDOM" + args + "} is not valid",
				Remedy: "use ${_RANDOM}, ${_RANDOM MIN} or ${_RANDOM MIN MAX}, with whole numbers of 0 or more",
			})
		}
		word = strconv.Itoa(l.opt.Random(lo, hi))
	case "_ENV":
		variable := strings.Trim(args, blanks)
		v, ok := l.opt.Getenv(variable)
		if !ok || strings.ContainsAny(v, "\n\x00") {
			remedy := "set the variable for the daemon, for example with Environment= in its systemd unit"
			if variable == "CREDENTIALS_DIRECTORY" {
				remedy = "add a LoadCredential= line to the daemon's systemd unit; if that unit is stopped, " +
					"set the variable yourself when you run this command"
			}
			l.report.Add(Finding{
				Pos: pos, Via: via, Width: len(name) + len(args) + 3,
				Text:   fmt.Sprintf("environment variable %q is not set", variable),
				Remedy: remedy,
			})
			v = ""
		}
		word = v
	default:
		return nil, false
	}
	return []text{made(word, pos, via)}, true
}

// bounds returns the range given by the arguments of ${_RANDOM}.
func bounds(args []string) (lo, hi int, ok bool) {
	lo, hi = 0, 32767
	for i, a := range args {
		n, err := strconv.Atoi(a)
		if err != nil || n < 0 || n > 1<<31-1 || i > 1 {
			return 0, 32767, false
		}
		if i == 0 {
			lo, hi = n, max(n, hi)
		} else {
			hi = n
		}
	}
	if hi < lo {
		return 0, 32767, false
	}
	return lo, hi, true
}
