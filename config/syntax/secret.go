package syntax

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// secretWords matches the words before a password, even if misspelled: keywords, or arguments of a program.
// urlUser matches the part of a URL that may contain a password.
//
//nolint:gochecknoglobals // patterns
var (
	secretWords = Pattern(`(?i)(?:auth[_-]?)?pas+_?w(?:o?r?d)?|auth[_-]?pas+|pas+phrase|(?-i:(?:\b|_)pas+\b)|secret|community`)
	urlUser     = Pattern(`://[^/\s"@]*@`)
)

// secretValues match secrets in commands and URLs, each in its first group. Unlike after secretWords, the text behind them is
// not secret.
var secretValues = []func() *regexp.Regexp{ //nolint:gochecknoglobals // a table
	Pattern(`(?:^|\s)-p['"]?([^\s'"/-][^\s'"]*)`),                                                          // mysqladmin -phunter2
	Pattern(`(?:^|\s)-[pP]\s+['"]?([^\s'"/-][^\s'"]*)`),                                                    // sshpass -p hunter2
	Pattern(`redis-cli\s.*?-a\s*['"]?([^\s'"]+)`),                                                          // redis-cli -a hunter2
	Pattern(`(?:^|\s)(?:-[uU]|--(?:proxy-)?user)[\s=]*['"]?[^\s'":%/]*[:%]([^\s'"]+)`),                     // curl -u root:hunter2
	Pattern(`(?i)(?:token|key|auth|sig|signature|credentials?|pwd?|pin)=['"]?([^\s'"&;]+)`),                // /health?token=hunter2
	Pattern(`(?i)\s--?[a-z-]*(?:token|key|auth|credentials?)\s+['"]?([^\s'"/-][^\s'"]*)`),                  // check --api-key hunter2
	Pattern(`(?i)(?:authorization|[a-z-]*(?:token|key|auth)):\s*(?:(?:bearer|basic|token)\s+)?([^\s'"]+)`), // curl -H "X-Token: hunter2"
	Pattern(`://[^\s'"]*?/([\w:-]{20,})`),                                                                  // https://hooks.example.com/T0/Zx81...

	// The user and the query of a health URL, even if it is not valid.
	Pattern(`\bhealth\s+"?(?:\w+:/+)?([^\s/"]\S*)@`),
	Pattern(`\bhealth\s+"?(?i:h)\w+:/[^\s?]*\?([^\s"]+)`),
}

// hideValues replaces the secrets that secretValues match by stars. It also returns them.
func hideValues(text string) (string, []string) {
	var found []string
	for _, re := range secretValues {
		for _, at := range re().FindAllStringSubmatchIndex(text, -1) {
			if value := text[at[2]:at[3]]; strings.Trim(value, "0123456789*") != "" { // not a port, and not hidden already
				found = append(found, value)
				text = text[:at[2]] + strings.Repeat("*", len(value)) + text[at[3]:]
			}
		}
	}
	return text, found
}

// Secrets returns the words that may be passwords, also those that come from a definition. It has to be called
// before the words are changed.
func (t *Tree) Secrets() []Word {
	s := secrets{before: make(map[string]bool)}
	for _, n := range t.Nodes {
		s.add(n, "")
	}
	return s.words
}

// secrets collects words that may be passwords.
type secrets struct {
	words  []Word
	before map[string]bool // keywords: whether secretWords matches. A file has few different ones.
}

// add adds the secrets of a statement.
func (s *secrets) add(n *Node, block string) {
	keyword := n.Keyword()
	before, known := s.before[keyword]
	if !known {
		before = strings.ContainsAny(keyword, "pPsSyY") && secretWords().MatchString(keyword[:min(len(keyword), keepalivedLine)]) // the first test saves time
		s.before[keyword] = before
	}
	switch {
	case len(n.Words) == 0:
	case strings.HasPrefix(block, "auth") && block != "auth_hmac", strings.HasPrefix(keyword, "auth") && !n.Block:
		n.authSecrets(&s.words)
	case block == "auth_hmac", keyword == "key" && len(n.Words) > 2, strings.HasPrefix(keyword, "auth_hmac"):
		n.keySecrets(&s.words)
	case before, inPlaceOfFile(block, keyword), n.failedDefinition(block):
		s.words = append(s.words, n.Args()...)
	}
	for _, c := range n.Children {
		s.add(c, keyword)
	}
}

