package syntax

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

// source is a file that is being read.
type source struct {
	name  string // for findings
	path  string // in the file system of Options, in the form that io/fs requires
	depth int    // 0 for the main file
	lines []string
	next  int    // index of the next line
	queue []item // text to read before the next line; the last item comes first
}

// dir returns the absolute directory of the file. It is the value of ${_PWD}, and the start of relative includes.
func (s *source) dir() string { return path.Dir("/" + s.path) }

// eof returns the position after the last line.
func (s *source) eof() Pos {
	n := max(len(s.lines), 1)
	col := 1
	if len(s.lines) > 0 {
		col = utf8.RuneCountInString(s.lines[n-1]) + 1
	}
	return Pos{File: s.name, Line: n, Col: col}
}

// refusalError says that a file is beyond a limit, or no text that can be read. That is an error wherever the file is named.
type refusalError struct{ why, remedy string }

func (e refusalError) Error() string { return e.why }

// remedyFor returns the remedy of a refusalError, and for any other error the given one.
func remedyFor(err error, other string) string {
	if refused, is := errors.AsType[refusalError](err); is {
		return refused.remedy
	}
	return other
}

// divide is the remedy for a configuration that is too large.
const divide = "check that this is the right file, or split the configuration across several pairs of hosts"

// open reads the file at fspath and makes it the current source.
func (l *lexer) open(name, fspath string, depth int) error {
	lines, ok := l.files[fspath]
	if !ok {
		if len(l.files) >= maxFiles {
			return refusalError{fmt.Sprintf("the configuration consists of more than %d files", maxFiles), "merge some included files"}
		}
		var err error
		if lines, err = l.readLines(name, fspath); err != nil {
			return err
		}
		l.files[fspath] = lines
	}
	l.report.note(name, lines)
	l.stack = append(l.stack, &source{name: name, path: fspath, depth: depth, lines: lines})
	return nil
}

// readLines reads the lines of a file.
func (l *lexer) readLines(name, fspath string) ([]string, error) {
	f, err := l.opt.FS.Open(fspath)
	if err != nil {
		return nil, unwrapPath(err)
	}
	defer func() { _ = f.Close() }() // read-only, so an error does not matter
	var data bytes.Buffer
	room := int64(maxTotalBytes - l.size)
	if st, err := f.Stat(); err == nil && st.IsDir() {
		return nil, errors.New("is a directory")
	} else if err == nil {
		data.Grow(int(min(max(st.Size(), 0), room)) + bytes.MinRead)
	}
	if _, err := data.ReadFrom(io.LimitReader(f, room+1)); err != nil {
		return nil, unwrapPath(err)
	}
	switch l.size += data.Len(); {
	case l.size > maxTotalBytes:
		return nil, refusalError{"the configuration files add up to more than 64 MiB", divide}
	case isUTF16(data.Bytes()):
		return nil, refusalError{"the file is saved as UTF-16", "save it as UTF-8: iconv -f UTF-16 -t UTF-8"}
	}
	return l.split(name, data.String())
}

// isUTF16 reports whether a file begins with the byte order mark of UTF-16, or with ASCII characters in that encoding.
func isUTF16(data []byte) bool {
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) {
		return true
	}
	const look = 16
	return len(data) >= look && bytes.Count(data[:look], []byte{0}) == look/2 && !bytes.Contains(data[:look], []byte{0, 0})
}

// split returns the lines of a file. They end with LF or CR LF, unless most of them end with CR alone.
func (l *lexer) split(name, data string) ([]string, error) {
	if feeds := strings.Count(data, "\n"); strings.Count(data, "\r") > 2*feeds+1 {
		data = strings.NewReplacer("\r", "\n").Replace(strings.ReplaceAll(data, "\r\n", "\n"))
		l.report.Add(Finding{
			Pos: Pos{File: name, Line: 1, Col: 1}, Severity: Warning,
			Text: "the lines of this file end with CR alone, without LF: solovip reads them as intended, " +
				"but keepalived reads them as one line",
			Remedy: "save the file with Unix (LF) line endings",
		})
	}
	if l.listed += strings.Count(data, "\n"); l.listed > max(l.opt.MaxLines, defaultMaxLines) {
		why := fmt.Sprintf("the configuration files add up to more than %d lines", max(l.opt.MaxLines, defaultMaxLines))
		return nil, refusalError{why, divide}
	}
	lines := strings.Split(data, "\n")
	if lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	for i := range lines {
		lines[i] = strings.TrimSuffix(lines[i], "\r")
	}
	return lines, nil
}

// unwrapPath removes the path from an error of io/fs, because findings name the file themselves.
func unwrapPath(err error) error {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err
	}
	return err
}

