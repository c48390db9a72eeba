package script

import (
	"slices"
	"strings"
)

// The shells for commands that need one. Bash is used only if other shells do not understand the text.
const (
	sh   = "/bin/sh"
	bash = "/bin/bash"
)

// shellWords are words that have a meaning for a shell at the start of a command.
var shellWords = []string{ //nolint:gochecknoglobals // a table
	"!", ".", ":", "(", "{", "case", "cd", "eval", "exit", "export", "for", "function", "if",
	"return", "set", "source", "trap", "ulimit", "umask", "until", "while",
}

// NeedsShell finds syntax that only a shell understands, outside of single quotes, and returns it together with the
// shell to use. It is careful: like keepalived, it accepts &, | and > inside longer words, as in a URL.
func NeedsShell(text string) (why, with string) {
	if w := shellSyntax(text); w != "" {
		return `"` + w + `"`, bash
	}
	for i, w := range bareWords(text) {
		switch {
		case i == 0 && slices.Contains(shellWords, w):
		case w == "&&", w == "||", w == "|", w == ";", w == "&":
		case len(w) > 1 && strings.HasSuffix(w, ";"):
		case redirects(w):
		case strings.Contains(w, "`"), strings.Contains(w, "$("):
		default:
			continue
		}
		return `"` + w + `"`, sh
	}
	return "", ""
}

// shellSyntax returns the first word that only bash understands, or "".
func shellSyntax(text string) string {
	for i, w := range bareWords(text) {
		switch {
		case w == "[[", strings.HasPrefix(w, "(("), strings.HasPrefix(w, "<("), strings.HasPrefix(w, "&>"):
			return w
		case isSocket(strings.TrimLeft(w, "0123456789&<>")):
			return w
		case i == 0 && (w == "source" || w == "function"):
			return w
		}
	}
	return ""
}

// isSocket reports whether bash would open a network connection for this name.
func isSocket(name string) bool {
	return strings.HasPrefix(name, "/dev/tcp/") || strings.HasPrefix(name, "/dev/udp/")
}

// redirects reports whether a word is a redirection: >file, 2>&1, <file, >>file.
func redirects(w string) bool {
	w = strings.TrimLeft(w, "0123456789&")
	if w == "" || w[0] != '>' && w[0] != '<' {
		return false
	}
	return !strings.HasSuffix(w, ">") || strings.Trim(w, "<>") == ""
}

// bareWords returns the words of a command, without text in single quotes.
func bareWords(text string) []string {
	var b strings.Builder
	quoted := false
	for _, r := range text {
		switch {
		case r == '\'':
			quoted = !quoted
			b.WriteByte('\'') // marks the word as quoted
		case !quoted:
			b.WriteRune(r)
		}
	}
	return strings.Fields(b.String())
}
