package syntax

import (
	"cmp"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Options controls how a configuration is read. The zero value reads the files of this host.
type Options struct {
	// FS contains the files, rooted at "/"; default: the files of this host.
	FS fs.FS
	// Dir is the absolute directory for a relative name given to Parse; default: the working directory.
	Dir string
	// ID is compared with @id prefixes, and is the value of ${_INSTANCE}. The default is the host name up to
	// its first dot, as in keepalived without --config-id.
	ID string
	// Getenv looks up ${_ENV NAME}; default: os.LookupEnv.
	Getenv func(name string) (string, bool)
	// Random returns the value of ${_RANDOM}, a number from lo to hi; default: a random one.
	Random func(lo, hi int) int
	// MaxLines is the maximum number of lines after expansion; default 2097152.
	MaxLines int
	// Level says to which of the open blocks a statement belongs. path contains their keywords, the outermost
	// first. The result is the number of blocks around the statement; if it is less than len(path), a } is
	// missing before the statement. A negative result means that no open block knows the keyword. Level is only called
	// if the braces do not match, and to count the unknown keywords of a large file: then path may be empty. By default a
	// statement belongs to the innermost block.
	Level func(path []string, keyword string, block bool) int
	// Block reports whether a statement with that keyword needs a block. If there are more } than {, the { of such a
	// statement is missing. path is as in Level. By default none does.
	Block func(path []string, keyword string) bool
	// Harmless reports whether no address depends on a statement with that keyword. If keepalived loses such a
	// statement, that is only a warning. By default no statement is harmless.
	Harmless func(keyword string) bool
	// Minor reports whether it is only a warning if keepalived loses a whole outermost block. By default no block is minor.
	Minor func(n *Node) bool
	// Vital reports whether nothing may start without a file that an include names. By default no file is vital.
	Vital func(name string) bool
	// Agreed contains keywords that all nodes must read alike. If keepalived loses a statement with one of them and this
	// package does not, that is an error.
	Agreed []string
	// Strict contains the keywords of outermost blocks in which every wrong brace is an error.
	Strict []string
	// Skips leaves out included files that keepalived leaves out: those that are executable, or no regular files.
	Skips bool
	// AllFiles makes every include an includem.
	AllFiles bool
	// Only is the one keyword that the caller looks for. If the file cannot result in it, the tree is empty, which saves time.
	Only string
}

// filled returns o with the defaults filled in.
func (o Options) filled() Options {
	if o.FS == nil {
		o.FS = os.DirFS("/")
	}
	if o.Dir == "" {
		o.Dir, _ = os.Getwd() // without a working directory, relative names start at the root
	}
	if o.ID == "" {
		host, _ := os.Hostname() // without a host name, no @id line matches this host
		o.ID, _, _ = strings.Cut(host, ".")
	}
	if o.Getenv == nil {
		o.Getenv = os.LookupEnv
	}
	if o.Random == nil {
		o.Random = func(lo, hi int) int { return lo + rand.IntN(hi-lo+1) }
	}
	if o.Harmless == nil {
		o.Harmless = func(string) bool { return false }
	}
	if o.Minor == nil {
		o.Minor = func(*Node) bool { return false }
	}
	if o.Block == nil {
		o.Block = func([]string, string) bool { return false }
	}
	o.MaxLines = cmp.Or(o.MaxLines, defaultMaxLines)
	return o
}

// Tree is a parsed configuration.
type Tree struct {
	Nodes []*Node
	// Uneven means that the numbers of { and } differ.
	Uneven bool
	// Missing says which file an include did not find or could not read; empty: none.
	Missing string
	// Unfinished says which } is missing at the end of the file, as in a file that is still being written; empty: none.
	Unfinished string
}

// Node is one statement: its words and, if it has one, its block.
type Node struct {
	Words    []Word // split at blanks and double quotes, like keepalived does
	Block    bool   // a { ... } follows the words
	Children []*Node
	Open     Pos // position of the {
	Close    Pos // position of the }; zero: it is missing

	line text
}

// Keyword returns the first word. It is empty for a block without a keyword.
func (n *Node) Keyword() string {
	if len(n.Words) == 0 {
		return ""
	}
	return n.Words[0].Text
}

// Args returns the words after the keyword.
func (n *Node) Args() []Word {
	if len(n.Words) == 0 {
		return nil
	}
	return n.Words[1:]
}

// Head returns the word to point at for a whole statement.
func (n *Node) Head() Word {
	if len(n.Words) > 0 {
		return n.Words[0]
	}
	return Word{Pos: n.Open, Width: 1}
}

// Behind returns the position after the last word of a statement, where a value is missing.
func (n *Node) Behind() Word {
	w := n.Words[len(n.Words)-1]
	w.Pos.Col += w.Width
	w.Width = 1
	return w
}

// Pos returns the position where the statement begins.
func (n *Node) Pos() Pos {
	if len(n.Words) == 0 {
		return n.Open
	}
	return n.Words[0].Pos
}

// Parse reads a file with all files that it includes. Even if the report has errors, the tree contains
// everything that could be read. It is empty if a limit has ended the reading.
func Parse(name string, opt Options) (*Tree, *Report) {
	opt = opt.filled()
	files := make(map[string][]string)
	p := parseOnce(name, opt, files, nil)
	if p.uneven && opt.Level != nil {
		p = parseOnce(name, opt, files, p)
		p.uneven = true
	}
	p.tree.Uneven, p.tree.Missing = p.uneven, p.absent
	return p.tree, p.report
}

// parseOnce does the work of Parse. files caches the content of files between two runs,
// because a pipe can only be read once. first is the run that has found wrong braces; nil: this is the first.
func parseOnce(name string, opt Options, files map[string][]string, first *parser) *parser {
	p := &parser{lexer: newLexer(opt, files), tree: &Tree{}}
	if first != nil {
		p.purpose = mending
		p.unopened = first.surplus
	}
	full := name
	if !filepath.IsAbs(full) {
		full = filepath.Join(opt.Dir, name)
	}
	full = strings.TrimPrefix(filepath.Clean(full), "/")
	full = cmp.Or(full, ".")
	if err := p.open(name, full, 0); err != nil {
		p.report.Add(Finding{
			Pos: Pos{File: name, Line: 1, Col: 1}, Text: fmt.Sprintf("cannot open %s: %v", name, err),
			Remedy: remedyFor(err, "specify a file that this user can read"),
		})
		return p
	}
	if opt.Only != "" && !mayBring(*p.stack[0], opt.Only, opt, files) {
		return p
	}
	p.readAll()
	if p.refusal != nil {
		p.discard()
		return p
	}
	p.end()
	p.reportOddities(func(o *oddity) bool { // the byte order mark before global_defs, for example
		return o.count == 1 && slices.ContainsFunc(p.tree.Nodes, func(n *Node) bool {
			return n.Pos().File == o.first.File && n.Pos().Line == o.first.Line && opt.Minor(n)
		})
	})
	p.report.Sort()
	return p
}

// readAll reads the main file, which is open, to its end or to a limit.
func (p *parser) readAll() {
	main := *p.stack[0]
	maySurvey := p.opt.Level != nil && p.purpose == building
	for p.readLine() {
		surveyIsDue := maySurvey && p.work.statements >= surveyAfter
		if surveyIsDue {
			maySurvey = false
			p.survey(main)
		}
	}
}

// readLine processes the next line. It returns false if there is none.
func (p *parser) readLine() bool {
	p.inside = len(p.blocks) > 0
	it, ok := p.next()
	if ok {
		p.line(it)
	}
	return ok
}

// purpose is what a run of the parser is for.
type purpose int

const (
	building  purpose = iota // takes the braces as they are written
	mending                  // finds where braces are missing
	surveying                // only counts
)

// parser builds the tree from the lines.
type parser struct {
	lexer
	tree   *Tree
	blocks []*Node // the open blocks, the outermost first
	shut   *Node   // the block that was closed last
	forced int     // number of blocks that were closed because their } is missing
	braces int     // number of { so far
	cuts   []cut   // the statements without a block before which a } is missing
	uneven bool    // the numbers of { and } differ

	purpose  purpose
	surplus  int // number of } without an open block
	unopened int // number of { that are still to be found missing

	nodes   slab[Node]
	words   slab[Word]
	scratch []Word
}

// cut is a statement before which a } is missing. Until the next }, keepalived loses what follows.
type cut struct {
	finding int   // index in the report
	braces  int   // parser.braces at the statement
	in      *Node // the block in which the statements are lost; nil: none
	grave   bool  // losing one of them is an error
}

// line processes the first statement or brace of a line, and queues the rest.
func (p *parser) line(it item) {
	t := it.t
	i := p.brace(t)
	if i < 0 {
		p.statement(t, false)
		return
	}
	pos, via := t.at(i)
	if before := t.slice(0, i).trim(); before.s != "" {
		p.statement(before, t.s[i] == '{')
	}
	if t.s[i] == '{' {
		p.openBlock(pos, via)
	} else {
		p.closeBlock(pos)
	}
	if rest := t.slice(i+1, len(t.s)); rest.s != "" && len(p.stack) > 0 {
		it.t, it.kept = rest, false
		p.stack[len(p.stack)-1].push(it)
	}
}

// brace returns the offset of the first brace outside double quotes, or -1. A ${NAME} that is not defined is
// skipped with an error, because keepalived would treat its braces as a block.
func (p *parser) brace(t text) int {
	quoted := false
	for i := 0; i < len(t.s); i++ {
		switch c := t.s[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{' && i+1 < len(t.s) && strings.IndexByte("{%", t.s[i+1]) >= 0:
			p.placeholder(t, i)
			return i
		case c == '$' && strings.HasPrefix(t.s[i+1:], "{"):
			n := nameLen(t.s[i+2:])
			end := i + 2 + n
			if n > 0 && end < len(t.s) && t.s[end] == '}' {
				p.undefined(t, i, end+1)
				i = end
			}
		case c == '{' || c == '}':
			return i
		}
	}
	if quoted && strings.HasSuffix(t.s, " {") {
		return len(t.s) - 1 // the quote was meant to end before it
	}
	return -1
}

// placeholder adds the finding for a {{ VALUE }} or {% CODE %} at offset i, if it is one.
func (p *parser) placeholder(t text, i int) {
	closing := map[byte]string{'{': "}}", '%': "%}"}[t.s[i+1]]
	length := strings.Index(t.s[i:], closing)
	if length < 0 {
		return
	}
	pos, via := t.at(i)
	p.report.Add(Finding{
		Pos: pos, Via: via, Width: length + len(closing), Cause: true,
		Text:   "this is an unexpanded template placeholder: keepalived reads its braces as blocks",
		Remedy: "check the rendered file instead of the Ansible or Salt template",
	})
}

// undefined adds the finding for an undefined ${NAME}.
func (p *parser) undefined(t text, i, end int) {
	pos, via := t.at(i)
	p.report.Add(Finding{
		Pos: pos, Via: via, Width: end - i, Cause: true,
		Text:   fmt.Sprintf("%s is not defined: keepalived reads its braces as a block", t.s[i:end]),
		Remedy: fmt.Sprintf("define it in a line before its use: $%s=...", t.s[i+2:end-1]),
	})
}

// statement adds one statement. block means that its { follows immediately.
func (p *parser) statement(t text, block bool) {
	p.scratch = splitWords(p.scratch[:0], t)
	p.work.words += len(p.scratch)
	if p.purpose == surveying {
		p.tally(p.scratch)
		return
	}
	n := &p.nodes.take(1)[0]
	n.line, n.Words = t, p.words.take(len(p.scratch))
	copy(n.Words, p.scratch)
	if i := len(n.Words) - 1; i > 0 && n.Words[i].Open && n.Words[i].Text == "" { // a quote too many does no harm
		n.Words = n.Words[:i]
		if _, err := scriptWords(t); err != nil { // with a \" before it, the quote may be needed
			n.line = t.slice(0, len(t.s)-1).trim()
		}
	}
	p.add(n, block)
}

// add adds a statement to the block that it belongs to. block is as in statement.
func (p *parser) add(n *Node, block bool) {
	if p.unopened > 0 {
		p.openUnopened()
	}
	if p.purpose == mending && len(p.blocks) > 0 {
		if level := p.opt.Level(p.path(), n.Keyword(), block); level >= 0 && level < len(p.blocks) {
			p.missing(n, level, block)
		}
	}
	if i := len(p.cuts) - 1; i >= 0 && len(p.blocks) > 0 && p.cuts[i].in == p.blocks[len(p.blocks)-1] && !p.mild(n.Keyword()) {
		p.cuts[i].grave = true
	}
	p.attach(n)
}

// path returns the keywords of the open blocks.
func (p *parser) path() []string {
	path := make([]string, len(p.blocks))
	for i, o := range p.blocks {
		path[i] = o.Keyword()
	}
	return path
}

// openUnopened opens the block of the previous statement if its { is missing. keepalived reads such a block, too.
func (p *parser) openUnopened() {
	s := *p.siblings()
	if len(s) == 0 || s[len(s)-1].Block || !p.opt.Block(p.path(), s[len(s)-1].Keyword()) {
		return
	}
	n := s[len(s)-1]
	last := n.Words[len(n.Words)-1]
	f := Finding{
		Pos: last.Pos, Via: last.Via, Width: last.Width, Severity: Warning,
		Text:   fmt.Sprintf("{ is missing after %q", n.title()),
		Remedy: "add the brace; until then, solovip and keepalived read the block as if the brace were there",
	}
	if slices.Contains(p.opt.Strict, append(p.path(), n.Keyword())[0]) {
		f.Severity = Error
	}
	f.Mistake = true
	p.report.Add(f)
	p.unopened--
	p.braces++
	n.Block, n.Open = true, last.Pos
	p.blocks = append(p.blocks, n)
}

// attach adds n to the innermost open block.
func (p *parser) attach(n *Node) {
	p.work.statements++
	siblings := p.siblings()
	*siblings = append(*siblings, n)
}

// siblings returns the list to which the next statement is added.
func (p *parser) siblings() *[]*Node {
	if len(p.blocks) > 0 {
		return &p.blocks[len(p.blocks)-1].Children
	}
	return &p.tree.Nodes
}

// missing closes the blocks that n cannot belong to, and reports their missing }.
func (p *parser) missing(n *Node, level int, block bool) {
	o := p.blocks[len(p.blocks)-1]
	pos, via := n.line.at(0)
	f := Finding{
		Pos: pos, Via: via, Of: o.Pos(), Width: n.Words[0].Width, Mistake: true,
		Text: fmt.Sprintf("} is missing before %q: the block %q that begins on line %d is still open", n.Keyword(), o.title(),
			o.Pos().Line),
		Remedy: fmt.Sprintf("close the block that begins at %s", o.Pos()),
	}
	strict := slices.Contains(p.opt.Strict, p.blocks[0].Keyword())
	switch {
	case !block:
		p.cuts = append(p.cuts, cut{finding: len(p.report.Findings), braces: p.braces, grave: strict})
		if level > 0 {
			p.cuts[len(p.cuts)-1].in = p.blocks[level-1]
		}
	case !strict && len(p.blocks)-level == 1 && p.mild(n.Keyword()):
		f.Severity = Warning // its } closes the block before it, so keepalived loses nothing else
	}
	p.report.Add(f)
	p.forced += len(p.blocks) - level
	p.blocks = p.blocks[:level]
}

// title returns the words of a block for findings.
func (n *Node) title() string {
	var words []string
	for _, w := range n.Words {
		words = append(words, w.Text)
	}
	if len(words) == 0 {
		return "{"
	}
	return strings.Join(words, " ")
}

// openBlock opens the block of the statement before the brace, which may be on an earlier line.
func (p *parser) openBlock(pos, via Pos) {
	p.braces++
	var n *Node
	if s := *p.siblings(); len(s) > 0 && !s[len(s)-1].Block {
		n = s[len(s)-1]
	} else {
		n = &Node{}
		p.attach(n)
	}
	n.Block, n.Open = true, pos
	if len(p.blocks) >= maxNesting {
		p.report.Add(Finding{
			Pos: pos, Via: via,
			Text:   fmt.Sprintf("blocks are nested more than %d deep: the rest of the configuration is not read", maxNesting),
			Remedy: "look for a missing } above this line",
		})
		p.giveUp()
	}
	p.blocks = append(p.blocks, n)
}

// closeBlock closes the innermost block.
func (p *parser) closeBlock(pos Pos) {
	if len(p.blocks) > 0 {
		p.shut = p.blocks[len(p.blocks)-1]
		p.shut.Close = pos
		p.blocks = p.blocks[:len(p.blocks)-1]
		return
	}
	if p.forced > 0 { // missing has already closed and reported the block
		p.forced--
		return
	}
	p.uneven = true
	p.surplus++
	// keepalived ignores this }. If an earlier } is the wrong one, the caller reports each statement that is lost.
	f := Finding{
		Pos: pos, Severity: Warning, Mistake: true,
		Text: "this } does not close any block", Remedy: "remove it, or add the matching {",
	}
	if p.shut != nil {
		f.Text = fmt.Sprintf("there is one } too many: the previous block (%q, line %d) was already closed on line %d", p.shut.title(),
			p.shut.Pos().Line, p.shut.Close.Line)
		f.Remedy = "remove one of the two closing braces, or add the { that is missing between them"
		if slices.Contains(p.opt.Strict, p.shut.Keyword()) {
			f.Severity = Error
		}
	}
	p.report.Add(f)
}

// end reports the blocks that are still open at the end. keepalived has read all that is in them.
func (p *parser) end() {
	for _, c := range p.cuts {
		if c.braces == p.braces && !c.grave {
			p.report.Findings[c.finding].Severity = Warning // no block follows that could be lost
		}
	}
	p.uneven = p.uneven || len(p.blocks) > 0
	// The caller reports a { without a keyword, which is in the tree.
	open := slices.DeleteFunc(slices.Clone(p.blocks), func(n *Node) bool { return len(n.Words) == 0 })
	if len(open) == 0 {
		return
	}
	n, inner := open[0], open[len(open)-1]
	f := Finding{
		Pos: n.Pos(), Width: n.Words[0].Width, Severity: Warning,
		Text:   fmt.Sprintf("} is missing: the block %q is still open at the end of the file (line %d)", n.title(), p.last.Line),
		Remedy: "add a } where the block ends",
	}
	if inner != n {
		f.Text = fmt.Sprintf("%d closing braces are missing: "+
			"the nested blocks from %q down to %q (line %d) are still open at the end of the file (line %d)",
			len(open), n.title(), inner.title(), inner.Pos().Line, p.last.Line)
		f.Remedy = "add a } where each block ends"
	}
	if slices.Contains(p.opt.Strict, n.Keyword()) {
		f.Severity = Error
	}
	f.Mistake = true
	p.tree.Unfinished = fmt.Sprintf("%s: %s", f.Pos, f.Text)
	p.report.Add(f)
}
