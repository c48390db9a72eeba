package quote

import "strings"

// A member describes its own problems in words such as "this node is in standby mode". Shown on another host, that would be misleading. The
// functions here fit such finished text into a sentence that names the member. Their results are only for display.

// Named replaces "this node" in a node's own words by its name.
func Named(words, node string) string { return strings.ReplaceAll(words, "this node", node) }

// Reason rewrites a reason that a node gives about itself so that it names the node: "this node is fenced" becomes "n1 is fenced".
func Reason(node, clause string) string {
	named := Named(clause, node)
	if named != clause {
		return named
	}
	return Problem("on ", node, clause)
}

// Problem returns the text of a member's problem as a clause that names the member. If the member is not the subject of the text, the
// clause begins with the preposition.
func Problem(preposition, member, text string) string {
	sentence, isSubject := WithSubject(member, text)
	if isSubject {
		return sentence
	}
	return preposition + member + " " + text
}

// WithSubject returns the text of a member's problem with the member's name as its subject. It returns false if the text has another
// subject. Older releases begin such a text with "it" or "its".
func WithSubject(member, text string) (string, bool) {
	first, rest, _ := strings.Cut(text, " ")
	switch {
	case first == "it":
		return member + " " + rest, true
	case first == "its":
		return member + "'s " + rest, true
	case strings.HasPrefix(text, "this node"):
		return Named(text, member), true
	}
	return text, first == member || first == member+"'s"
}

// WithConsequence appends a consequence to the text of a problem, with ", so", or with ", and" if the text already has a consequence.
func WithConsequence(text, consequence string) string {
	if strings.Contains(text, ", so ") {
		return text + ", and " + consequence
	}
	return text + ", so " + consequence
}

// Unit returns the first systemd service, such as nginx.service, that a program's output names, or "" if it names none.
func Unit(output string) string {
	for word := range strings.FieldsSeq(output) {
		word = strings.TrimRight(word, ":")
		if strings.HasSuffix(word, ".service") {
			return word
		}
	}
	return ""
}
