package upgrade

import (
	"slices"
	"strings"

	"github.com/solovip/solovip/config/syntax"
)

// These tell text from commands. What they do not know counts as a command: a stop that is missed costs a failover.
//
//nolint:gochecknoglobals // patterns
var (
	// reporting matches commands that send their arguments, or search for them.
	reporting = syntax.Pattern(`^(?:\S*/)?(?:mailx?|sendmail|mutt|curl|wget|[ef]?grep|warn|die|(?:send_?)?(?:alert|mail|msg|message))\s`)
	// message matches a statement that only gives a text to a variable whose name says so.
	message = syntax.Pattern(`^(?i:\w*(?:msg|message|subject|text|body|hint|usage))\s*=\s*(?:"[^"]*"|'[^']*')\s*$`)
	// nesting matches what runs another command within a statement.
	nesting = syntax.Pattern("`" + `|\$\(|\bxargs\b|\|.*\b(?:ba|da)?sh\b`)
	// printedDocument matches the start of a here-document that is printed, sent or ignored, and has the word that ends it.
	printedDocument = syntax.Pattern(`^\s*(?:\S*/)?(?:cat|mailx?|sendmail|logger|wall|:)\s[^<;]*<<-?\s*['"]?(\w+)`)
)

// onlyMentions reports whether the words of a statement are text, whatever they say.
func onlyMentions(statement string) bool {
	isText := reporting().MatchString(statement) || message().MatchString(statement)
	return isText && !nesting().MatchString(statement)
}

// withoutPrintedText returns a script without the here-documents that no shell runs.
func withoutPrintedText(script []line) []line {
	var commands []line
	for i := 0; i < len(script); i++ {
		commands = append(commands, script[i])
		start := printedDocument().FindStringSubmatch(script[i].text)
		if start == nil || nesting().MatchString(script[i].text) {
			continue
		}
		length := slices.IndexFunc(script[i:], func(l line) bool { return strings.TrimSpace(l.text) == start[1] })
		i += max(length, 0)
	}
	return commands
}
