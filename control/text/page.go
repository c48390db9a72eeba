package text

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/solovip/solovip/internal/text/quote"
)

// minWidth is the smallest width for lines. A narrower terminal wraps them itself.
const minWidth = 40

// page collects lines of at most width characters.
type page struct {
	out     strings.Builder
	width   int
	verbose bool // a status has the protocol's details
}

func newPage(width int) *page { return &page{width: max(width, minWidth)} }

// line writes the words after the label, and breaks them at the width. Further lines are indented to start below
// the first word.
func (p *page) line(label, words string) {
	indent := utf8.RuneCountInString(label)
	p.out.WriteString(label)
	used := indent
	for i, word := range strings.Fields(clean(words)) {
		size := utf8.RuneCountInString(word)
		switch {
		case i == 0:
		case used+1+size > p.width:
			p.out.WriteString("\n" + strings.Repeat(" ", indent))
			used = indent
		default:
			p.out.WriteByte(' ')
			used++
		}
		p.out.WriteString(word)
		used += size
	}
	p.out.WriteByte('\n')
}

func (p *page) gap() { p.out.WriteByte('\n') }

// table writes rows in columns. Each column is as wide as its widest cell, plus two spaces.
func (p *page) table(rows [][]string) {
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			row[i] = clean(cell)
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(cell)
			line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
		}
		p.out.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}
}

// clean replaces characters that could move the cursor, change colours or break the line.
func clean(s string) string {
	return strings.Map(func(r rune) rune {
		if r == utf8.RuneError || !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, s)
}

// span formats a number of milliseconds: exactly while it is small, then in the two largest units.
func span(ms int64) string {
	if ms < 0 {
		return "never"
	}
	return quote.Milliseconds(ms)
}

// times returns how often something happened.
func times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// since returns the wall time at which something began, and how long ago that was.
func since(now time.Time, ms int64) string {
	if ms < 0 {
		return "an unknown time"
	}
	// A duration of more than 292 years overflows. Such a snapshot is invalid anyway.
	at := now.Add(-time.Duration(min(ms, int64(100*365*24*time.Hour/time.Millisecond))) * time.Millisecond)
	return fmt.Sprintf("%s (%s)", at.Format("2006-01-02 15:04:05"), span(ms))
}
