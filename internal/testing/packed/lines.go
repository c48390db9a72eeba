package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// span is count lines from the line first on.
type span struct{ first, count int }

// lines are some lines of a file.
type lines []span

func wholeFile() lines { return lines{{1, math.MaxInt}} }

func (l lines) has(line int) bool {
	return slices.ContainsFunc(l, func(s span) bool { return line >= s.first && line-s.first < s.count })
}

var hunk = regexp.MustCompile(`^@@ \S+ \+(\d+)(?:,(\d+))? @@`)

// newLines returns for each Go file the lines that the commit lacks. A file that was only renamed has none.
func newLines(ctx context.Context, commit string) (map[string]lines, error) {
	// The options overrule the user's settings. With ">" no new line looks like the name of a file.
	diff, err := git(ctx, "diff", "--unified=0", "--inter-hunk-context=0", "--find-renames", "--relative", "--no-prefix", "--no-color",
		"--no-ext-diff", "--output-indicator-new=>", commit)
	if err != nil {
		return nil, fmt.Errorf("compare with %s (in a shallow clone run 'git fetch --unshallow'): %w", commit, err)
	}
	files := map[string]lines{}
	var file string
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ "); ok {
			file = strings.TrimSpace(name)
		}
		m := hunk.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		first, _ := strconv.Atoi(m[1]) // only digits match
		count, _ := strconv.Atoi(cmp.Or(m[2], "1"))
		if count > 0 {
			files[file] = append(files[file], span{first, count})
		}
	}
	untracked, err := git(ctx, "ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, fmt.Errorf("list the untracked files: %w", err)
	}
	for name := range strings.Lines(untracked) {
		files[strings.TrimSpace(name)] = wholeFile()
	}
	return files, nil
}

// git runs a command of git on the Go files.
func git(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", append(args, "--", "*.go")...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	return string(out), err
}
