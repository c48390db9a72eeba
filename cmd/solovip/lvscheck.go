package main

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/checks/trial"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/daemon/preflight"
)

func lvsCheckCommand() *cli.Command {
	return &cli.Command{Name: "check", ArgsUsage: "[FILE]", Flags: []cli.Flag{launch.ConfigIDFlag()}, Action: tryChecks}
}

// tryChecks makes each check of a file once. It goes on with the errors that a node starts with, because it shows what that node would do.
func tryChecks(c *cli.Context) error {
	file, opt := fileOf(c), config.Options{ConfigID: c.String("config-id")}
	if err := config.ReadOutline(file, opt).Network.Enter(); err != nil {
		return err
	}
	cfg, findings := config.Load(file, opt)
	errs := fmt.Sprintf("%s has errors, or cannot be read: 'solovip config check %s' shows the details", file, file)
	switch {
	case findings.HasErrors() && (cfg == nil || cfg.Start() != nil || len(cfg.Virtual.Servers) == 0):
		return cli.Exit(errs, exitUsage)
	case len(cfg.Virtual.Servers) == 0:
		return cli.Exit(file+" has no virtual_server: specify the file that defines your virtual servers", exitUsage)
	}
	report := trial.Run(c.Context, cfg)
	obstacles := config.Report{Findings: preflight.CheckForwarding(cfg)}
	_, err := fmt.Fprint(c.App.Writer, report.Table(), report.Summary())
	if err == nil {
		err = obstacles.Render(c.App.Writer)
	}
	switch {
	case err != nil:
		return err
	case findings.HasErrors():
		return cli.Exit(errs, exitUsage)
	case report.Count(trial.Down) > 0, len(obstacles.Findings) > 0:
		return cli.Exit("", exitFailed)
	}
	return nil
}
