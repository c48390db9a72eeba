package main

import (
	_ "embed"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"
)

//go:embed help.txt
var helpText string

// helpWidth is the most characters in a line of help.
const helpWidth = 80

// unlisted is the group of commands that units call, or a set-up by hand. They have their own help, and are in the reference.
const unlisted = "Unlisted"

// topic is the help of one command.
type topic struct {
	group   string
	command string // as in "lvs drain"
	summary string
	details string
}

// topics returns those of helpText, in its order.
func topics() (all []topic) {
	for _, section := range strings.Split(helpText, "\n= ")[1:] {
		entries := strings.Split(section, "\n# ")
		for _, entry := range entries[1:] {
			title, details, _ := strings.Cut(entry, "\n")
			command, summary, _ := strings.Cut(title, ": ")
			all = append(all, topic{strings.TrimSpace(entries[0]), command, summary, strings.TrimSpace(details)})
		}
	}
	return all
}

// addHelp gives the commands their texts.
func addHelp(commands []*cli.Command) {
	useOwnPrinter()
	for _, t := range topics() {
		c := &cli.Command{Subcommands: commands}
		for word := range strings.FieldsSeq(t.command) {
			if c = find(c.Subcommands, word); c == nil {
				break
			}
		}
		if c != nil { // a node is started without the other commands
			c.Usage, c.Description = t.summary, t.details
		}
	}
}

// useOwnPrinter replaces the library's, which sorts groups by their names and does not wrap flags.
var useOwnPrinter = sync.OnceFunc(func() { //nolint:gochecknoglobals // the library's printer is a global
	library := cli.HelpPrinter
	cli.HelpPrinter = func(w io.Writer, template string, about any) { //nolint:reassign // the library's way to replace it
		if app, is := about.(*cli.App); is && app.Name == "solovip" {
			_, _ = io.WriteString(w, overview(app)) // nobody reads an error
		} else if c, is := about.(*cli.Command); is && strings.HasPrefix(c.HelpName, "solovip ") {
			_, _ = io.WriteString(w, commandHelp(c)) // as above
		} else {
			library(w, template, about)
		}
	}
})

// overview returns the help of the program: its commands, grouped by task.
func overview(app *cli.App) string {
	var out strings.Builder
	fmt.Fprintf(&out, "%s - %s\n\nUsage: %[1]s COMMAND [FLAG...] [ARGUMENT...]\n", app.Name, app.Usage)
	group := ""
	for _, t := range topics() {
		if t.group == unlisted {
			continue
		}
		if t.group != group {
			group = t.group
			fmt.Fprintf(&out, "\n%s:\n", group)
		}
		if !strings.Contains(t.command, " ") {
			fmt.Fprintf(&out, "  %-14s %s\n", t.command, t.summary)
		}
	}
	return out.String() + "\nRun 'solovip COMMAND --help' for details, flags and an example.\n" +
		"'man solovip' also covers the commands for systemd units and manual setup.\n"
}

// commandHelp returns the help of one command.
func commandHelp(c *cli.Command) string {
	var out strings.Builder
	usage := c.HelpName + " [FLAG...] " + c.ArgsUsage
	subcommands := c.VisibleCommands()
	if len(subcommands) > 0 {
		usage = c.HelpName + " COMMAND [FLAG...]"
		if c.Before != nil { // it also runs by itself
			usage = c.HelpName + " [COMMAND] [FLAG...]"
		}
	}
	fmt.Fprintf(&out, "%s - %s\n\nUsage: %s\n\n%s\n", c.HelpName, c.Usage, strings.TrimSpace(usage), c.Description)
	if len(subcommands) > 0 {
		out.WriteString("\nCommands:\n")
	}
	for _, sub := range subcommands {
		fmt.Fprintf(&out, "  %-9s %s\n", sub.Name, sub.Usage)
	}
	out.WriteString("\nFlags:\n")
	for _, f := range c.VisibleFlags() {
		names, meaning, _ := strings.Cut(f.String(), "\t")
		fmt.Fprintf(&out, "  %s\n%s", names, wrapped(strings.TrimSuffix(meaning, " (default: false)"), "      "))
	}
	return out.String()
}

// wrapped returns the text in indented lines that fit helpWidth.
func wrapped(text, indent string) string {
	var out strings.Builder
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && len(indent)+len(line)+1+len(word) > helpWidth {
			out.WriteString(indent + line + "\n")
			line = ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return out.String() + indent + line + "\n"
}
