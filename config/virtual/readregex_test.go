package virtual_test

import (
	"errors"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/virtual"
)

// pool returns a configuration with one real server, whose block has these lines from line 4 on.
func pool(lines string) string {
	return "virtual_server 10.0.0.1 80 {\nprotocol TCP\nreal_server 10.0.0.2 80 {\n" + lines + "\n}\n}\n"
}

func withRegex(written string) string {
	return "HTTP_GET {\nurl {\npath /\nregex " + written + "\n}\n}"
}

// TestRegexIsUnquoted: a regex that was written for keepalived is read as there. One that was written for an earlier release keeps its
// meaning, with a warning.
func TestRegexIsUnquoted(t *testing.T) {
	const lost, unusable = "removes the backslash from", "keepalived cannot use"
	for _, row := range []struct{ written, source, warning string }{
		{`ok`, `ok`, ""},
		{`"state: (?!ill)"`, `state: (?!ill)`, ""},
		{`"workers: \\d+"`, `workers: \d+`, ""},
		{`"([0-9]) of \\1"`, `([0-9]) of \1`, ""},
		{`"\\[ok\\]"`, `\[ok\]`, ""},
		{`"a\\\.b\\\\"`, `a\.b\\`, ""},
		{`"\"path\": \"/"`, `"path": "/`, ""},
		{`"{\"up\":true}"`, `{"up":true}`, ""},
		{`'"status": "UP"'`, `"status": "UP"`, ""},
		{`'the path is ok'`, `the path is ok`, ""},
		{`"it's up"`, `it's up`, ""},
		{`a" b "c\ d`, `a b c d`, ""},
		{`"up\r\n\x41\101"`, `up\r\n\x41\101`, ""},
		{"\"a b\"\nregex_options extended caseless dollar_endonly", `(?xiD)a b`, ""},

		{`"\d+"`, `\d+`, lost + ` \d`},
		{`"\bC:\\temp"`, `\bC:\\temp`, lost + ` \b`},
		{`"\[ok\]"`, `\[ok\]`, lost + ` \[`},
		{`"\\d+\.\\d+"`, `\d+\.\d+`, lost + ` \.`},
		{`"C:\\"`, `C:\\`, unusable},
		{`it's`, `it's`, unusable},
		{`"is up`, `is up`, unusable},
		{`'is up`, `is up`, "not closed"},
	} {
		cfg, report := read("x.conf", pool(withRegex(row.written)))
		check, _ := cfg.Virtual.Servers[0].RealServers[0].Checkers[0].Check.(virtual.HTTPCheck)
		if len(check.URLs) != 1 || check.URLs[0].Regex == nil || check.URLs[0].Regex.Source != row.source {
			t.Errorf("%s: %+v, want %s; %v", row.written, check, row.source, report.Findings)
		}
		if found := report.Findings; len(found) != min(len(row.warning), 1) || len(found) > 0 && !strings.Contains(found[0].Text, row.warning) {
			t.Errorf("%s: %v, want %q", row.written, found, row.warning)
		}
	}
}

// TestBrokenCheckers: a checker with an error is not left out. A check takes its place that names the error, and the server is down
// from the start.
func TestBrokenCheckers(t *testing.T) {
	for lines, want := range map[string]string{
		withRegex(`"(well"`):                  "HTTP_GET cannot be used: x.conf:7:7: the regex is not valid: missing closing )",
		withRegex(`"\"a\":(b"`):               "HTTP_GET cannot be used: x.conf:7:7: the regex is not valid: missing closing )",
		withRegex(`"(a)(?1)"`):                "HTTP_GET cannot be used: x.conf:7:7: the regex is not valid: recursion is not supported",
		"SSL_GET {\n}":                        "SSL_GET cannot be used: x.conf:4:1: SSL_GET has no url",
		"HTTP_GET {\nurl {\n}\n}":             "HTTP_GET cannot be used: x.conf:5:1: this url block has no path",
		"MISC_CHECK {\n}":                     "MISC_CHECK cannot be used: x.conf:4:1: MISC_CHECK has no misc_path",
		"FILE_CHECK {\ntrack_file nothing\n}": "FILE_CHECK cannot be used: x.conf:5:12: there is no track_file",
		"BFD_CHECK {\nname nothing\n}":        "BFD_CHECK cannot be used: x.conf:5:6: there is no bfd_instance",
		"TCP_CHECK":                           "TCP_CHECK cannot be used: x.conf:4:10: TCP_CHECK is not followed by a { ... } block",
	} {
		cfg, report := read("x.conf", pool(lines))
		checkers := cfg.Virtual.Servers[0].RealServers[0].Checkers
		if len(checkers) != 1 || !report.HasErrors() {
			t.Errorf("%q: %+v, %v", lines, checkers, report.Findings)
			continue
		}
		if broken, is := checkers[0].Check.(virtual.BrokenCheck); !is || broken.Ignored || !checkers[0].Alpha || !strings.HasPrefix(broken.String(), want) {
			t.Errorf("%q: %+v, want %q", lines, checkers[0], want)
		}
	}
}

// TestIgnoredCheckers: an unknown checker, and a MISC_CHECK that may not run, have no result, like one whose program is missing.
func TestIgnoredCheckers(t *testing.T) {
	text := "global_defs {\nscript_user root\nenable_script_security\n}\n" + pool("MISC_CHECK {\nmisc_path /bin/true\n}\nLDAP_GET {\n}")
	cfg, report := config.Load("x.conf", config.Options{
		FS: fstest.MapFS{"x.conf": {Data: []byte(text)}}, Dir: "/",
		Program: func(string, string) error { return nil },
		User:    func(string, string) (bool, error) { return true, nil },
		Safe:    func([]string) error { return errors.New("everybody may write it") },
	})
	checkers := cfg.Virtual.Servers[0].RealServers[0].Checkers
	if len(checkers) != 2 || report.HasErrors() {
		t.Fatalf("%+v, %v", checkers, report.Findings)
	}
	for _, c := range checkers {
		if broken, _ := c.Check.(virtual.BrokenCheck); !broken.Ignored || c.Alpha {
			t.Errorf("%+v", c)
		}
	}
}

// FuzzRegex: whatever follows the keyword, a real server keeps its checker or gets one that is broken.
func FuzzRegex(f *testing.F) {
	for _, seed := range []string{`"\\d+"`, `'a "b'`, `"\`, `= "a"`, `"\1\101\\\."`, `"("`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, written string) {
		if strings.ContainsFunc(written, func(r rune) bool { return r < ' ' || r > '~' || r == '{' || r == '}' }) {
			return // they could end the block
		}
		if cfg, report := read("x.conf", pool(withRegex(written))); len(cfg.Virtual.Servers) != 1 || len(cfg.Virtual.Servers[0].RealServers[0].Checkers) != 1 {
			t.Errorf("%+v: %v", cfg.Virtual, report.Findings)
		}
	})
}
