package config

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/text/nearest"
)

// ours are the sections of solovip's own blocks, in which every mistake is an error.
var ours = []string{"cluster", "witness", "bucket", "guard", "fencing", "mail", "api"} //nolint:gochecknoglobals // a table

// named are the blocks that keepalived drops if there is more than a name before their {.
var named = []string{"vrrp_instance", "cluster", "guard"} //nolint:gochecknoglobals // a table

// check checks the statements of a block against its section of the table. Inside a block that is not
// supported, supported is false, and only the keywords are checked.
func (l *loader) check(nodes []*syntax.Node, section string, supported bool) {
	for i, n := range nodes {
		if l.hopeless {
			return
		}
		if len(l.Report.Findings) > mostFindings {
			l.giveUp(n, mostFindings, "errors and warnings")
			return
		}
		if len(n.Words) == 0 {
			l.Add(l.lost(section, nodes[i+1:]), n.Head(), "add the keyword of the block before the {, or remove the { and its }",
				"this { has no keyword before it: keepalived ignores the {%s", closes(section))
			l.Bad[n], l.Through[n] = true, true
			l.check(n.Children, section, supported)
			continue
		}
		r, ok := find(section, n.Keyword())
		if !ok && (l.strange[n.Keyword()] < mostUnknown || n.Block || slices.Contains(ours, section)) {
			if l.strange[n.Keyword()]++; len(l.strange) > mostUnknown {
				l.giveUp(n, mostUnknown, "different unknown keywords")
				return
			}
			l.guesses++
			if l.guesses > mostGuesses {
				l.giveUp(n, mostGuesses, "unknown keywords")
				return
			}
			r, ok = l.unknown(nodes, i, section, supported)
		}
		if !ok {
			l.Bad[n] = true
			continue
		}
		l.checkNode(n, r, section, supported && !moot(n, nodes), nodes[i+1:])
	}
}

// checkNode checks one statement with a known keyword. after are the statements after it in the same block.
func (l *loader) checkNode(n *syntax.Node, r row, section string, supported bool, after []*syntax.Node) {
	if !l.checkQuote(n, r, section) || !l.checkWords(n, r, section) || !l.checkBlock(n, r, section, supported, after) {
		l.Bad[n] = true
		return
	}
	switch {
	case !supported || asksNothing(n):
	case r.state == "no":
		l.idle[r.note] = append(l.idle[r.note], n.Head())
	case r.state == "old":
		l.Warn(n.Head(), r.note, "%s is obsolete and has no effect", r.keyword)
	}
	if r.state != "yes" {
		l.Bad[n] = true
		supported = false
	}
	switch {
	case r.inside == "*":
		l.checkEntries(n.Children, r, section, after)
	case r.block():
		l.check(n.Children, r.inside, supported)
	}
}

// checkEntries checks the entries of a block that has no keywords. after are the statements after the block.
func (l *loader) checkEntries(entries []*syntax.Node, r row, section string, after []*syntax.Node) {
	for _, c := range entries {
		if c.Block && r.keyword != "agent" {
			sev := Error
			if len(c.Words) == 0 { // keepalived reads the entries, and the next } ends the list
				sev = l.lost(section, after)
			}
			at := c.Head()
			if c.Open.Line != at.Pos.Line {
				at = syntax.Word{Pos: c.Open, Width: 1}
			}
			l.Add(sev, at, "add the missing } above this line, or remove the {",
				"%s can only contain entries, not a nested block", r.keyword)
			l.Bad[c] = len(c.Words) > 0 && !isAddress(c.Words[0].Text) // the address is held all the same
		}
		switch {
		case len(c.Words) == 0:
			l.Bad[c], l.Through[c] = true, true
			l.checkEntries(c.Children, r, section, after)
		case !c.Block && r.keyword != "agent" && commentSign(c.Keyword()):
			l.Warn(c.Head(), "begin a comment with #",
				"%s does not start a comment in this file: keepalived reads the line as an entry of %s", quote(c.Keyword()), r.keyword)
			l.Bad[c] = true
		case strings.HasPrefix(r.keyword, "track_") && isAddress(c.Keyword()): // the } of the addresses may be missing above
			l.Fail(c.Head(), "move the address into virtual_ipaddress { ... }",
				"%s is listed in %s, so this node does not use it as a VIP", quote(c.Keyword()), r.keyword)
			l.Bad[c] = true
		case !l.checkQuote(c, unknownRow(), r.keyword):
			l.Bad[c] = true
		}
	}
}

