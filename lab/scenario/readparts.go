package scenario

import (
	"slices"

	"github.com/solovip/solovip/lab/verify"
)

// configure starts a section of settings: configure [SYSTEM...] [on NODE...].
func (r *reader) configure(l line) {
	r.setting = Setting{}
	systems, nodes := l.words[1:], []word(nil)
	if i := slices.IndexFunc(systems, func(w word) bool { return w.text == "on" }); i >= 0 {
		systems, nodes = systems[:i], systems[i+1:]
		if len(nodes) == 0 {
			r.fail(l, l.end(), "the syntax is: configure [SYSTEM...] on NODE...", `"on" must be followed by at least one node`)
		}
	}
	r.setting.Systems = r.readSystems(l, systems)
	for _, w := range nodes {
		if !r.isNode(l, w) {
			return
		}
		r.setting.Nodes = append(r.setting.Nodes, w.text)
	}
}

func (r *reader) isNode(l line, w word) bool {
	nodes := hostsOf(Node)(&r.scenario)
	if slices.Contains(nodes, w.text) {
		return true
	}
	r.unknown(l, w, "a node", nodes)
	return false
}

// readSystems returns the systems with these names.
func (r *reader) readSystems(l line, words []word) []System {
	var systems []System
	for _, w := range words {
		switch system := System(w.text); {
		case !slices.Contains(Systems(), system):
			r.unknown(l, w, "a system", oneOf(Systems()...)(nil))
		case slices.Contains(systems, system):
			r.fail(l, w, "remove the duplicate", "the system %s is listed twice", quote(w.text))
		default:
			systems = append(systems, system)
		}
	}
	return systems
}

func (r *reader) configureLine(l line) {
	blocks := Blocks()
	for _, c := range r.scenario.Claims {
		blocks = append(blocks, c.Name)
	}
	w := l.words[0]
	switch {
	case !slices.Contains(blocks, w.text):
		r.unknown(l, w, "a block", blocks)
	case l.rest == "":
		r.fail(l, l.end(), "the syntax is: BLOCK KEYWORD VALUE...", "the block name %s must be followed by a line of configuration",
			quote(w.text))
	default:
		set := r.setting
		set.Systems, set.Nodes = slices.Clone(set.Systems), slices.Clone(set.Nodes)
		set.Block, set.Line = w.text, l.rest
		r.scenario.Settings = append(r.scenario.Settings, set)
	}
}

// beginFile starts the complete configuration file of a node: file SYSTEM on NODE.
func (r *reader) beginFile(l line) {
	if len(l.words) != 4 || l.words[2].text != "on" {
		r.fail(l, l.end(), "the syntax is: file SYSTEM on NODE", `a "file" line must name exactly one system and one node`)
		return
	}
	systems := r.readSystems(l, l.words[1:2])
	if !r.isNode(l, l.words[3]) || len(systems) == 0 {
		return
	}
	if _, twice := r.scenario.File(systems[0], l.words[3].text); twice {
		r.fail(l, l.words[0], "remove one of the two sections", "there are two file sections for %s on %s",
			systems[0], l.words[3].text)
	}
	r.scenario.Files = append(r.scenario.Files, File{System: systems[0], Node: l.words[3].text})
}

func (r *reader) fileLine(l line) {
	n := len(r.scenario.Files)
	if r.section != fileSection || n == 0 {
		r.fail(l, l.words[0], "start a file section above it: file SYSTEM on NODE",
			`a line that begins with "|" is only allowed in a file section`)
		return
	}
	r.scenario.Files[n-1].Text += l.barred + "\n"
}

// beginExpect starts an expectation: expect SYSTEM...
func (r *reader) beginExpect(l line) {
	r.expect, r.other = verify.Expect{}, -1
	for _, f := range expectForms() {
		delete(r.said, f.keyword())
	}
	if len(l.words) < 2 {
		r.fail(l, l.end(), "the syntax is: expect SYSTEM...", `"expect" must be followed by at least one system`)
	}
	r.systems = r.readSystems(l, l.words[1:])
	for i, system := range r.systems {
		if r.scenario.On(system) {
			r.fail(l, l.words[i+1], "list each system in only one expect section", "there are two expect sections for %s", system)
		}
	}
}

func (r *reader) expectLine(l line) {
	f, ok := r.form(l, "an expectation", append(expectForms(), claimForm))
	switch {
	case !ok:
		return
	case r.said[f.keyword()] && f != claimForm:
		r.fail(l, l.words[0], "the syntax is: "+string(f), "%s appears twice in this expect section", quote(f.keyword()))
	case len(l.words) == 1:
		r.fail(l, l.end(), "the syntax is: "+string(f), "%s needs a value", quote(f.keyword()))
	case l.words[1].text == "never" && len(l.words) > 2:
		r.fail(l, l.words[2], `use either "never" or a time limit`, `%s cannot be combined with "never"`, quote(l.words[2].text))
	case f == claimForm:
		r.expectOther(l)
	case r.other < 0:
		fill(r, l, f, expectSlots(), &r.expect)
	default:
		fill(r, l, f, expectSlots(), &r.expect.Others[r.other])
	}
	r.said[f.keyword()] = true
}

// expectOther starts the expectations for a further claim.
func (r *reader) expectOther(l line) {
	for _, f := range expectForms() {
		delete(r.said, f.keyword())
	}
	var about Step
	before := len(r.mistakes)
	fill(r, l, claimForm, stepSlots(), &about)
	i := slices.IndexFunc(r.scenario.Claims, func(c Claim) bool { return c.Name == about.Claim }) - 1
	switch {
	case len(r.mistakes) > before:
	case i == -1:
		r.fail(l, l.words[1], "remove this line, and put that group's expectations at the top of the expect section",
			"%s is the first resource group, which must not be named here", quote(about.Claim))
	case i != r.other+1:
		r.fail(l, l.words[1],
			"list the resource groups in the same order as in the topology", "the resource group %s is out of order",
			quote(about.Claim))
	default:
		r.other, r.expect.Others = i, append(r.expect.Others, verify.Expect{})
	}
}

// closeSection stores what the present section has collected.
func (r *reader) closeSection() {
	if r.section != expectSection {
		return
	}
	if r.scenario.Expect == nil {
		r.scenario.Expect = map[System]verify.Expect{}
	}
	for _, system := range r.systems {
		r.scenario.Expect[system] = r.expect
	}
	r.systems = nil
}
