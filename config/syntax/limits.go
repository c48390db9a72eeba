package syntax

import "fmt"

// Limits on the size of a configuration. Exceeding one is an error.
const (
	maxTotalBytes   = 64 << 20 // size of all files
	maxLineBytes    = 8 << 10  // length of a line, before and after expansion
	keepalivedLine  = 1023     // keepalived splits longer lines
	maxIncludeDepth = 32       // nested includes
	maxFiles        = 4096     // number of different files
	maxReplacements = 100      // number of definitions replaced in one line
	maxCircles      = 8        // number of definitions that use themselves
	maxNesting      = 64       // nested definitions, or nested blocks
)

// Limits on what the files expand to, which bound time and memory. They leave each of 37,000 real servers
// 56 lines, 28 statements, 56 words and three includes, whether those are written out or come from a definition.
const (
	defaultMaxLines  = 1 << 21 // Options.MaxLines
	maxStatements    = 1 << 20
	maxWords         = 1 << 21
	maxExpandedBytes = 256 << 20
	maxLookups       = 1 << 18
	maxMatches       = maxFiles * maxFiles // each file may have a pattern of its own
	maxFindings      = 1 << 17
)

// spanBytes is about the memory of a span.
const spanBytes = 64

// work counts what the limits on the expansion apply to.
type work struct {
	lines      int
	statements int
	unknown    int // statements; only a survey counts them
	words      int
	bytes      int // of each line, at each step of its expansion
	lookups    int // how often a file was looked for or opened
	matches    int // how often a name was compared with a pattern
}

// addText counts a text. One that is put together from many places needs more memory for those than for its bytes.
func (w *work) addText(t text) {
	w.bytes += len(t.s) + spanBytes*max(len(t.spans)-1, 0)
}

// searchedTooMuch reports whether the includes are beyond a limit.
func (w *work) searchedTooMuch() bool {
	return w.lookups > maxLookups || w.matches > maxMatches
}

// excess names the limit on the expansion that is exceeded; empty: none is.
func (l *lexer) excess() string {
	switch {
	case l.work.lines > l.opt.MaxLines:
		return fmt.Sprintf("%d lines after expansion of ~SEQ, ~LST, $NAME and include", l.opt.MaxLines)
	case l.work.statements > maxStatements:
		return fmt.Sprintf("%d statements", maxStatements)
	case l.work.unknown > maxUnknown:
		return fmt.Sprintf("%d unknown keywords", maxUnknown)
	case l.work.words > maxWords:
		return fmt.Sprintf("%d words", maxWords)
	case l.work.bytes > maxExpandedBytes:
		return fmt.Sprintf("%d MiB of text during expansion of ~SEQ, ~LST, $NAME and include", maxExpandedBytes>>20)
	case l.work.lookups > maxLookups:
		return fmt.Sprintf("%d look-ups of included files", maxLookups)
	case l.work.matches > maxMatches:
		return fmt.Sprintf("%d file names to match against include patterns", maxMatches)
	case len(l.report.Findings) > maxFindings:
		return fmt.Sprintf("%d errors and warnings", maxFindings)
	}
	return ""
}

// refuseExcess gives up at the current line of src.
func (l *lexer) refuseExcess(src *source, excess string) {
	l.report.Add(Finding{
		Pos:    Pos{File: src.name, Line: max(src.next, 1), Col: 1},
		Text:   "the configuration has more than " + excess + ": the rest is not read",
		Remedy: "look for a ~SEQ, a $NAME definition or an include that is repeated too often; if you find none, " + divide,
	})
	l.giveUp()
}

// giveUp ends the reading at a limit. The last finding says why.
func (l *lexer) giveUp() {
	l.stack = nil
	last := l.report.Findings[len(l.report.Findings)-1]
	l.refusal = &last
}

// discard empties the tree after the lexer has given up. Nothing may run on the first part of a configuration,
// because the rest may have the cluster block. The other findings are dropped, so that they do not bury the refusal.
func (p *parser) discard() {
	p.refusal.Line = "" // only the tree shows whether it has a password
	p.report.Findings = []Finding{*p.refusal}
	p.tree.Nodes = nil
	p.uneven = len(p.blocks) > maxNesting // then a second run may find where the } are missing
}