// asksNothing reports whether an unsupported statement would not do anything in any case: an empty block, a
// feature that is switched off, a value of 0, or the default.
func asksNothing(n *syntax.Node) bool {
	if n.Block {
		return len(n.Children) == 0
	}
	args := n.Args()
	return len(args) == 1 && (reading.Off(args[0].Text) || n.Keyword() == "json_version" && args[0].Text == "1")
}

// moot reports whether an unsupported statement is about a case that the other statements of its block rule out.
func moot(n *syntax.Node, block []*syntax.Node) bool {
	return n.Keyword() == "unicast_fault_no_peer" &&
		slices.ContainsFunc(block, func(o *syntax.Node) bool { return o.Keyword() == "unicast_peer" && len(o.Children) > 0 })
}

// reportIdle adds one warning for all keywords that have no effect for the same reason.
func (l *loader) reportIdle() {
	for note, words := range l.idle {
		loss, remedy, _ := strings.Cut(note, ": ")
		var keywords []string
		for _, w := range words {
			if !slices.Contains(keywords, w.Text) {
				keywords = append(keywords, w.Text)
			}
		}
		if len(keywords) > 1 {
			l.Advise(words[0], remedy, "%s have no effect: %s", strings.Join(keywords, ", "), loss)
			continue
		}
		for _, w := range words { // the report counts them
			l.Advise(w, remedy, "%s has no effect: %s", w.Text, loss)
		}
	}
}

// closes describes the effect of the } of a block that keepalived does not know.
func closes(section string) string {
	if section == "root" {
		return ""
	}
	return ", and the matching } closes the surrounding block too early"
}

// checkQuote checks that the last word of a statement has its closing quote. Without it, keepalived ignores the word.
// It returns false if nothing is left of the statement.
func (l *loader) checkQuote(n *syntax.Node, r row, section string) bool {
	i := len(n.Words) - 1
	w := n.Words[i]
	if !w.Open || isCommand(r.keyword) || r.keyword == "regex" { // they have other rules for quotes, and their readers report it
		return true
	}
	fail, effect := slices.Contains(ours, section) || section == "agent", "this text"
	switch {
	case slices.Contains(addressLists, section):
		option := n.Words[max(i-1, 0)].Text
		fail = i == 0 || slices.Contains(addressOptions, option) && !slices.Contains(addressFlags, option)
		effect = "the entry"
	case n.Block && !harmless(r.keyword):
		fail, effect = true, "the block"
	case r.args == "1" && i == 1:
		fail, effect = true, "the value and then exits"
	}
	const remedy = `add the closing "`
	if fail { // the daemon does not start, so the word is kept to avoid further findings
		l.Fail(w, remedy, "a double quote is not closed%s", inKeepalived(section, r, ": keepalived drops "+effect))
		return true
	}
	l.Warn(w, remedy, "a double quote is not closed: %s is ignored, as in keepalived", effect)
	n.Words = n.Words[:i]
	return i > 1 || i == 1 && r.args == "0"
}