// physical returns the next line of src without its comment. goesOn reports whether a definition would
// continue in the line after it.
func (l *lexer) physical(src *source) (t text, goesOn bool) {
	raw := src.lines[src.next]
	src.next++
	pos := Pos{File: src.name, Line: src.next, Col: 1}
	indent := 0
	for indent < len(raw) && isBlank(raw[indent]) {
		indent++
	}
	t, end := l.clean(src, raw[indent:min(len(raw), indent+maxLineBytes)], Pos{File: pos.File, Line: pos.Line, Col: 1 + indent})
	l.work.lines++
	l.work.addText(text{s: raw, spans: t.spans})
	l.checkLength(t, raw, indent+end, pos)
	if _, hidden, _ := strings.Cut(raw[indent+end:], "\r"); strings.Trim(hidden, blanks) != "" {
		l.report.Add(Finding{
			Pos: pos, Severity: Warning,
			Text: "this comment contains a carriage return (CR), which does not end the line: " +
				"the text after the CR is still part of the comment",
			Remedy: "save the file with Unix (LF) line endings",
		})
	}
	if i := strings.IndexByte(t.s, 0); i >= 0 {
		if strings.Trim(t.s[i:], blanks+"\x00") != "" {
			l.report.Add(Finding{
				Pos: pos, Severity: l.loss(t), Text: "this line contains a NUL byte: keepalived drops the text after that byte",
				Remedy: "rewrite the line; the file may be damaged, or may not be a text file",
			})
		}
		t = t.slice(0, i)
	}
	t = t.trim()
	goesOn = strings.HasSuffix(text{s: raw}.trim().s, `\`) || strings.HasSuffix(t.s, `\`)
	return t, goesOn
}

// loss returns the severity of a mistake that makes keepalived lose a line or a part of it.
func (l *lexer) loss(t text) Severity {
	if !strings.ContainsAny(t.s, "{}") && l.mild(keyword(t)) {
		return Warning
	}
	return Error
}

// mild reports whether it is only a warning if keepalived alone loses a statement with that keyword.
func (l *lexer) mild(keyword string) bool {
	return l.opt.Harmless(keyword) && !slices.Contains(l.opt.Agreed, keyword)
}

// keyword returns the first word of a line; empty: there is none.
func keyword(t text) string {
	words := strings.Fields(t.s)
	if len(words) == 0 {
		return ""
	}
	return words[0]
}

// checkLength reports a line that is too long for keepalived, which reads the excess as a line of its own. That does
// no harm in a comment, unless a brace in it ends a block. end is the offset where the comment begins.
func (l *lexer) checkLength(t text, raw string, end int, pos Pos) {
	if len(raw) <= keepalivedLine {
		return
	}
	statement := strings.TrimRight(raw[:end], blanks)
	tooLong := len(t.s) >= maxLineBytes && strings.Trim(raw[end:], blanks) != ""
	if tooLong {
		statement = strings.TrimRight(raw, blanks)
	}
	f := Finding{
		Pos: pos, Width: 1, Severity: l.loss(t),
		Text: fmt.Sprintf("this line of %d bytes is too long: keepalived reads everything after byte %d as a separate line",
			len(statement), keepalivedLine),
		Remedy: "split the line, or shorten it with a definition ($NAME=...)",
	}
	switch again := (end/keepalivedLine + 1) * keepalivedLine; { // where keepalived no longer sees a comment
	case tooLong:
		f.Severity = Error // the rest is not read here either
	case splitsWell(statement):
		if !l.inside || again >= len(raw) || !strings.ContainsAny(raw[again:], "{}") {
			return
		}
		f.Text = fmt.Sprintf("this comment contains a brace after byte %d, where keepalived splits the line: "+
			"keepalived reads it as a real brace", again)
		f.Remedy, f.Severity = "split the comment into shorter lines", Error
	}
	l.report.Add(f)
}

// splitsWell reports whether a statement means the same after keepalived has split it: there are only blanks on one side
// of each split, or a brace is next to it.
func splitsWell(statement string) bool {
	for at := keepalivedLine; at < len(statement); at += keepalivedLine {
		before, after := strings.TrimRight(statement[:at], blanks), strings.TrimLeft(statement[at:], blanks)
		if before == "" {
			continue
		}
		directive := strings.ContainsRune("$@~", rune(strings.TrimLeft(before, blanks)[0])) // it is about the whole line
		quoted := strings.Count(before, `"`)%2 == 1
		if directive || quoted || !strings.ContainsAny(before[len(before)-1:]+after[:1], "{}") {
			return false
		}
	}
	return true
}

