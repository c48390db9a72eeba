package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/cmd/internal/argument"
)

// readFlagValues returns the command line with each duration and number in a form that the flag library reads as it was meant.
// It also makes sure that no value of a repeated flag is dropped silently. The flags must come before the arguments: see flagsFirst.
func readFlagValues(commands []*cli.Command, args []string, errOut io.Writer) ([]string, error) {
	command, first := commandIn(commands, args)
	followsKeepalived := command != nil && (command.Name == "node" || command.Name == "genhash")
	if command == nil || command.SkipFlagParsing || followsKeepalived {
		return args, nil
	}
	args = slices.Clone(args)
	given := map[string]string{}
	for i := first; i < len(args) && args[i] != "--" && strings.HasPrefix(args[i], "-"); i++ {
		word, value, joined := strings.Cut(args[i], "=")
		prefix := word + "="
		if !joined {
			if !takesValue(command, word) || i+1 == len(args) {
				continue
			}
			i++
			prefix = ""
			value = args[i]
		}
		flag := flagNamed(command, strings.TrimLeft(word, "-"))
		if flag == nil {
			continue // the library reports it
		}
		read, err := readFlagValue(flag, value)
		if err != nil {
			return nil, cli.Exit(fmt.Sprintf("%s: %v", word, err), exitUsage)
		}
		args[i] = prefix + read
		name := flag.Names()[0]
		earlier, repeated := given[name]
		given[name] = read
		if repeated && earlier != read {
			if err := reportRepeatedFlag(command, flag, errOut); err != nil {
				return nil, err
			}
		}
	}
	return args, nil
}

func readFlagValue(flag cli.Flag, value string) (string, error) {
	switch flag.(type) {
	case *cli.DurationFlag:
		length, err := argument.Duration(value)
		return length.String(), err
	case *cli.Uint64Flag, *cli.UintFlag, *cli.IntFlag:
		digits, negative := strings.CutPrefix(value, "-")
		number, err := argument.Number(digits)
		if negative {
			return "-" + strconv.FormatUint(number, 10), err
		}
		return strconv.FormatUint(number, 10), err
	}
	return value, nil
}

// reportRepeatedFlag handles a flag that was given again with a different value. Scripts rely on the last value to override an earlier
// one, so that is only a warning. But a second --check of `init` is meant as a second check, and the first one would be lost.
func reportRepeatedFlag(command *cli.Command, flag cli.Flag, errOut io.Writer) error {
	name := flag.Names()[0]
	if _, repeatable := flag.(*cli.StringSliceFlag); repeatable {
		return nil
	}
	if command.Name == "init" && name == "check" {
		const text = "--check accepts only one URL: add further checks to solovip.conf afterwards, as docs/tasks/health.md describes"
		return cli.Exit(text, exitUsage)
	}
	_, err := fmt.Fprintf(errOut, "warning: --%s is given more than once, and only its last value is used\n", name)
	return err
}

// flagNamed returns the command's flag with this name or alias, or nil if it has none.
func flagNamed(command *cli.Command, name string) cli.Flag {
	for _, flag := range command.Flags {
		if slices.Contains(flag.Names(), name) {
			return flag
		}
	}
	return nil
}

// commandIn returns the innermost command that the command line names, and the index of the first word after it.
// The command is nil if the command line names none.
func commandIn(commands []*cli.Command, args []string) (command *cli.Command, next int) {
	for next = 1; next < len(args); next++ {
		found := find(commands, args[next])
		if found == nil {
			break
		}
		command = found
		commands = found.Subcommands
	}
	return command, next
}
