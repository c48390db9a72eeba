package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/daemon/guardian"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/lab"
)

// Exit codes, documented in docs/operations.md.
const (
	exitFailed = launch.ExitFailed
	exitUsage  = launch.ExitUsage

	// What status and fence status found. They exit with 0 if all is well.
	exitDegraded   = 3 // one more fault may end a service
	exitUnsafe     = 4 // two nodes could hold a claim
	exitDown       = 5 // nobody holds a claim, or its service does not run
	exitTwoHolders = 6 // two stations use an address at the same time
)

func main() {
	errOut := io.Writer(os.Stderr)
	if len(os.Args) > 1 && slices.Contains([]string{"node", "witness"}, os.Args[1]) {
		errOut = guardian.Log() // a daemon must not block when nobody reads its log
	}
	code := run(context.Background(), os.Args, os.Stdout, errOut)
	launch.Flush(errOut)
	os.Exit(code)
}

// run executes the command in args and returns the exit code.
func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	switch {
	case calledAs("keepalived", args) && len(args) > 1 && (args[1] == "-T" || args[1] == "--genhash"):
		args = append([]string{args[0], "genhash"}, args[2:]...)
	case calledAs("genhash", args):
		args = append([]string{args[0], "genhash"}, args[1:]...)
	case calledAs("keepalived", args):
		return runKeepalived(ctx, args, out, errOut)
	}
	if last := len(args) - 1; last > 0 && args[last] == launch.CompletionFlag {
		_, _ = fmt.Fprintln(out, strings.Join(completions(ctx, newApp(out, errOut).Commands, args[1:last]), "\n")) // nobody reads an error
		return 0
	}
	var app *cli.App
	if len(args) > 1 && args[1] == "node" {
		app = appWith(out, errOut, nodeCommand()) // a node starts three processes, and none of them needs the other commands
	} else {
		app = newApp(out, errOut)
	}
	var noTopic error // the library would exit with 3, which means degraded
	app.CommandNotFound = func(c *cli.Context, word string) {
		noTopic = cli.Exit(fmt.Sprintf("there is no help for %q: '%s --help' shows the usage", word, c.Command.HelpName), exitUsage)
	}
	args, err := readFlagValues(app.Commands, flagsFirst(app.Commands, splitConfigTest(args)), errOut)
	if err == nil {
		err = app.RunContext(ctx, args)
	}
	return launch.ExitCode(errors.Join(err, noTopic), errOut)
}

// calledAs reports whether the program was started by a link of that name, and without one of solovip's commands.
func calledAs(name string, args []string) bool {
	return filepath.Base(args[0]) == name && (len(args) == 1 || strings.HasPrefix(args[1], "-"))
}

// newApp returns the program with all its commands.
func newApp(out, errOut io.Writer) *cli.App {
	return appWith(out, errOut, append([]*cli.Command{
		nodeCommand(), witnessCommand(), statusCommand(), eventsCommand(), explainCommand(), fenceCommand(), guardCommand(), handoverCommand(), standbyCommand(), okToStopCommand(), takeCommand(), memberCommand(), trustWitnessCommand(),
		reloadCommand(), initCommand(), inviteCommand(), joinCommand(), leaveCommand(), enrolmentCommand(), renewCommand(),
		lvsCommand(), configCommand(), keygenCommand(), genhashCommand(), splitCommand(), lab.Command(), versionCommand(), mayKeepalivedStartCommand(),
	}, manualCommands()...)...)
}

// appWith returns the program with these commands.
func appWith(out, errOut io.Writer, commands ...*cli.Command) *cli.App {
	app := &cli.App{
		Name:                   "solovip",
		Usage:                  "one virtual IP, one holder, always",
		HideVersion:            true,
		HideHelpCommand:        true,
		UseShortOptionHandling: true, // as in keepalived -nlD
		Writer:                 out,
		ErrWriter:              errOut,
		OnUsageError:           usageError,
		ExitErrHandler:         func(*cli.Context, error) {}, // only main ends the program
		Flags:                  []cli.Flag{versionFlag()},
		Action:                 withoutCommand,
		Commands:               commands,
	}
	for _, c := range app.Commands {
		complete(c)
	}
	addHelp(app.Commands)
	return app
}

// complete sets on a command and its subcommands what all commands have in common.
func complete(c *cli.Command) {
	c.OnUsageError = usageError
	c.HideHelpCommand = true
	c.UseShortOptionHandling = true
	switch {
	case c.Action == nil:
		c.Action = noCommand
	case !c.SkipFlagParsing:
		c.Before = checkArguments
	}
	for _, sub := range c.Subcommands {
		complete(sub)
	}
}

// noCommand runs if the command line names no command. It prints the help.
func noCommand(c *cli.Context) error {
	name := c.Command.HelpName
	if len(c.Lineage()) <= 2 { // the program itself
		name = c.App.Name
	}
	if c.Args().Present() {
		return cli.Exit(fmt.Sprintf("there is no command '%s %s': '%s --help' lists the commands",
			name, c.Args().First(), name), exitUsage)
	}
	if name == c.App.Name {
		return cli.ShowAppHelp(c)
	}
	return cli.ShowSubcommandHelp(c)
}

func usageError(c *cli.Context, err error, _ bool) error {
	return cli.Exit(fmt.Sprintf("%v: '%s --help' lists the flags", err, c.Command.HelpName), exitUsage)
}

// flagsFirst moves the flags of a command before its arguments, because the flag library looks for them only there.
// People use both orders.
func flagsFirst(commands []*cli.Command, args []string) []string {
	command, i := commandIn(commands, args)
	if command == nil || command.SkipFlagParsing {
		return args
	}
	flags, words := []string{}, []string{}
	for ; i < len(args); i++ {
		word := args[i]
		if word == "--" {
			words = append(words, args[i:]...)
			break
		}
		if len(word) < 2 || word[0] != '-' {
			words = append(words, word)
			continue
		}
		flags = append(flags, word)
		if takesValue(command, word) && i+1 < len(args) {
			i++
			flags = append(flags, args[i])
		}
	}
	head := args[:len(args)-len(flags)-len(words)]
	return append(append(append([]string{}, head...), flags...), words...)
}

func find(commands []*cli.Command, name string) *cli.Command {
	for _, c := range commands {
		if c.HasName(name) {
			return c
		}
	}
	return nil
}

// takesValue reports whether the next word is the flag's value. In a group of short flags the last one decides.
func takesValue(command *cli.Command, word string) bool {
	if strings.Contains(word, "=") {
		return false
	}
	name := strings.TrimLeft(word, "-")
	if !strings.HasPrefix(word, "--") && len(name) > 1 && flagNamed(command, name) == nil {
		name = name[len(name)-1:]
	}
	flag, ok := flagNamed(command, name).(cli.DocGenerationFlag)
	return ok && flag.TakesValue()
}