// clean removes the comment from a line and replaces characters that only look like the right ones. It also
// returns the offset where the comment begins, or the length of the line.
//
// A comment starts at # or ! outside double quotes. A backslash before the # or ! prevents that and is removed.
// All other backslashes stay. The character after one has no special meaning, so \" does not end a quote here.
// Single quotes have no effect. A statement loses its comment a second time: see [lexer.uncommented].
func (l *lexer) clean(src *source, raw string, pos Pos) (t text, end int) {
	if raw != "" && isPlain(raw) { // most lines; a large site has 200,000
		t = text{s: raw, spans: l.spans.take(1)}
		t.spans[0].pos = pos
		return t, len(raw)
	}
	b := builder{pos: pos}
	var odd []oddity
	quote := rune(0) // the type of the open double quote: '"' or '\u201c'
	for end < len(raw) {
		r, size, encoding := character(raw[end:], quote == '"')
		as, name := raw[end:end+size], ""
		switch {
		case r == '\\' && end+1 < len(raw) && strings.IndexByte(`#!"\`, raw[end+1]) >= 0:
			if quote == 0 && (raw[end+1] == '#' || raw[end+1] == '!') {
				b.skip()
			} else {
				b.add(`\`)
			}
			b.add(raw[end+1 : end+2])
			end += 2
			continue
		case r == '"' && quote == 0:
			quote = r
		case r == '"':
			quote = 0
		default:
			name, as = lookalike(r, as, quote == '"')
		}
		if name != "" {
			odd = append(odd, oddity{
				r: r, name: name + encoding, first: Pos{File: pos.File, Line: pos.Line, Col: b.pos.Col}, count: 1,
				mild: (as == " " || as == "") && strings.TrimSpace(raw[end+size:]) == "",
			})
			if as == `"` && quote == 0 {
				quote = '\u201c'
			} else if as == `"` {
				quote = 0
			}
		}
		if quote == 0 && (as == "#" || as == "!") {
			break
		}
		b.addAs(as)
		for range utf8.RuneCountInString(raw[end:end+size]) - 1 { // each byte of another encoding has a column
			b.skip()
		}
		end += size
	}
	t = b.text()
	for i := range odd {
		odd[i].mild = l.loss(t) == Warning || odd[i].mild && !slices.Contains(l.opt.Agreed, keyword(t))
	}
	// In a line without a statement they do no harm, unless keepalived finds a brace after a fullwidth number sign.
	if t.trim().s != "" || end < len(raw) && raw[end] >= utf8.RuneSelf && strings.ContainsAny(raw, "{}") {
		l.note(src, odd)
	}
	return t, end
}

// isPlain reports whether the lexer keeps each character of a text as it is.
func isPlain(s string) bool {
	for _, c := range []byte(s) {
		if !plainBytes[c] {
			return false
		}
	}
	return true
}

// plainBytes are the tab and printable ASCII, without the signs of escapes, quotes, comments and directives.
var plainBytes = func() (plain [256]bool) { //nolint:gochecknoglobals // a table
	for c := ' '; c <= '~'; c++ {
		plain[c] = !strings.ContainsRune(`\"#!$@~`, c)
	}
	plain['\t'] = true
	return plain
}()

// uncommented removes the comment from a line after its definitions were replaced. So keepalived 2.2.7 cuts a\#b to
// a, because [lexer.clean] has removed the backslash, and a${_HASH}b as well. Only double quotes prevent that, and
// \${_HASH}.
func (l *lexer) uncommented(t text) text {
	quoted := false
	for i := 0; i < len(t.s); i++ {
		switch c := t.s[i]; {
		case c == '\\' && i+1 < len(t.s) && strings.IndexByte(`#!"\`, t.s[i+1]) >= 0:
			if !quoted && (t.s[i+1] == '#' || t.s[i+1] == '!') {
				t = t.slice(0, i).join(t.slice(i+1, len(t.s)))
			} else {
				i++
			}
		case c == '"':
			quoted = !quoted
		case !quoted && (c == '#' || c == '!'):
			pos, via := t.at(i)
			l.report.Add(Finding{
				Pos: pos, Via: via, Severity: Warning,
				Text:   fmt.Sprintf("a comment begins at this %c, as in keepalived: the text after it is ignored", c),
				Remedy: fmt.Sprintf(`remove the ignored text, or put the value in double quotes on all nodes, as in "a%cb"`, c),
			})
			return t.slice(0, i).trim()
		}
	}
	return t
}

// builder builds a text from the characters of one line.
type builder struct {
	pos   Pos // position of the next character
	s     strings.Builder
	spans []span
	gap   bool // a character was skipped, so the next one needs a new span
}

// add appends one character of the source.
func (b *builder) add(s string) { b.addAs(s) }

// addAs appends the replacement for one character of the source: one character or none.
func (b *builder) addAs(s string) {
	if s == "" {
		b.skip()
		return
	}
	if b.gap || b.spans == nil {
		b.spans = append(b.spans, span{off: b.s.Len(), pos: b.pos})
		b.gap = false
	}
	b.s.WriteString(s)
	b.pos.Col++
}

// skip skips one character of the source.
func (b *builder) skip() {
	b.pos.Col++
	b.gap = true
}

func (b *builder) text() text { return text{s: b.s.String(), spans: b.spans} }
