package deploy

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/cable"
)

// exported is the metrics of a node and a witness that have everything, as their own test has scraped them.
var exported = []string{"../control/metrics/testdata/node.txt", "../control/metrics/testdata/witness.txt"}

// promtool runs Prometheus's own checks.
func promtool(t *testing.T, args ...string) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		cable.Missing(t, "needs promtool, of the package prometheus")
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func text(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestAlerts: Prometheus accepts the rules, each alert fires when it should, and its runbook is there.
func TestAlerts(t *testing.T) {
	promtool(t, "check", "config", "prometheus/scrape.yml")
	promtool(t, "check", "rules", "prometheus/rules.yml")
	promtool(t, "test", "rules", "prometheus/rules_test.yml")
	rules, tests, manual := text(t, "prometheus/rules.yml"), text(t, "prometheus/rules_test.yml"), text(t, "../docs/operations.md")
	alerts := regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(rules, -1)
	links := regexp.MustCompile(`runbook_url: https://github\.com/solovip/solovip/blob/main/docs/operations\.md#(\S+)`).FindAllStringSubmatch(rules, -1)
	if len(alerts) == 0 || len(links) != len(alerts) {
		t.Errorf("%d alerts and %d links to docs/operations.md", len(alerts), len(links))
	}
	for _, a := range alerts {
		if !strings.Contains(tests, `alertname="`+a[1]+`"`) {
			t.Errorf("no test shows that %s fires", a[1])
		}
		if !regexp.MustCompile(`(?m)^\|.*\b` + a[1] + `\b.*\|.*\|$`).MatchString(manual) {
			t.Errorf("docs/operations.md does not say what to do about %s", a[1])
		}
	}
	anchors := map[string]bool{}
	for _, h := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(manual, -1) {
		anchors[strings.ReplaceAll(regexp.MustCompile(`[^a-z0-9 -]`).ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")] = true
	}
	for _, l := range links {
		if !anchors[l[1]] {
			t.Errorf("docs/operations.md has no heading %s", l[1])
		}
	}
}

type panel struct {
	Title   string
	Targets []struct{ Expr string }
}

func panels(t *testing.T) []panel {
	t.Helper()
	var board struct{ Panels []panel }
	if err := json.Unmarshal([]byte(text(t, "grafana/solovip.json")), &board); err != nil {
		t.Fatal(err)
	}
	return board.Panels
}

// TestDashboard: Prometheus understands each query of the dashboard.
func TestDashboard(t *testing.T) {
	type rule struct {
		Record string `json:"record"`
		Expr   string `json:"expr"`
	}
	var queries []rule
	for _, p := range panels(t) {
		for _, q := range p.Targets {
			queries = append(queries, rule{"query:" + strings.Repeat("i", len(queries)+1), q.Expr})
		}
	}
	if len(queries) == 0 {
		t.Fatal("the dashboard shows nothing")
	}
	b, err := json.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": queries}}}) // JSON is YAML, too
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "queries.yml")
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "check", "rules", file)
}

// TestMetricsExist: rules and dashboard use only metrics and labels that solovip exports.
func TestMetricsExist(t *testing.T) {
	have := ""
	for _, file := range exported {
		have += text(t, file)
	}
	for _, file := range []string{"prometheus/rules.yml", "prometheus/rules_test.yml", "grafana/solovip.json"} {
		used := regexp.MustCompile(`\bsolovip_\w+`).FindAllString(text(t, file), -1)
		if len(used) == 0 {
			t.Errorf("%s uses no metrics", file)
		}
		for _, name := range used {
			if !regexp.MustCompile(`(?m)^` + name + `[{ ]`).MatchString(have) {
				t.Errorf("%s uses %s, which solovip does not export", file, name)
			}
		}
	}
	// A series in the tests of the rules has the labels that Prometheus adds, and otherwise those of the real one.
	for _, s := range regexp.MustCompile(`series: '(solovip_\w+)\{(.*?)\}'`).FindAllStringSubmatch(text(t, "prometheus/rules_test.yml"), -1) {
		for _, l := range regexp.MustCompile(`(\w+)="`).FindAllStringSubmatch(s[2], -1) {
			if l[1] != "job" && l[1] != "instance" && !regexp.MustCompile(`(?m)^`+s[1]+`\{.*\b`+l[1]+`="`).MatchString(have) {
				t.Errorf("rules_test.yml has %s with the label %s, which solovip does not export", s[1], l[1])
			}
		}
	}
}
