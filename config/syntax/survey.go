package syntax

// The tree of a million statements takes 400 MB. So before a tree grows large, a survey reads the files without keeping their
// statements, to see whether they are a configuration at all.
const (
	surveyAfter = 1 << 15 // statements
	maxUnknown  = 999_999 // statements that their block does not know
)

// survey reads the main file from its beginning, and gives up if that exceeds a limit. It ends early where most keywords are known.
func (p *parser) survey(main source) {
	s := &parser{lexer: newLexer(p.opt, p.files), tree: &Tree{}, purpose: surveying}
	s.stack = []*source{&main}
	s.size = p.size // each file is read, and counted, only once
	s.listed = p.listed
	for !s.work.mostlyKnown() {
		if !s.readLine() {
			break
		}
	}
	p.size = s.size
	p.listed = s.listed
	final := s.refusal != nil && len(s.blocks) <= maxNesting // deep blocks may only lack their }
	if final {
		p.report.Join(s.report)
		p.report.Add(*s.refusal)
		p.giveUp()
	}
}

// mostlyKnown reports whether the known statements are the majority, and leave no room for too many unknown ones.
func (w *work) mostlyKnown() bool {
	return w.statements-w.unknown > max(w.unknown, maxStatements-maxUnknown)
}

// tally counts a statement for the survey. Only the last one of each open block is kept, because its { may follow.
func (p *parser) tally(words []Word) {
	siblings := p.siblings()
	if len(*siblings) == 0 {
		*siblings = []*Node{{}}
	}
	*siblings = (*siblings)[:1]
	n := (*siblings)[0]
	*n = Node{Words: append(n.Words[:0], words...)}
	p.work.statements++
	if p.opt.Level(p.path(), n.Keyword(), false) != len(p.blocks) {
		p.work.unknown++
	}
}