// checkWords checks the number of values after the keyword.
func (l *loader) checkWords(n *syntax.Node, r row, section string) bool {
	args := n.Args()
	if r.args != "0" && len(args) > 1 && args[0].Text == "=" {
		l.Warn(args[0], fmt.Sprintf("remove the equals sign: %s %s",
			r.keyword, shown(r.keyword, args[1].Text)),
			"keepalived would read = as the value of %s, but solovip reads the line as intended", r.keyword)
		n.Words = slices.Delete(n.Words, 1, 2)
		args = n.Args()
	}
	l.checkNext(n, r, section)
	switch {
	case r.args == "+" && len(args) == 0:
		l.Advise(n.Behind(), "add a value, or remove the line", "%s has no value: the line is ignored", r.keyword)
		return false
	case r.args == "1" && len(args) == 0:
		what := "a value"
		if r.block() {
			what = "a name"
		}
		effect := ": keepalived exits because of this, even on a reload"
		if r.keyword == "vrrp_instance" {
			effect = ": keepalived drops the instance and its addresses"
		}
		l.Fail(n.Behind(), "add "+what+" after the keyword", "%s is missing %s%s", r.keyword, what, inKeepalived(section, r, effect))
		return false
	case r.args != "0" && len(args) > 0 && args[0].Glued && args[0].Quoted && isCommand(r.keyword):
		l.Warn(args[0], fmt.Sprintf("a space is missing after %s: %s %s", r.keyword, r.keyword, quote(shown(r.keyword, args[0].Text))),
			"there is no space between %s and its value: keepalived would not find the value, but solovip reads the line as intended",
			r.keyword)
	case r.keyword == "unicast_peer" && n.Block && len(args) > 0 && isAddress(args[0].Text):
		if len(n.Children) > 0 { // otherwise it is reported that there is no peer
			l.Warn(args[0], "put each address on a line of its own between { and }",
				"%s is outside the braces of unicast_peer: this peer is ignored, as in keepalived, and gets no adverts",
				quote(args[0].Text))
		}
	case r.args == "0" && len(args) > 0 && slices.Contains(addressLists, r.keyword) && isAddress(args[0].Text):
		l.Fail(args[0], "put each address on a line of its own between { and }",
			"%s is outside the braces of the block: keepalived drops the address", quote(args[0].Text))
	case r.args == "0" && len(args) == 1 && !n.Block && slices.Contains([]string{"on", "true", "yes", "1"}, strings.ToLower(args[0].Text)):
	case r.args == "0" && len(args) == 1 && !n.Block && reading.Off(strings.ToLower(args[0].Text)):
		l.Flag(n)
	case r.args == "0" && len(args) > 0 && !isKeyword(section, args[0]): // otherwise checkNext has reported it
		l.Advise(args[0], "remove the value", "%s takes no value: %s is ignored", r.keyword, quote(args[0].Text))
	case r.keyword == "vrrp_sync_group" && len(args) > 1:
		l.Warn(args[1],
			"use a single name, and put it in double quotes if it contains spaces",
			"vrrp_sync_group accepts only one name: the group is ignored, as in keepalived")
		return false
	case slices.Contains(named, r.keyword) && len(args) > 1:
		l.Fail(args[1], "use a single name, and put it in double quotes if it contains spaces",
			"%s accepts only one name%s", r.keyword, inKeepalived(section, r,
				": keepalived drops a block that has more than one"))
	}
	return true
}