// keyless matches the words of auth_hmac that are no secret. Any other word may be a key, even in the place of a keyword.
var keyless = Pattern(`^(?:auth_hmac|key|active_key|mode|anti_replay|time_window|enforce|permissive|receive-only|time|monotonic|\d{1,4}|file:/.*)$`) //nolint:gochecknoglobals // a pattern

// keySecrets adds the secrets of a statement of auth_hmac.
func (n *Node) keySecrets(out *[]Word) {
	setting := slices.Contains([]string{"mode", "anti_replay", "time_window"}, n.Keyword())
	for _, w := range n.Words {
		if !keyless().MatchString(w.Text) && (!setting || len(w.Text) > len("receive-only")) { // a misspelled value is shown
			*out = append(*out, w)
		}
	}
}

// keyStart matches a line up to a key of auth_hmac, even if it could not be split into words. Its group says that a file has the key.
var keyStart = Pattern(`\bkey\W+\d+(\s+"?file:[/$])?|\bhex:`) //nolint:gochecknoglobals // a pattern

// failedDefinition reports whether a statement was probably meant as $NAME=VALUE. Nothing tells what the value is for.
func (n *Node) failedDefinition(block string) bool {
	return strings.HasPrefix(n.Keyword(), "$") && len(n.Words) > 1 && (block == "" && !n.Block || strings.HasPrefix(n.Words[1].Text, "="))
}

// inPlaceOfFile reports whether somebody has probably written a key or a token itself, where the name of its file belongs.
func inPlaceOfFile(block, keyword string) bool {
	return (block == "api" || block == "cluster") && !strings.HasSuffix(keyword, "file") && (strings.Contains(keyword, "token") || strings.HasPrefix(keyword, "key"))
}

// authWord matches a keyword of authentication, even if misspelled, with a sign after it. authType matches the values
// of auth_type.
//
//nolint:gochecknoglobals // patterns
var (
	authWord = Pattern(`^(?i)(?:auth[_-]?)?(?:type|pas+(?:_?w(?:o?r?d)?)?)(?:[:=]+|$)`)
	authType = Pattern(`^(?i)(?:PASS|AH|\|)+$`)
)

// authSecrets adds the secrets of a statement in a block for authentication. Every word may be one, because the
// keyword may be missing, or the values of two lines may be exchanged.
func (n *Node) authSecrets(out *[]Word) {
	words := slices.Clone(n.Words)
	if at := authWord().FindString(words[0].Text); at != "" && (len(words) > 1 || at != words[0].Text) {
		words[0].Text = words[0].Text[len(at):]
		words[0].Pos.Col += len(at)
	}
	behind := n.Words[len(n.Words)-1]
	behind.Pos.Col += behind.Width
	*out = append(*out, behind) // a comment may have an old password
	for _, w := range words {
		if w.Text != "" && w.Text != "auth_type" && w.Text != "auth_pass" && !authType().MatchString(w.Text) {
			*out = append(*out, w)
		}
	}
}

