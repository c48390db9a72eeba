package lab

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/lab/report"
	"github.com/solovip/solovip/lab/verify"
)

// Scripts rely on the exit status: it is zero only if everything was as expected.
func TestExitStatus(t *testing.T) {
	pass := &run{}
	fail := &run{Run: report.Run{Verdict: verify.Verdict{Failures: []string{"two holders"}}}}
	broken := &run{Run: report.Run{Error: "no namespaces"}}
	tests := []struct {
		runs []*run
		want int
	}{
		{[]*run{pass, pass}, 0},
		{[]*run{pass, fail}, 1},
		{[]*run{fail, broken}, 2},
	}
	for _, tt := range tests {
		if got := (&program{runs: tt.runs}).exitCode(); got != tt.want {
			t.Errorf("%d, want %d", got, tt.want)
		}
	}
}

func TestDemoPrintsEachStepOnce(t *testing.T) {
	for _, page := range []string{"", "page.sock"} {
		var out strings.Builder
		p, printer, r := program{once: true}, report.Printer{Out: &out, Progress: &out}, &run{page: page}
		r.Result.History.End = 5 * time.Second
		r.Result.History.Marks = []verify.Mark{
			{At: time.Second, Kind: verify.Fault, Text: "power off n1"}, {At: 2 * time.Second, Kind: verify.Notice, Text: "held up"},
		}
		for _, m := range r.Result.History.Marks {
			p.showStep(printer, r, m)
		}
		p.showReport(printer, r)
		if got := out.String(); strings.Count(got, "power off n1") != 1 || strings.Contains(got, "held up") {
			t.Errorf("with the page %q the demo prints\n%s", page, got)
		}
	}
}