// checkNext looks for a second statement in the line of one. keepalived ignores everything behind the first one's value.
func (l *loader) checkNext(n *syntax.Node, r row, section string) {
	first := 0 // the first word that is not a value
	if r.args == "1" || r.args == "+" {
		first = 1
	}
	if isCommand(r.keyword) || r.keyword == "regex" && strings.ContainsAny(n.Rest(), `'\`) || r.block() || len(n.Args()) <= first {
		return
	}
	for _, w := range n.Args()[first:] {
		if isKeyword(section, w) {
			sev := Warning
			if slices.Contains(ours, section) {
				sev = Error
			}
			l.Add(sev, w, "put each keyword on a line of its own", "%s is on the same line as %s, so it is not read as a statement%s",
				quote(w.Text), r.keyword, inKeepalived(section, r, ", as in keepalived"))
			return
		}
	}
}

// isKeyword reports whether a word is a keyword of the section.
func isKeyword(section string, w syntax.Word) bool {
	_, ok := find(section, w.Text)
	return ok && !w.Quoted
}

// checkBlock checks that a statement has a block if its keyword requires one, and no block otherwise.
func (l *loader) checkBlock(n *syntax.Node, r row, section string, supported bool, after []*syntax.Node) bool {
	switch {
	case r.block() && !n.Block && (r.keyword == "notification_email" || harmless(r.keyword) && len(after) == 0 && l.inLast(n)): // nothing else is lost
		l.Warn(n.Behind(), "put the values between { and }, each on a line of its own",
			"%s is not followed by a { ... } block: it is ignored, as in keepalived", r.keyword)
		return false
	case r.block() && !n.Block:
		l.Fail(n.Behind(), "add { after the keyword, and } where its block ends",
			"%s is not followed by a { ... } block%s", r.keyword, inKeepalived(section, r, ": keepalived drops what follows"))
		return false
	case !r.block() && n.Block:
		l.Add(l.lost(section, after), syntax.Word{Pos: n.Open, Width: 1}, "remove the { and its }",
			"%s does not take a block%s",
			r.keyword, inKeepalived(section, r, ": keepalived ignores the {, and the matching } closes the surrounding block too early"))
		l.Through[n] = true
		l.check(n.Children, section, supported)
	}
	return true
}

// inLast reports whether a statement is in the last block of the configuration.
func (l *loader) inLast(n *syntax.Node) bool {
	return n.Pos().File == l.last.File && n.Pos().Line >= l.last.Line
}

// lost returns the severity of a block that ends too early, before the statements in after. keepalived ignores these
// statements. It is an error if one of them is a block itself, for example the virtual addresses.
func (*loader) lost(section string, after []*syntax.Node) Severity {
	if slices.Contains(ours, section) || section != "root" && slices.ContainsFunc(after, func(n *syntax.Node) bool { return n.Block || slices.Contains(agreed, n.Keyword()) }) {
		return Error
	}
	return Warning
}

// inKeepalived returns effect, which says what keepalived does about a mistake, or nothing
// if keepalived does not know the keyword.
func inKeepalived(section string, r row, effect string) string {
	if slices.Contains(ours, section) || section == "root" && slices.Contains(ours, r.keyword) {
		return ""
	}
	return effect
}

// isCommand reports whether the value of the keyword is a command.
func isCommand(keyword string) bool {
	switch keyword {
	case "script", "start", "stop", "status", "health", "test",
		"misc_path", "quorum_up", "quorum_down", "startup_script", "shutdown_script":
		return true
	}
	return strings.HasPrefix(keyword, "notify") && !strings.HasPrefix(keyword, "notification") ||
		strings.HasSuffix(keyword, "_fifo_script")
}

// shown returns the value of a keyword for a finding.
func shown(keyword, value string) string {
	if isCommand(keyword) {
		return syntax.Brief(value)
	}
	return value
}

// mayBeCommand reports whether the value of a statement is a command, or looks like one after a misspelled keyword.
func mayBeCommand(n *syntax.Node) bool {
	keyword, value := n.Keyword(), n.Args()[0]
	ownCommand := slices.Contains([]string{"alert", "promote", "demote", "role", "rejoin"}, keyword)
	looksLikeOne := value.Quoted || strings.HasPrefix(value.Text, "/")
	return isCommand(keyword) || ownCommand || (looksLikeOne && !keywords()[keyword])
}

// keywords returns the keywords of all sections.
var keywords = sync.OnceValue(func() map[string]bool { //nolint:gochecknoglobals // a table
	all := map[string]bool{}
	for _, rows := range sections() {
		for _, r := range rows {
			all[r.keyword] = true
		}
	}
	return all
})

// mostUnknown is how many different unknown keywords a configuration may have, and how often one is reported. Each costs a search for the one that was meant.
const mostUnknown = 1000

// mostGuesses limits those searches in all. It allows twenty mistakes that each real server of a large table repeats.
const mostGuesses = 20 * mostUnknown

// mostErrors is how many errors a report keeps. With more than that no node starts, so reading on would only use up memory.
const mostErrors = 1000

// mostFindings is the number of findings at which the check of the grammar ends. It allows each of 37,000 real servers three.
const mostFindings = 1 << 17

// giveUp refuses the configuration at a statement, because it has too much of something. It keeps only a few other findings.
func (l *loader) giveUp(n *syntax.Node, limit int, what string) {
	const examples = 10
	l.Report.Findings = l.Report.Findings[:min(len(l.Report.Findings), examples)]
	l.Fail(n.Head(), "check that this is the right file",
		"found more than %d %s: this does not look like a configuration file", limit, what)
	l.hopeless = true
}

// unknown adds a finding for a keyword that is not valid in its block. If the word clearly stands for the keyword of a
// block, it returns that keyword's row and true, and the content of the block is checked as well.
func (l *loader) unknown(nodes []*syntax.Node, i int, section string, supported bool) (row, bool) {
	n := nodes[i]
	join(section, n)
	word := n.Words[0]
	if !n.Block && slices.Contains([]string{"<<<<<<<", "=======", ">>>>>>>", "|||||||"}, word.Text) && !slices.Contains(ours, section) {
		l.Warn(word, "keep one version, and remove the conflict markers",
			"the file has an unresolved merge conflict: both versions are read")
		return row{}, false
	}
	meant, remedy := guess(section, word.Text, n.Args())
	home := homes(word.Text)
	needed := section == "vrrp_instance" && slices.Contains([]string{"interface", "virtual_router_id"}, meant.keyword) &&
		!slices.ContainsFunc(nodes, func(o *syntax.Node) bool { return o.Keyword() == meant.keyword })
	if found := l.elsewhere(section, word.Text); found != "" && synonym(section, word.Text) == "" && !needed {
		meant, remedy = unknownRow(), found
	}
	if args := n.Args(); strings.HasPrefix(word.Text, "$") && len(args) > 0 && strings.HasPrefix(args[0].Text, "=") {
		remedy = "write a definition as $NAME=VALUE, without spaces around the equals sign"
	}
	if remedy == "" && section == "vrrp_sync_group" {
		remedy = "list the names of the instances in group { ... }"
	}
	// Without its peers an instance uses multicast, and keeps its addresses. But in a block inside another one, the } ends
	// the outer block too early.
	_, outer := find("root", section)
	loses := len(home) > 0 && !harmless(word.Text) && (word.Text != "unicast_peer" || section != "root" && !outer)
	sev, effect := Warning, "keepalived ignores it"
	switch {
	case n.Block && section == "root":
		effect = "keepalived drops the whole block"
		if minor(meant.keyword, n) {
			l.Mistake(sev, word, remedy, "unknown keyword %s outside of blocks: %s", quote(word.Text), effect)
			return row{}, false
		}
		if meant.block() || loses {
			sev = Error
		}
	case n.Block:
		sev, effect = l.lost(section, nodes[i+1:]), "keepalived ignores this line but reads the lines inside its block"+closes(section)
		if meant.block() && !harmless(meant.keyword) || loses || beginsBlock(section, word.Text) && !meant.block() {
			sev = Error
		}
	case slices.Contains(ours, section):
		sev, effect = Error, "this block does not allow unknown keywords"
	case (section == "root" || section == "vrrp_instance") && isAddress(word.Text):
		sev, effect, remedy = Error, "keepalived drops the address", "move the address into virtual_ipaddress { ... }"
	case section == "root" && len(home) > 0 && !slices.ContainsFunc(home, func(h string) bool { return !slices.Contains(ours, h) }):
		sev, effect = Error, "it has no effect outside its block"
	case meant.block():
		sev, effect = Error, "keepalived drops the block"
	case needed:
		sev, effect = Error, "keepalived drops the instance"
		defer l.repair(n, meant) // otherwise it would also be reported that the keyword is missing
	}
	where := "in " + section
	if section == "root" {
		where = "outside of blocks"
	}
	l.Mistake(sev, word, remedy, "unknown keyword %s %s: %s", quote(word.Text), where, effect)
	if n.Block && meant.block() && sev == Error { // else the block has no effect, as in keepalived
		l.repair(n, meant)
		return meant, true
	}
	if n.Block {
		l.readThrough(n, section, supported)
	}
	return row{}, false
}

// join makes one word of a keyword that was written as two, as in "vrrp instance VI_1".
func join(section string, n *syntax.Node) {
	args := n.Args()
	if len(args) == 0 || args[0].Pos.Line != n.Words[0].Pos.Line {
		return
	}
	if _, ok := find(section, n.Words[0].Text+"_"+args[0].Text); ok {
		n.Words[0].Text += " " + args[0].Text
		n.Words[0].Width = args[0].Pos.Col + args[0].Width - n.Words[0].Pos.Col
		n.Words = slices.Delete(n.Words, 1, 2)
	}
}

// minor reports whether a block with a misspelled keyword can be missed: no address, peer or server is lost, and the nodes
// still understand each other's adverts.
func minor(meant string, n *syntax.Node) bool {
	switch meant {
	case "vrrp_script", "track_file", "vrrp_track_file", "vrrp_track_process":
		return true
	case "global_defs":
		return !slices.ContainsFunc(n.Children, func(c *syntax.Node) bool { return slices.Contains(agreed, c.Keyword()) })
	}
	return false
}

// readThrough checks the content of a block with an unknown keyword. Like keepalived, solovip reads the content as
// part of the surrounding block.
func (l *loader) readThrough(n *syntax.Node, section string, supported bool) {
	l.Through[n] = true
	var known []*syntax.Node
	for _, c := range n.Children {
		if _, ok := find(section, c.Keyword()); ok || c.Block && (len(homes(c.Keyword())) > 0 && !harmless(c.Keyword()) || meantBlock(section, c.Keyword())) {
			known = append(known, c)
		} else {
			l.Bad[c] = true // one finding is enough
		}
	}
	l.check(known, section, supported)
}

// beginsBlock reports whether the word begins with a keyword of the section that has a block.
func beginsBlock(section, word string) bool {
	return slices.ContainsFunc(sections()[section], func(r row) bool { return r.block() && strings.HasPrefix(word, r.keyword) })
}

// unknownRow returns a row for an unknown keyword.
func unknownRow() row { return row{inside: "-"} }

// commentSign reports whether a word begins as a comment does in other languages.
func commentSign(word string) bool {
	return slices.ContainsFunc([]string{"//", "/*", ";", "--"}, func(sign string) bool { return strings.HasPrefix(word, sign) })
}

// longestGuess is the length of the longest word for which a keyword is looked for.
const longestGuess = 200

// guess returns the keyword that was probably meant by an unknown word, and the remedy. args are the words after it.
func guess(section, word string, args []syntax.Word) (row, string) {
	var names []string
	switch {
	case len(word) > longestGuess:
		return unknownRow(), ""
	case word == ";":
		return unknownRow(), "remove it"
	case commentSign(word):
		return unknownRow(), "begin a comment with #"
	}
	if other := synonym(section, word); other != "" {
		r, _ := find(section, other)
		return r, "did you mean " + quote(other) + "?"
	}
	glued := unknownRow()
	for _, r := range sections()[section] {
		names = append(names, r.keyword)
		if strings.HasPrefix(word, r.keyword) && len(r.keyword) > len(glued.keyword) {
			glued = r
		}
	}
	rest := strings.TrimPrefix(word, glued.keyword)
	value := strings.TrimLeft(rest, ":=")
	if value == "" && len(args) > 0 {
		value = args[0].Text
	}
	value = shown(glued.keyword, value)
	if section == "authentication" { // the value may be a password
		value = map[string]string{"auth_type": "PASS", "auth_pass": "PASSWORD"}[glued.keyword]
	}
	if sign := rest[:len(rest)-len(strings.TrimLeft(rest, ":="))]; sign != "" && glued.keyword != "" {
		return glued, strings.TrimSpace(fmt.Sprintf("remove the %s: write %s %s", quote(sign), glued.keyword, value))
	}
	near := nearest.Word(word, names)
	letters := strings.Trim(rest, "abcdefghijklmnopqrstuvwxyz_-") == ""
	if near == "" && letters && len(args) > 0 && glued.keyword != "" && !glued.block() {
		near = glued.keyword // a value follows, so no space is missing
	}
	if glued.keyword != "" && glued.args != "0" && (near == "" || !letters) && !strings.HasPrefix(rest, "_") {
		return glued, fmt.Sprintf("a space is missing after %s: %s %s", glued.keyword, glued.keyword, value)
	}
	if near != "" {
		r, _ := find(section, near)
		return r, "did you mean " + quote(near) + "?"
	}
	return unknownRow(), ""
}

// synonym replaces a word like "primary" by keepalived's term, or changes the prefix, and returns the result if it is a keyword
// of the section.
func synonym(section, word string) string {
	for _, k := range []string{"vrrp_" + word, strings.TrimPrefix(word, "vrrp_")} { // global_defs has the prefix, an instance has not
		if r, ok := find(section, k); ok && !r.block() {
			return k
		}
	}
	for usual, others := range map[string][]string{
		"master": {"primary", "active", "leader"}, "backup": {"secondary", "standby", "slave", "passive"}, "retry": {"nb_get_retry"}, "virtual_ipaddress": {"vip", "vips", "virtual_ip", "virtual_ips"},
		"auth_pass": {"auth-pass", "password", "passwd", "pass"}, "auth_type": {"type"}, "interface": {"iface", "dev", "nic"}, "virtual_router_id": {"vrid"},
	} {
		for _, o := range others {
			if k := strings.Replace(word, o, usual, 1); k != word {
				if _, ok := find(section, k); ok {
					return k
				}
			}
		}
	}
	return ""
}

// elsewhere returns a remedy if the keyword is valid in another block. It only mentions
// braces if their numbers do not match.
func (l *loader) elsewhere(section, word string) string {
	if section == "guard" && slices.Contains(healthOptions, word) {
		return "put this option on the health line, after the URL"
	}
	home := homes(word)
	around := func(h string) bool { // h is a block that contains this one
		return slices.ContainsFunc(sections()[h], func(r row) bool { return r.inside == section })
	}
	if i := slices.IndexFunc(home, around); i >= 0 {
		home = home[i : i+1]
	}
	switch {
	case len(home) == 0:
		return ""
	case home[0] == "root" && l.uneven:
		return "move it to the top level of the file, or check whether a } is missing above it"
	case home[0] == "root":
		return "move it to the top level of the file"
	}
	if r, _ := find(home[0], word); r.state == "no" && r.note != "" {
		_, remedy, _ := strings.Cut(r.note, ": ")
		return remedy // it would have no effect there either
	}
	where := "it belongs in " + strings.Join(home[:min(len(home), 2)], " or ")
	if l.uneven {
		where += "; check for an extra or missing } above this line"
	}
	return where
}

// repair replaces the unknown keyword of a statement by the one that was meant, so that
// later checks do not report it again.
func (l *loader) repair(n *syntax.Node, r row) {
	word := n.Words[0]
	if rest, ok := strings.CutPrefix(word.Text, r.keyword); ok && r.args != "0" && strings.Trim(rest, ":=") != "" {
		name := syntax.Word{Text: rest, Pos: word.Pos, Via: word.Via, Width: len([]rune(rest))}
		name.Pos.Col += len([]rune(r.keyword))
		word.Width = len([]rune(r.keyword))
		n.Words = slices.Insert(n.Words, 1, name)
	}
	word.Text = r.keyword
	n.Words[0] = word
}
