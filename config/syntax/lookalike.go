package syntax

import (
	"cmp"
	"fmt"
	"slices"
	"unicode/utf8"
)

// oddity is a character that only looks like the right one, with its count in one file. It is reported once,
// because a page of errors caused by it would hide the cause.
type oddity struct {
	r     rune
	name  string
	first Pos
	count int
	mild  bool // it only occurs at the end of lines, and in statements that are harmless to lose
}

// lookalike returns a description of r if it is a character that is easily confused with another one when
// text is pasted, and the character that was meant. Inside plain double quotes, typographic quotes and
// fullwidth characters are normal text.
func lookalike(r rune, s string, quoted bool) (name, as string) {
	if r < 0x80 {
		return "", s
	}
	switch r {
	case 0x00a0:
		return "no-break space", " "
	case 0x1680, 0x202f, 0x205f, 0x2000, 0x2001, 0x2002, 0x2003, 0x2004,
		0x2005, 0x2006, 0x2007, 0x2008, 0x2009, 0x200a:
		return "typographic space", " "
	case 0x3000:
		return "ideographic space", " "
	case 0xfeff:
		return "byte order mark", ""
	case 0x200b, 0x200c, 0x200d, 0x2060:
		return "invisible character", ""
	}
	if quoted {
		return "", s
	}
	switch r {
	case 0x201c, 0x201d, 0x201e, 0x201f, 0xff02:
		return "typographic quote", `"`
	case 0x2018, 0x2019, 0x201a, 0x201b, 0xff07:
		return "typographic quote", "'"
	case 0xff5b:
		return "fullwidth brace", "{"
	case 0xff5d:
		return "fullwidth brace", "}"
	case 0xff03:
		return "fullwidth number sign", "#"
	case 0xff01:
		return "fullwidth exclamation mark", "!"
	}
	return "", s
}

// legacy has the look-alikes as they are saved in GBK, which has two bytes for them, and in Latin-1 or Windows-1252.
var legacy = map[string]rune{ //nolint:gochecknoglobals // a table
	"\xa1\xa1": 0x3000, "\xa1\xb0": 0x201c, "\xa1\xb1": 0x201d, "\xa1\xae": 0x2018, "\xa1\xaf": 0x2019,
	"\xa3\xa1": 0xff01, "\xa3\xa2": 0xff02, "\xa3\xa3": 0xff03, "\xa3\xfb": 0xff5b, "\xa3\xfd": 0xff5d,
	"\xa0": 0x00a0, "\x93": 0x201c, "\x94": 0x201d, "\x91": 0x2018, "\x92": 0x2019,
}

// character returns the first character of s and its length in bytes. If it is a look-alike that is not in UTF-8, encoding
// has words for the finding. In plain double quotes such bytes are just text.
func character(s string, quoted bool) (r rune, size int, encoding string) {
	if r, size = utf8.DecodeRuneInString(s); r != utf8.RuneError || size > 1 || quoted {
		return r, size, ""
	}
	pair := s[:min(2, len(s))]
	switch {
	case len(pair) == 2 && legacy[pair] != 0:
		return legacy[pair], 2, " in GBK"
	case legacy[s[:1]] != 0:
		return legacy[s[:1]], 1, " in Latin-1"
	case len(pair) == 2 && pair[1] >= utf8.RuneSelf: // the second byte of a Chinese character is no look-alike
		return r, 2, ""
	}
	return r, 1, ""
}

// note counts the oddities of a line.
func (l *lexer) note(src *source, odd []oddity) {
	for _, n := range odd {
		i := slices.IndexFunc(l.odd, func(o *oddity) bool { return o.name == n.name && o.first.File == src.name })
		if i < 0 {
			l.odd = append(l.odd, &n)
			continue
		}
		l.odd[i].count++
		l.odd[i].mild = l.odd[i].mild && n.mild
	}
}

// reportOddities adds one finding for each type of oddity in each file. minor reports whether an oddity costs keepalived no more
// than a block that can be missed.
func (l *lexer) reportOddities(minor func(*oddity) bool) {
	slices.SortStableFunc(l.odd, func(a, b *oddity) int { return cmp.Compare(b.count, a.count) })
	for _, o := range l.odd {
		times := "appears once in this file"
		if o.count > 1 {
			times = fmt.Sprintf("appears %d times in this file, first here", o.count)
		}
		_, as := lookalike(o.r, "", false)
		f := Finding{Pos: o.first, Mistake: !o.mild, Text: fmt.Sprintf("a %s (U+%04X) %s: ", o.name, o.r, times)}
		if o.name[0] == 'i' {
			f.Text = "an" + f.Text[1:]
		}
		if o.mild || minor(o) { // it is read as intended, and keepalived usually drops no more than the word before it
			f.Severity = Warning
		}
		const notAs = "keepalived does not treat it as a "
		switch as {
		case " ":
			f.Text += notAs + "space, so words run together"
			f.Remedy = "replace it with a plain space (it was probably pasted from a web page)"
		case "":
			f.Text += "keepalived reads it as part of the adjacent word"
			f.Remedy = "delete it"
			if o.r == '\ufeff' {
				f.Remedy += " by saving the file as UTF-8 without a byte order mark"
			}
		case `"`, "'":
			f.Text += notAs + "quote, so the text is split at its spaces"
			f.Remedy = "replace it with a plain " + as + " (it was probably pasted from a web page or a word processor)"
		default:
			f.Text += notAs + fmt.Sprintf("%q", as)
			f.Remedy = fmt.Sprintf("replace it with a plain %s (it was probably typed with a Chinese or Japanese input method)", as)
		}
		l.report.Add(f)
	}
}
