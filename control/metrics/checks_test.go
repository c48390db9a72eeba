package metrics

import (
	"regexp"
	"slices"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/status"
)

func TestNotCheckedIsNeitherUpNorDown(t *testing.T) {
	claim := status.Claim{Name: "web"}
	for _, result := range []arbiter.CheckResult{arbiter.Answers, arbiter.Fails, arbiter.Unsteady, arbiter.NotChecked, "unknown"} {
		check := status.Check{Guard: string(result), VIP: true, Target: "10.0.0.100:80", From: "lb02", Result: result}
		claim.Checks = append(claim.Checks, check, check) // try_vip names it twice
	}
	_, at := serve(t, Source{RunDir: t.TempDir(), Node: func() status.Snapshot { return status.Snapshot{Claims: []status.Claim{claim}} }})
	var got []string
	for _, m := range regexp.MustCompile(`solovip_vip_up\{.*guard="(.*?)".*\}( .*)`).FindAllStringSubmatch(firstScrape(t, at), -1) {
		got = append(got, m[1]+m[2])
	}
	if want := []string{"answers 1", "fails 0", "unsteady 1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
