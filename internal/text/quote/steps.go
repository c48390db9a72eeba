package quote

import "strings"

// Steps splits the remedy for a problem into its steps, so that a screen can show one on each line. Steps are separated by "; ". A
// semicolon inside parentheses, or inside a single-quoted shell word, does not end a step.
func Steps(remedy string) (steps []string) {
	start := 0
	depth := 0
	quoted := false
	for i, r := range remedy {
		beginsWord := i == 0 || remedy[i-1] == ' '
		switch {
		case r == '\'':
			quoted = !quoted && beginsWord // an apostrophe within a word opens nothing
		case quoted:
		case r == '(':
			depth++
		case r == ')':
			depth = max(0, depth-1)
		case depth == 0 && strings.HasPrefix(remedy[i:], "; "):
			steps = append(steps, remedy[start:i])
			start = i + len("; ")
		}
	}
	if start < len(remedy) {
		steps = append(steps, remedy[start:])
	}
	return steps
}
