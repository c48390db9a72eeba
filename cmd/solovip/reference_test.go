package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/internal/testing/golden"
)

// TestReference makes the reference of the commands from the program's own description of them. With -rewrite it updates it.
func TestReference(t *testing.T) {
	var page strings.Builder
	page.WriteString("# Commands\n\n<!-- Made by: go test ./cmd/solovip -run TestReference -rewrite -->\n\n" +
		"These are all commands with their flags, as `--help` and `man solovip` have them. " +
		"Flags may come before or after the arguments.\nOperations has the [exit codes](../operations.md#exit-codes).\n\n## Common flags\n")
	var common []string
	for _, f := range append(nodeCommand().Flags, yesFlag()) {
		if slices.Contains([]string{"run-dir", "state-dir", "config-id", "yes"}, f.Names()[0]) {
			common = append(common, flagRow(f))
		}
	}
	page.WriteString(flagTitles + strings.Join(common, ""))
	describe(&page, "solovip", newApp(io.Discard, io.Discard).Commands, common)
	golden.File(t, "../../docs/reference/commands.md", page.String())
}

// describe writes a section for each command that does something, and for those below it.
func describe(page io.Writer, parent string, commands []*cli.Command, common []string) {
	for _, c := range commands {
		if c.Hidden {
			continue
		}
		name := parent + " " + c.Name
		fmt.Fprintf(page, "\n## %s\n\n%s%s.\n", strings.TrimSpace(name+" "+c.ArgsUsage), strings.ToUpper(c.Usage[:1]), c.Usage[1:])
		if c.Description != "" {
			fmt.Fprintf(page, "\n%s\n", c.Description)
		}
		describeFlags(page, c.VisibleFlags(), common)
		describe(page, name, c.Subcommands, common)
	}
}

// describeFlags writes a table of flags. It only names those whose rows are common.
func describeFlags(page io.Writer, flags []cli.Flag, common []string) {
	var rows, named []string
	for _, f := range flags {
		if slices.Contains(common, flagRow(f)) {
			named = append(named, "`--"+f.Names()[0]+"`")
		} else {
			rows = append(rows, flagRow(f))
		}
	}
	if len(rows) > 0 {
		fmt.Fprint(page, flagTitles+strings.Join(rows, ""))
	}
	if len(named) > 0 {
		fmt.Fprintf(page, "\n[Common flags](#common-flags): %s.\n", strings.Join(named, ", "))
	}
}

const flagTitles = "\n| flag | meaning |\n|---|---|\n"

func flagRow(f cli.Flag) string {
	names, meaning, _ := strings.Cut(strings.ReplaceAll(f.String(), "|", `\|`), "\t")
	return fmt.Sprintf("| `%s` | %s |\n", names, strings.TrimSuffix(meaning, " (default: false)"))
}
