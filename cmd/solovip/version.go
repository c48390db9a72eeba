package main

import (
	"fmt"
	"runtime"

	"github.com/urfave/cli/v2"
)

// version is that of the program and of its packages: the Makefile reads this line. It is written down so that every way to
// build gives the same one. Between releases it is the next number with "~dev", which dpkg and rpm sort below that number.
var version = "0.9.0~dev"

func versionCommand() *cli.Command {
	return &cli.Command{Name: "version", Action: printVersion}
}

func printVersion(c *cli.Context) error {
	_, err := fmt.Fprintf(c.App.Writer, "solovip %s (%s, %s/%s)\n", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return err
}

// versionFlag is the program's own. The library's prints another text than the command.
func versionFlag() cli.Flag {
	return &cli.BoolFlag{Name: "version", Usage: "print the version", DisableDefaultText: true}
}

// withoutCommand runs if the command line has no command at all.
func withoutCommand(c *cli.Context) error {
	if c.Bool("version") {
		return printVersion(c)
	}
	return noCommand(c)
}
