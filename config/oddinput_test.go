package config_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config"
)

func loadOddInput(text string) *config.Report {
	files := fstest.MapFS{"a.conf": {Data: []byte(text)}}
	_, report := config.Load("/a.conf", config.Options{FS: files, Program: func(string, string) error { return nil }})
	return report
}

func TestOddLinesGetATruthfulWarning(t *testing.T) {
	t.Parallel()
	const instance = "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n10.0.0.1/24\n%s\n}\n}\n"
	for text, want := range map[string]string{
		fmt.Sprintf(instance, "0.0.0.0 dev wan"):                                                 "solovip ignores 0.0.0.0",
		fmt.Sprintf(instance, "") + "guard a {\nhealth /usr/bin/test ! -f /etc/maintenance\n}\n": "begins a comment",
	} {
		report := loadOddInput(text)
		if report.HasErrors() || !strings.Contains(fmt.Sprint(report.Warnings()), want) {
			t.Errorf("want only a warning with %q, got %v for:\n%s", want, report.Findings, text)
		}
	}
}

// Each instance takes kilobytes while it is read, so a file of empty ones must be refused long before its end.
func TestReadingStopsAtTheLimitOfErrors(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&text, "vrrp_instance V%d {\n}\n", i)
	}
	errs := loadOddInput(text.String()).Errors()
	if len(errs) != 1 || errs[0].Pos.Line != 2001 {
		t.Errorf("got %d errors, want one at the instance after the thousandth", len(errs))
	}
}
