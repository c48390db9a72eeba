package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/lab/verify"
)

// entry is one line of a timeline.
type entry struct {
	at    time.Duration // since the first fault or order
	kind  verify.Kind   // of a mark; empty: an observation
	text  string
	color int
}

const (
	// brief is the longest interruption that a timeline leaves out. The figures include it.
	brief = 10 * time.Millisecond
	// atEnd is how long before the end of a history the last observations may be.
	atEnd = 400 * time.Millisecond
)

// timeline describes a run in order. Times count from the first fault or order.
func timeline(r *Run) []entry {
	h := r.Result.History
	zero := origin(h)
	var entries []entry
	told := map[verify.Kind]entry{
		verify.Fault:  {text: "FAULT: ", color: yellow},
		verify.Heal:   {text: "MENDED: ", color: yellow},
		verify.Order:  {text: "ORDER: ", color: yellow},
		verify.Missed: {text: "MISSED: ", color: red},
		verify.Setup:  {color: faint},
		verify.Ready:  {color: faint},
		verify.Notice: {color: faint},
	}
	for _, m := range h.Marks {
		if e, ok := told[m.Kind]; ok { // what was awaited and happened is shown as an observation
			entries = append(entries, entry{m.At - zero, m.Kind, e.text + m.Text, e.color})
		}
	}
	for _, p := range parts(h) {
		entries = append(entries, r.seen(p, zero)...)
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.at, b.at) })
	return entries
}

// part is the history of one VIP of a run.
type part struct {
	verify.History
	vip   string // its name in sentences
	label string // its name in lanes
}

// parts returns the histories of all VIPs of a run. A single VIP needs no name.
func parts(h verify.History) []part {
	all := h.Parts()
	if len(all) == 1 {
		return []part{{h, "the VIP", "VIP"}}
	}
	named := make([]part, len(all))
	for i, p := range all {
		named[i] = part{p, "the VIP of " + p.Name, p.Name}
	}
	return named
}

// seen describes the observations of one VIP.
func (r *Run) seen(p part, zero time.Duration) []entry {
	var entries []entry
	add := func(at time.Duration, color int, text string) {
		entries = append(entries, entry{at: at - zero, text: text, color: color})
	}
	words := map[verify.Source][2]string{
		verify.ARP:     {"%s answers for " + p.vip, "%s stops answering for " + p.vip},
		verify.Address: {"the kernel of %s has " + p.vip, "the kernel of %s no longer has " + p.vip},
		verify.UDP:     {"the service on %s answers at " + p.vip, "the service on %s stops answering at " + p.vip},
		verify.Service: {"the service on %s has started", "the service on %s has stopped"},
	}
	for _, span := range join(p.Spans) {
		text, ok := words[span.Source]
		if !ok {
			continue
		}
		add(span.From, 0, fmt.Sprintf(text[0], span.Node))
		if span.To < p.End-atEnd {
			add(span.To, 0, fmt.Sprintf(text[1], span.Node))
		}
	}
	for _, src := range []verify.Source{verify.ARP, verify.Address, verify.Service} {
		color := 0
		if r.counts(src) {
			color = red
		}
		for _, s := range verify.Splits(p.History, src) {
			add(s.From, color, r.split(s, p.vip))
		}
	}
	for _, gap := range p.Blind {
		add(gap.From, faint, fmt.Sprintf("the lab stalled for %d ms, and made no %s observations in that time",
			(gap.To-gap.From).Milliseconds(), gap.Source))
	}
	return entries
}

// counts reports whether two nodes that a source saw are two holders. Two kernels may have the VIP if one of them is
// silenced. In that case the verdict has not counted them. If two nodes answered for as long, none was silenced.
func (r *Run) counts(src verify.Source) bool {
	f := r.Verdict.Figures
	return src != verify.Address || f.TwoHolders > f.TwoAnswering || f.TwoAnswering > 0 && f.TwoAnswering >= f.TwoAddressed
}

func (r *Run) split(s verify.Split, vip string) string {
	what := map[verify.Source]string{
		verify.ARP:     "TWO HOLDERS: %s and %s both answer for " + vip + ", for %d ms",
		verify.Address: "TWO HOLDERS: the kernels of %s and %s both have " + vip + ", for %d ms",
		verify.Service: "TWO SERVICES: the guarded service is running on both %s and %s, for %d ms",
	}[s.Source]
	if !r.counts(s.Source) {
		what = "the kernels of %s and %s both have " + vip + ", for %d ms, but its traffic is blocked on one of them"
	}
	return fmt.Sprintf(what, s.Nodes[0], s.Nodes[1], max(1, (s.To-s.From).Milliseconds()))
}

// origin returns the instant from which a timeline counts: the first fault or order. Without one it is the instant at
// which the run was ready, or else the beginning.
func origin(h verify.History) time.Duration {
	for _, m := range h.Marks {
		if m.Kind == verify.Fault || m.Kind == verify.Order {
			return m.At
		}
	}
	for _, m := range h.Marks {
		if m.Kind == verify.Ready {
			return m.At
		}
	}
	return 0
}

// crowded is the largest number of spans that a timeline shows for a lane. If there are more, for example because
// packets are lost, it also leaves out longer interruptions.
const crowded = 20