// Hide replaces the secrets by stars in all findings, both in their texts and in the source lines.
func (r *Report) Hide(secrets []Word) {
	start := make(map[Pos]int) // the byte offset of the first secret in a line; the column of Pos is 0
	for _, w := range secrets {
		line := Pos{File: w.Pos.File, Line: w.Pos.Line}
		if lines := r.lines[line.File]; line.Line >= 1 && line.Line <= len(lines) {
			at := byteAt(lines[line.Line-1], w.Pos.Col)
			if before, ok := start[line]; !ok || at < before {
				start[line] = at
			}
		}
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		for _, text := range []*string{&f.Text, &f.Remedy, &f.Line} {
			*text = urlUser().ReplaceAllStringFunc(*text, func(s string) string { return "://" + stars(s[3:len(s)-1]) + "@" })
		}
		hideIn(f)
		from, ok := start[Pos{File: f.Pos.File, Line: f.Pos.Line}]
		if at := secretWords().FindStringIndex(f.Line); at != nil && (!ok || at[1] < from) {
			from, ok = at[1], true
		}
		if at := keyStart().FindStringSubmatchIndex(f.Line); at != nil && at[2] < 0 && (!ok || at[1] < from) {
			from, ok = at[1], true
		}
		if !ok || from > len(f.Line) {
			continue
		}
		parts := strings.FieldsFunc(withoutComment(f.Line, from), func(c rune) bool { return strings.ContainsRune(" \t\"'{}=@;,", c) })
		slices.SortFunc(parts, func(a, b string) int { return len(b) - len(a) })
		parts = slices.DeleteFunc(parts, func(p string) bool {
			return authType().MatchString(p) || p == "auth_type" || p == "auth_pass" || p == "$"
		})
		for _, part := range parts {
			f.Text, f.Remedy = without(f.Text, part), without(f.Remedy, part)
		}
		f.Line = f.Line[:from] + stars(f.Line[from:])
	}
}

// withoutComment returns a line from an offset up to what is certainly a comment. No finding quotes that.
func withoutComment(line string, from int) string {
	if at := commentStart().FindStringIndex(line); at != nil {
		return line[from:max(from, at[1]-1)]
	}
	return line[from:]
}

// commentStart matches a line up to the sign of its comment, unless a quote comes first.
var commentStart = Pattern(`^[^"']*?\s[#!]`) //nolint:gochecknoglobals // a pattern

// hideIn replaces secrets of commands and URLs in a finding by stars, also where the text quotes a part of the line.
func hideIn(f *Finding) {
	line, found := hideValues(f.Line)
	f.Line = line
	for _, text := range []*string{&f.Text, &f.Remedy} {
		*text, _ = hideValues(*text)
		for _, value := range found {
			*text = without(*text, value)
		}
	}
}

// Hidden returns a text, for example the path of a URL, with its secrets replaced by stars: certain values, and
// everything after a word for a password.
func Hidden(text string) string {
	text, _ = hideValues(urlUser().ReplaceAllString(text, "://***@"))
	if at := secretWords().FindStringIndex(text); at != nil {
		return text[:at[1]] + stars(text[at[1]:])
	}
	return text
}

// stars replaces all characters except blanks by stars.
func stars(s string) string {
	return strings.Map(func(c rune) rune {
		if c == ' ' || c == '\t' {
			return c
		}
		return '*'
	}, s)
}

// byteAt returns the byte offset of a column. Columns are counted in characters, starting at 1.
func byteAt(line string, col int) int {
	for i := range line {
		if col--; col <= 0 {
			return i
		}
	}
	return len(line)
}

// shortSecret is the minimum length of a word that is replaced anywhere in a quoted text. Shorter words may be part of
// other words, so they are replaced only at its beginning.
const shortSecret = 4

// without returns the text of a finding without a part of a secret. Such a text quotes most words of the
// configuration. Outside of quotes only whole words are replaced, and not the one that most findings have anyway.
func without(text, part string) string {
	pieces := strings.Split(text, `"`)
	for i, p := range pieces {
		switch {
		case i%2 == 0 && part != "keepalived":
			pieces[i] = replaceWord(p, part)
		case i%2 == 1 && utf8.RuneCountInString(part) >= shortSecret:
			pieces[i] = strings.ReplaceAll(p, part, "***")
		case i%2 == 1 && strings.HasPrefix(p, part):
			pieces[i] = "***" + p[len(part):]
		}
	}
	return strings.Join(pieces, `"`)
}

// replaceWord replaces a word in a text by stars, but not where it is a part of a longer one.
func replaceWord(text, word string) string {
	letter := func(c rune) bool { return c == '_' || unicode.IsLetter(c) || unicode.IsDigit(c) }
	var b strings.Builder
	for {
		before, after, found := strings.Cut(text, word)
		b.WriteString(before)
		if !found {
			return b.String()
		}
		last, _ := utf8.DecodeLastRuneInString(before)
		next, _ := utf8.DecodeRuneInString(after)
		if letter(last) || letter(next) {
			b.WriteString(word)
		} else {
			b.WriteString("***")
		}
		text = after
	}
}
