package quote

import "strings"

// Named replaces "this node" in a node's own words by its name.
func Named(words, node string) string { return strings.ReplaceAll(words, "this node", node) }

// Reason returns a reason that a node gives as a clause that names the node.
func Reason(node, clause string) string {
	named := Named(clause, node)
	if named != clause {
		return named
	}
	return "on " + node + " " + clause
}

// Problem returns the text of a member's problem as a clause that names the member. If the member is not the subject of the text, the
// clause begins with the preposition.
func Problem(preposition, member, text string) string {
	first, rest, _ := strings.Cut(text, " ")
	switch first {
	case "it":
		return member + " " + rest
	case "its":
		return member + "'s " + rest
	}
	return preposition + member + " " + text
}

// WithConsequence returns the text of a problem with one more consequence.
func WithConsequence(text, consequence string) string {
	if strings.Contains(text, ", so ") {
		return text + ", and " + consequence
	}
	return text + ", so " + consequence
}

// Unit returns the first service unit that the output of a program names; empty: it names none.
func Unit(output string) string {
	for word := range strings.FieldsSeq(output) {
		word = strings.TrimRight(word, ":")
		if strings.HasSuffix(word, ".service") {
			return word
		}
	}
	return ""
}
