package syntax

import (
	"cmp"
	"fmt"
	"slices"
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
		times := "once in this file"
		if o.count > 1 {
			times = fmt.Sprintf("%d times in this file, first here", o.count)
		}
		_, as := lookalike(o.r, "", false)
		f := Finding{Pos: o.first, Text: fmt.Sprintf("a %s (U+%04X), %s: ", o.name, o.r, times)}
		if o.name[0] == 'i' {
			f.Text = "an" + f.Text[1:]
		}
		if o.mild || minor(o) { // it is read as intended, and keepalived usually drops no more than the word before it
			f.Severity = Warning
		}
		const notAs = "keepalived does not treat it as a "
		switch as {
		case " ":
			f.Text += notAs + "blank, so words run together"
			f.Remedy = "pasted from a web page: replace it by a plain space"
		case "":
			f.Text += "it becomes part of the word beside it"
			f.Remedy = "delete it"
			if o.r == '\ufeff' {
				f.Remedy += ": save the file as UTF-8 without a byte order mark"
			}
		case `"`, "'":
			f.Text += notAs + "quote, so the text is split at its blanks"
			f.Remedy = "typographic quotes, pasted from a web page or a word processor: write " + as + " instead"
		default:
			f.Text += notAs + fmt.Sprintf("%q", as)
			f.Remedy = fmt.Sprintf("written with an input method for Chinese or Japanese: write %s instead", as)
		}
		l.report.Add(f)
	}
}
