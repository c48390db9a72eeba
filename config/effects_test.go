package config

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// otherPart are the keywords that have no line in effects.txt, because they are about load balancing, or are not
// keepalived's: whole sections, and keywords elsewhere.
var otherPart = regexp.MustCompile(`^(virtual_server|real_server|[A-Z]+_(CHECK|GET)|url|host|SSL|cluster|witness|bucket|guard|fencing|mail|api)/` +
	`|^global_defs/(lvs_|checker_|smtp_alert_checker|rs_init_notifies|net_namespace_ipvs)` +
	`|^root/(virtual_server|SSL|net_namespace_ipvs|cluster|witness|bucket|guard|fencing|mail|api)`)

// TestEachKeywordIsShown checks that each supported keyword of VRRP, and each option of addresses, routes and rules, has
// a line in effects.txt: with statements that show its effect, or with the name of a test that does.
func TestEachKeywordIsShown(t *testing.T) {
	text, err := os.ReadFile("../lab/stories/testdata/effects.txt")
	if err != nil {
		t.Fatal(err)
	}
	tests := testNames(t)
	shown := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		name, how, ok := strings.Cut(strings.TrimSpace(line), ": ")
		if !ok || strings.HasPrefix(line, "#") {
			continue
		}
		name, _, _ = strings.Cut(name, " ")
		_, keyword, _ := strings.Cut(name, "/")
		// The keyword stands only in the configuration with it, or has another value there.
		with := regexp.MustCompile(`\[([^]|]*[ {])?` + regexp.QuoteMeta(keyword) + `\b[^]]*\]`)
		if !with.MatchString(how) && !slices.Contains(tests, how) {
			t.Errorf("%s: %q has no [%s], and there is no such test", name, how, keyword)
		}
		shown[name] = true
	}
	for _, name := range supported() {
		if !shown[name] && !otherPart.MatchString(name) {
			t.Errorf("nothing shows the effect of %s: add it to lab/stories/testdata/effects.txt", name)
		}
		delete(shown, name)
	}
	for name := range shown {
		t.Errorf("%s in effects.txt is not a supported keyword", name)
	}
}

// supported returns all supported keywords with their sections, and the options of entries.
func supported() (all []string) {
	for section, rows := range sections() {
		for _, r := range rows {
			if r.state == "yes" {
				all = append(all, section+"/"+r.keyword)
			}
		}
	}
	for what, options := range map[string][]string{
		"address/": {"dev", "label", "brd", "broadcast", "scope", "track_group", "use_vmac", "no_track"}, // the others have no effect
		"route/":   slices.Concat(routeFlags, routeNumbers, routeOthers),
		"rule/":    slices.Concat(ruleOptions, []string{"not", "no_track", "inet", "inet6", "blackhole", "unreachable", "prohibit", "nop"}),
	} {
		for _, o := range options {
			// These are the default.
			if !slices.Contains([]string{"route/unicast", "route/inet", "route/prepend", "route/add", "rule/inet"}, what+o) {
				all = append(all, what+o)
			}
		}
	}
	return all
}

// testNames returns all tests of the project, each as DIRECTORY NAME.
func testNames(t *testing.T) (names []string) {
	t.Helper()
	declared := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, m := range declared.FindAllSubmatch(text, -1) {
			names = append(names, strings.TrimPrefix(filepath.ToSlash(filepath.Dir(path)), "../")+" "+string(m[1]))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}
