// Package pcre searches pages with regular expressions in the syntax of PCRE2, which keepalived uses. The engine is
// github.com/dlclark/regexp2. It backtracks, so a search has limits in time and memory, and ends with an error at them.
//
// The engine has the syntax of .NET and RE2. translate.go rewrites what PCRE2 spells differently. What the engine lacks is an
// error, never another meaning: recursion, (?| and verbs such as (*SKIP). Text is UTF-8, and any other byte is the character
// with its number.
//
//	re, err := pcre.Compile(`state: (?!ill)`)
//	...
//	at, err := re.Index(page)
//
// Start reading at [Compile].
package pcre
