package metrics

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/golden"
)

// TestReference makes the reference of the metrics from what TestExposition has scraped. With -rewrite it updates it.
func TestReference(t *testing.T) {
	var page strings.Builder
	page.WriteString("# Metrics\n\n<!-- Made by: go test ./control/metrics -rewrite -->\n\n" +
		"[Monitoring](../tasks/monitoring.md#metrics) says how to turn them on, and has the alerts.\n")
	family := regexp.MustCompile(`(?m)^# HELP (\S+) (.*)\n# TYPE \S+ (\S+)\n(.*)`)
	label := regexp.MustCompile(`[{,](\w+)="`)
	for _, who := range []string{"node", "witness"} {
		text, err := os.ReadFile("testdata/" + who + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&page, "\n## Of a %s\n\n| name | type | labels | meaning |\n|---|---|---|---|\n", who)
		for _, m := range family.FindAllStringSubmatch(string(text), -1) {
			var labels []string
			for _, l := range label.FindAllStringSubmatch(m[4], -1) {
				labels = append(labels, l[1])
			}
			labels = slices.DeleteFunc(labels, func(l string) bool { return l == "le" })
			fmt.Fprintf(&page, "| `%s` | %s | %s | %s |\n", m[1], m[3], strings.Join(labels, ", "), m[2])
		}
	}
	golden.File(t, "../../docs/reference/metrics.md", page.String())
}
