package sim_test

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/internal/testing/golden"
	"github.com/solovip/solovip/internal/testing/release"
)

// The table of outages shows what the rules for moving a VIP cost the clients, in each of a fixed list of situations. A change of those
// rules usually helps in some situations and harms in others, and the diff of the table shows both.

const (
	outageTable = "testdata/outages.txt"
	// worseRows has a line `PATTERN | REASON` for the rows that may be worse than in the last release. A * in the pattern is any text.
	worseRows = "testdata/outages-worse.txt"

	// A row is worse than in the last release if it exceeds that release's figures by more than this.
	toleratedLoss  = 3 * time.Second
	toleratedMoves = 2
)

const tableLegend = `# The table of outages. TestSimOutageTable writes it with -rewrite.
#
# lost     the seconds in which clients got no service, although some node could have served.
#          With packet loss, that is the share of the requests that stall
# moves    how often the VIP went to a different node
# files    the downloads that completed
# needed   the seconds that an operator who knew everything would have lost
#
`

// figures are what a situation costs under some rules.
type figures struct {
	lost      time.Duration
	moves     int
	downloads int
}

func (f figures) String() string {
	return fmt.Sprintf("%6.1f %5d %5d", f.lost.Seconds(), f.moves, f.downloads)
}

func (f figures) worseThan(former figures) bool {
	return f.lost > former.lost+toleratedLoss || f.moves > former.moves+toleratedMoves
}

// outcome is the result of playing a situation.
type outcome struct {
	figures
	needed time.Duration
}

func TestSimOutageTable(t *testing.T) {
	compute.Take(t)
	newest, err := release.Newest()
	if err != nil {
		t.Fatal(err)
	}
	situations := allSituations()
	outcomes := map[string]outcome{}
	for _, s := range situations {
		t.Run(s.name, func(t *testing.T) { outcomes[s.name] = playSituation(t, s) })
	}
	if len(outcomes) < len(situations) { // -run has chosen some rows, or a row has failed
		t.Log(outcomes)
		return
	}
	released := releasedFigures(t, newest.Number, outcomes)
	table := tableLegend + tableHeading(newest.Number)
	var worse []string
	for _, s := range situations {
		now := outcomes[s.name]
		before := fmt.Sprintf("%6s %5s %5s", "-", "-", "-") // the situation is newer than the release
		if former, known := released[s.name]; known {
			before = former.String()
			if now.worseThan(former) {
				worse = append(worse, s.name)
			}
		}
		table += fmt.Sprintf("%v %6.1f | %s | %s\n", now.figures, now.needed.Seconds(), before, s.name)
	}
	golden.File(t, outageTable, table)
	checkReasons(t, worse)
}

func allSituations() (all []situation) {
	for _, kind := range slices.Concat(guardedSituations(), checkedSituations()) {
		for _, s := range kind.situations() {
			if !slices.ContainsFunc(all, func(other situation) bool { return other.name == s.name }) {
				all = append(all, s)
			}
		}
	}
	return all
}

func tableHeading(number string) string {
	return fmt.Sprintf("# this version            | release %-10s |\n# lost moves files needed |   lost moves files | situation\n", number)
}

// releasedFigures returns the figures of the newest release by situation. While that release is being recorded, they are today's.
func releasedFigures(t *testing.T, number string, today map[string]outcome) map[string]figures {
	t.Helper()
	table := readText(t, outageTable)
	all := map[string]figures{}
	if !strings.Contains(table, tableHeading(number)) {
		if os.Getenv("SOLOVIP_RECORD") == "" {
			t.Fatalf("%s lacks the figures of release %s: internal/testing/release/doc.go says how to record them", outageTable, number)
		}
		for name, o := range today {
			all[name] = o.figures
		}
		return all
	}
	for _, fields := range rowsOf(table) {
		var f figures
		var lost string
		if _, err := fmt.Sscan(fields[1], &lost, &f.moves, &f.downloads); err != nil {
			continue // the release has no figures for this row
		}
		var err error
		f.lost, err = time.ParseDuration(lost + "s")
		if err != nil {
			t.Fatalf("%s: %s: %v", outageTable, fields[2], err)
		}
		all[fields[2]] = f
	}
	return all
}

// checkReasons fails unless each worse row has a reason that the changelog also gives, and each reason is still needed.
func checkReasons(t *testing.T, worse []string) {
	t.Helper()
	newestSection := strings.Split(readText(t, "../../CHANGELOG.md"), "\n## ")[1]
	changelog := strings.Join(strings.Fields(newestSection), " ")
	unexplained := slices.Clone(worse)
	for _, fields := range rowsOf(readText(t, worseRows)) {
		pattern, reason := fields[0], fields[1]
		matches := func(name string) bool {
			matched, _ := path.Match(pattern, name) // a malformed pattern matches nothing, which fails below
			return matched
		}
		if !slices.ContainsFunc(worse, matches) {
			t.Errorf("%s: no row that matches %q is worse than in the last release, so remove the line", worseRows, pattern)
		}
		if !strings.Contains(changelog, reason) {
			t.Errorf("%s: the newest section of the changelog does not say %q", worseRows, reason)
		}
		unexplained = slices.DeleteFunc(unexplained, matches)
	}
	for _, name := range unexplained {
		t.Errorf("%q is worse than in the last release: change the rule, or give the reason in %s and in the changelog", name, worseRows)
	}
}

// rowsOf returns the fields of each line that is no comment.
func rowsOf(text string) (rows [][]string) {
	for line := range strings.Lines(text) {
		if fields := strings.Split(strings.TrimSpace(line), " | "); !strings.HasPrefix(line, "#") && len(fields) > 1 {
			rows = append(rows, fields)
		}
	}
	return rows
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