// join unites spans of the same source and node if only a brief interruption separates them.
func join(spans []verify.Span) []verify.Span {
	type key struct {
		source verify.Source
		node   string
	}
	var order []key
	lanes := make(map[key][]verify.Span)
	for _, s := range spans {
		k := key{s.Source, s.Node}
		if lanes[k] == nil {
			order = append(order, k)
		}
		lanes[k] = append(lanes[k], s)
	}
	var joined []verify.Span
	for _, k := range order {
		lane := bridge(lanes[k], brief)
		for most := 2 * brief; len(lane) > crowded && most < time.Second; most *= 2 {
			lane = bridge(lane, most)
		}
		joined = append(joined, lane...)
	}
	return joined
}

// bridge unites spans of one lane if the interruption between them is not longer than most.
func bridge(spans []verify.Span, most time.Duration) []verify.Span {
	var joined []verify.Span
	for _, s := range spans {
		if n := len(joined); n > 0 && s.From-joined[n-1].To <= most {
			joined[n-1].To = max(joined[n-1].To, s.To)
			continue
		}
		joined = append(joined, s)
	}
	return joined
}

const laneWidth = 72

// The characters in the columns of a lane.
const (
	laneNothing = '.'
	laneHolds   = '#' // answers, or runs
	laneSilent  = '~' // the kernel has the address, but nobody can reach it
	laneTwo     = '!' // another node has it, too
	laneFault   = 'F'
	laneMended  = 'M'
	laneOrder   = 'O'
)

// canvas maps times to columns.
type canvas struct {
	run        *Run
	from, step time.Duration
	width      int
}

func (c canvas) column(at time.Duration) int {
	return min(max(int((at-c.from)/c.step), 0), c.width-1)
}

// row returns an empty row.
func (c canvas) row(empty rune) []rune { return []rune(strings.Repeat(string(empty), c.width)) }

// draw marks the times in which a source saw a node.
func (c canvas) draw(row []rune, h verify.History, node string, src verify.Source, mark rune) {
	for _, s := range h.Spans {
		if s.Source != src || s.Node != node || s.To < c.from {
			continue
		}
		to := s.To
		if to >= h.End-atEnd {
			to = h.End // the answers to the last questions were still missing
		}
		for i := c.column(s.From); i <= c.column(to); i++ {
			row[i] = mark
		}
	}
}

// two marks the times in which a source saw a node and another one.
func (c canvas) two(row []rune, h verify.History, node string, src verify.Source) {
	if !c.run.counts(src) {
		return
	}
	for _, s := range verify.Splits(h, src) {
		if (s.Nodes[0] == node || s.Nodes[1] == node) && s.To >= c.from {
			for i := c.column(s.From); i <= c.column(s.To); i++ {
				row[i] = laneTwo
			}
		}
	}
}

// lanes draws a run from shortly before the first fault to its end. For each node it shows, column by column, when the
// node had the VIPs and when its service ran.
func lanes(r *Run, width int) []string {
	h := r.Result.History
	zero := origin(h)
	c := canvas{run: r, from: max(0, zero-time.Second), width: width}
	c.step = max((h.End-c.from)/time.Duration(width), time.Millisecond)

	marks := map[verify.Kind]rune{verify.Fault: laneFault, verify.Heal: laneMended, verify.Order: laneOrder}
	events := c.row(' ')
	for _, m := range h.Marks {
		if mark, ok := marks[m.Kind]; ok {
			events[c.column(m.At)] = mark
		}
	}
	rows := []string{
		"seconds     " + ruler(zero, c.from, c.step, width),
		"events      " + strings.TrimRight(string(events), " "),
	}
	for _, node := range h.Nodes {
		name := node // only in the first line
		line := func(label string, row []rune) {
			rows = append(rows, fmt.Sprintf("%-4s%-7.7s %s", name, label, string(row)))
			name = ""
		}
		for _, p := range parts(h) {
			vip := c.row(laneNothing)
			c.draw(vip, p.History, node, verify.Address, laneSilent)
			c.draw(vip, p.History, node, verify.ARP, laneHolds)
			c.two(vip, p.History, node, verify.Address)
			c.two(vip, p.History, node, verify.ARP)
			line(p.label, vip)
		}
		service := c.row(laneNothing)
		c.draw(service, h, node, verify.Service, laneSilent)
		c.draw(service, h, node, verify.HTTP, laneHolds)
		c.draw(service, h, node, verify.UDP, laneHolds)
		c.two(service, h, node, verify.Service)
		line("service", service)
	}
	return append(rows,
		"            # answers for the VIP  ~ has it, but is silent  ! two holders  . does not have it  F fault  M fault ends  O command")
}

// ruler numbers the columns in seconds from zero, as far as there is room.
func ruler(zero, from, step time.Duration, width int) string {
	row := []byte(strings.Repeat(" ", width+8))
	every := time.Second
	for every/step < 6 { // room for a number and a space
		every *= 2
	}
	for at := zero; at < from+step*time.Duration(width); at += every {
		copy(row[(at-from)/step:], fmt.Sprintf("%d", int((at-zero).Seconds())))
	}
	return strings.TrimRight(string(row), " ")
}
