package report

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
)

// margin is how much longer than with keepalived a client may go without an answer before the table marks it.
const margin = 3 * time.Second

// cost is what a fault has cost the client in the worst repetition.
type cost struct {
	unserved, two time.Duration
	known         bool // every repetition has got as far as the fault
}

func (g group) cost() cost {
	c := cost{known: len(g.runs) > 0}
	for _, r := range g.runs {
		f := r.Verdict.Figures
		c.known = c.known && r.Error == "" && r.Result.History.WasReady()
		c.unserved, c.two = max(c.unserved, f.Unserved), max(c.two, f.TwoHolders)
	}
	return c
}

// exceeds reports whether the cost is more than the margin above another one.
func (c cost) exceeds(other cost) bool {
	return c.known && other.known && c.unserved > other.unserved+margin
}

// Costs writes a row for each scenario: on each system the seconds in which the client got no answer, and those with two holders.
func (p Printer) Costs(runs []*Run) {
	c := compare(runs)
	p.line("")
	w := tabwriter.NewWriter(p.Out, 0, 0, 2, ' ', 0)
	row := func(cells []string) { _, _ = fmt.Fprintln(w, strings.Join(cells, "\t")) }
	head := []string{"seconds of outage / seconds with two holders"}
	for _, s := range c.systems {
		head = append(head, s.String())
	}
	row(head)
	over, keepalived := make([]int, len(c.systems)), slices.Index(c.systems, scenario.Keepalived)
	for _, r := range c.rows {
		cells := []string{r.scenario}
		for i, g := range r.groups {
			cell := g.costCell()
			if keepalived >= 0 && g.cost().exceeds(r.groups[keepalived].cost()) {
				cell += " *"
				over[i]++
			}
			cells = append(cells, cell)
		}
		row(cells)
	}
	overs, splits := []string{fmt.Sprintf("* outage exceeds keepalived's by more than %g s", margin.Seconds())}, []string{countOfTwo}
	for i := range c.systems {
		overs, splits = append(overs, strconv.Itoa(over[i])), append(splits, strconv.Itoa(c.splits[i]))
	}
	if keepalived >= 0 {
		row(overs)
	}
	row(splits)
	calm, forecasts := []string{"status OK before any fault"}, []string{"failover time predicted to within 1 s"}
	for _, s := range c.systems {
		share, right := readinessCells(runs, s)
		calm, forecasts = append(calm, share), append(forecasts, right)
	}
	row(calm)
	row(forecasts)
	_ = w.Flush() // it does not matter if the reader has gone
}

// costCell returns the cell for the repetitions of a scenario. Two holders are rounded up, so that they never look like none.
func (g group) costCell() string {
	const tenth = 100 * time.Millisecond
	c := g.cost()
	cell := fmt.Sprintf("%.1f / %.1f", c.unserved.Seconds(), (c.two + tenth - 1).Truncate(tenth).Seconds())
	switch {
	case len(g.runs) == 0:
		return "-"
	case !c.known:
		return "not run"
	case slices.ContainsFunc(g.runs, func(r *Run) bool { return !r.Pass() }):
		return cell + " FAIL"
	}
	return cell
}

// readinessCells returns how often the nodes of a system said OK in the calm, and how often their forecasts were right.
func readinessCells(runs []*Run, system scenario.System) (share, right string) {
	var sum verify.Readiness
	for _, r := range runs {
		if r.System == system {
			one := verify.ReadinessOf(r.Result.History)
			sum.Calm, sum.OK, sum.Misses = sum.Calm+one.Calm, sum.OK+one.OK, append(sum.Misses, one.Misses...)
		}
	}
	share, right = "-", "-"
	if sum.Calm > 0 {
		share = fmt.Sprintf("%d of %d", sum.OK, sum.Calm)
	}
	if len(sum.Misses) > 0 {
		all := len(sum.Misses)
		right = fmt.Sprintf("%d of %d", len(slices.DeleteFunc(sum.Misses, func(by time.Duration) bool { return by > time.Second })), all)
	}
	return share, right
}
