package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// timing is how long a test function has run.
type timing struct {
	kind kind
	name string
	took time.Duration
}

// String returns the line of a test in a file of times, as in "14.7 s  lab/stories (daemons) TestOKToStop".
func (t timing) String() string {
	return fmt.Sprintf("%6.1f s  %v %s", t.took.Seconds(), t.kind, t.name)
}

// saveTimes writes a file with a line for each test.
func saveTimes(path string, times []timing) error {
	var text []byte
	for _, t := range times {
		text = fmt.Appendln(text, t)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

// alreadyRun returns the tests in a file of times. It leaves out those that build programs, because each run needs its own programs.
func alreadyRun(path string) (map[test]bool, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	tests := map[test]bool{}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) < 4 {
			return nil, fmt.Errorf("%s has the line %q, which names no test: use a file that -times has written", path, line)
		}
		if words[3] != "("+string(stageBuilds)+")" {
			tests[test{pkg: words[2], name: words[len(words)-1]}] = true
		}
	}
	return tests, nil
}
