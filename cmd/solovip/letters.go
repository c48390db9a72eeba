package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/daemon/launch"
)

// splitConfigTest makes two flags of --config-test=FILE, because the parser knows no flag whose value may be left out.
func splitConfigTest(args []string) []string {
	var all []string
	for _, arg := range args {
		if file, ok := strings.CutPrefix(arg, "--config-test="); ok {
			all = append(all, "--config-test")
			arg = "--" + launch.TestLogFlag + "=" + file
		}
		all = append(all, arg)
	}
	return all
}

// configTest checks the configuration of a daemon. If the command line names a file, the findings go there, as in keepalived.
func configTest(c *cli.Context, check func() error) error {
	name := c.String(launch.TestLogFlag)
	if name == "" {
		return check()
	}
	log, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("cannot create the file for --config-test: %w", err)
	}
	c.App.Writer = log
	err = check()
	if closing := log.Close(); closing != nil {
		return errors.Join(err, closing)
	}
	return err
}
