package text

import (
	"fmt"
	"strconv"
	"time"

	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/status"
)

// Why returns the output of `solovip fence why GROUP`: the present verdict, whether this node is fenced from the
// claim, all evidence with its source and age, and what has to change for another verdict.
func Why(s status.Snapshot, c status.Claim, width int) string {
	p := newPage(width)
	p.line("", fenceClaim(s, c))
	p.clients(s, []status.Claim{c})
	p.line("decision ", c.Why)
	if f := c.Fenced; f != nil {
		p.line("FENCED   ", fencedText(f))
	}
	p.line("needs    ", c.Needs)
	p.ifLost(s, c)
	if len(c.Evidence) == 0 {
		return p.out.String()
	}
	p.gap()
	rows := [][]string{{"SOURCE", "WHO", "PATH", "AGE", "SHOWS"}}
	for _, e := range c.Evidence {
		rows = append(rows, evidenceRow(e))
	}
	p.table(rows)
	return p.out.String()
}

func evidenceRow(e fencing.Evidence) []string {
	dash := func(s string) string {
		if s == "" {
			return "-"
		}
		return s
	}
	return []string{sourceInWords(e.Source), dash(e.Who), dash(e.Path), span(e.AgeMS), e.Says}
}

// fencedText describes why this node is fenced from a claim, and until when.
func fencedText(f *status.Fenced) string {
	when := span(f.SinceMS) + " ago"
	if f.SinceMS < 0 {
		when = "before this host was booted"
	}
	text := fmt.Sprintf("%s, because %s (cause: %s). ", when, f.Why, f.Cause)
	if f.Result != fencing.Done {
		text += "Result: " + string(f.Result) + ". "
	}
	text += "This node waits for " + f.WaitsFor
	if f.RemainingMS > 0 {
		text += ". The clear_after delay ends in " + span(f.RemainingMS)
	}
	return text
}

// History returns the output of `solovip fence history`: each fencing with its evidence and steps, the latest last.
func History(records []fencing.Record, width int) string {
	p := newPage(width)
	for i, r := range records {
		if i > 0 {
			p.gap()
		}
		p.line("", r.Time.Format(time.DateTime+".000")+"  "+r.Claim+"  "+string(r.Cause)+": "+r.Why)
		p.line("  fencing   ", fmt.Sprintf("%s, node %s, mode %s, token %d", r.ID, r.Node, r.Mode, r.Token))
		for _, a := range r.Actions {
			p.line("  "+stepAt(a)+"  ", stepText(a))
		}
		p.line("  result    ", resultText(r))
		if r.Cleared != nil {
			p.line("  cleared   ", clearedText(*r.Cleared))
		} else if r.Open() {
			p.line("  cleared   ", "NO: this node will not take the VIP")
		}
		for _, e := range r.Evidence {
			row := evidenceRow(e)
			p.line("  evidence  ", fmt.Sprintf("%s %s (%s), %s before: %s", row[0], row[1], row[2], row[3], row[4]))
		}
	}
	if len(records) == 0 {
		p.line("", "the fencing history is empty")
	}
	return p.out.String()
}

// stepAt returns the time of a step, in the width of a label.
func stepAt(a fencing.Step) string {
	return fmt.Sprintf("%8s", "+"+strconv.FormatInt(a.AtMS, 10)+"ms")
}

func stepText(a fencing.Step) string {
	text := a.What
	if a.Tries > 1 {
		text += fmt.Sprintf(" (try %d)", a.Tries)
	}
	if a.Error != "" {
		text += ": FAILED: " + a.Error
	}
	return text
}

func resultText(r fencing.Record) string {
	text := string(r.Result)
	if r.Result == fencing.Done {
		text += " after " + span(r.DoneMS)
	}
	if r.Target != "" {
		text += ", target " + r.Target
	}
	if r.To != "" {
		text += ", in favour of " + r.To
	}
	return text
}

func clearedText(c fencing.Clearing) string {
	if c.AtMS < 0 {
		return "by " + c.By + ": " + c.Why
	}
	return "after " + span(c.AtMS) + " by " + c.By + ": " + c.Why
}

// sourceInWords returns the manual's term for a source of evidence. The JSON keeps the name that it was released with.
func sourceInWords(source string) string {
	if source == "promise" {
		return "votes"
	}
	return source
}
