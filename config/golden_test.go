package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/golden"
)

// testOptions uses testdata as the root directory, on a host with the programs in /bin and the users root and daemon.
func testOptions() Options {
	return Options{
		FS: os.DirFS("testdata"), Dir: "/", ConfigID: "node1", Hostname: "node1.example.com",
		Getenv:    func(string) (string, bool) { return "", false },
		Random:    func(lo, _ int) int { return lo },
		Interface: func(name string) bool { return strings.HasPrefix(name, "eth") },
		Program: func(name, _ string) error {
			if strings.HasPrefix(name, "/bin/") {
				return nil
			}
			return errors.New("no such file or directory")
		},
		User: func(name, group string) (bool, error) {
			if !slices.Contains([]string{"root", "daemon"}, name) || group != "" && group != "root" {
				return false, errors.New("unknown user or group")
			}
			return name == "root", nil
		},
		Safe: func(args []string) error {
			if slices.ContainsFunc(args, func(a string) bool { return strings.HasPrefix(a, "/bin/others/") }) {
				return errors.New("everybody may write /bin/others")
			}
			return nil
		},
	}
}

// samples returns the configurations in testdata.
func samples(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/*.conf")
	if err != nil || len(files) == 0 {
		t.Fatalf("testdata/*.conf: %v, %d files", err, len(files))
	}
	return files
}

// TestFindings compares the findings for each file in testdata with its .want file.
func TestFindings(t *testing.T) {
	for _, file := range samples(t) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			_, report := Load(filepath.Base(file), testOptions())
			var got strings.Builder
			if err := report.Render(&got); err != nil {
				t.Fatal(err)
			}
			name := strings.TrimSuffix(file, ".conf") + ".want"
			golden.File(t, name, got.String())
		})
	}
}

// TestPastedFilesNameTheCause: only the cause is reported, not the errors that follow from it.
func TestPastedFilesNameTheCause(t *testing.T) {
	tests := []struct {
		file  string
		cause []string // a part of each finding, in order
	}{
		{"pasted-nbsp.conf", []string{"no-break space (U+00A0)"}},
		{"pasted-missing-spaces.conf", []string{"no space between script and its value", `"vrrp_instanceVI_1"`}},
		{"pasted-quotes.conf", []string{"typographic quote", "fullwidth brace"}},
	}
	for _, tt := range tests {
		t.Run(tt.file, func(t *testing.T) {
			_, report := Load(tt.file, testOptions())
			errs := report.Findings
			if len(errs) != len(tt.cause) {
				t.Fatalf("%d findings, want %d: %v", len(errs), len(tt.cause), errs)
			}
			for i, cause := range tt.cause {
				if !strings.Contains(errs[i].Text, cause) || errs[i].Remedy == "" {
					t.Errorf("finding %d is %v, want one about %s with a remedy", i, errs[i], cause)
				}
			}
		})
	}
}

// FuzzLoad: no input causes a panic.
func FuzzLoad(f *testing.F) {
	files, err := filepath.Glob("testdata/*.conf")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(data))
	}
	f.Fuzz(func(t *testing.T, text string) {
		opt := testOptions()
		opt.FS, opt.MaxLines = oneFile(text), 2000 // the fuzzer takes 10 s for a hang, and a ~SEQ of 200,000 mistakes needs more
		_, report := Load("x.conf", opt)
		for _, finding := range report.Findings {
			if finding.Text == "" || finding.Pos.Line < 1 || finding.Pos.Col < 1 {
				t.Fatalf("finding without text or place: %+v", finding)
			}
		}
	})
}
