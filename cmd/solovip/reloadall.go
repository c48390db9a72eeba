package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/node/diagnose"
)

// reloadAll has the node of this host lead the reload of all nodes.
func reloadAll(c *cli.Context) error {
	request := control.ReloadAllRequest{DryRun: c.Bool("dry-run"), AcceptLoss: c.Bool("yes")}
	result, err := askToReloadAll(c, request)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(c.App.Writer, previewsText(result.Nodes, c.Bool("verbose"))); err != nil {
		return err
	}
	if result.OnlyLoss && !request.DryRun && isDialogue(c) {
		result, err = acceptLoss(c, result)
		if err != nil {
			return err
		}
	}
	if _, err := io.WriteString(c.App.Writer, statesText(result.Nodes)); err != nil {
		return err
	}
	if result.Error != "" {
		return fmt.Errorf("%s\n  next  %s", result.Error, result.Next)
	}
	if request.DryRun {
		_, err = fmt.Fprintln(c.App.Writer, "dry run: all nodes would accept their files; nothing was changed")
	}
	return err
}

// acceptLoss asks the operator. The files may be edited while the question waits, and the answer counts only for what was shown.
func acceptLoss(c *cli.Context, shown control.ReloadAllResult) (control.ReloadAllResult, error) {
	if err := confirm(c, lossQuestion); err != nil {
		return shown, err
	}
	now, err := askToReloadAll(c, control.ReloadAllRequest{DryRun: true})
	sameLoss := func(a, b control.NodeReload) bool { return slices.Equal(a.Preview.Losses, b.Preview.Losses) }
	switch {
	case err != nil:
		return shown, err
	case !slices.EqualFunc(shown.Nodes, now.Nodes, sameLoss):
		return shown, errors.New("the files or the VIP holders changed while this command was waiting for your answer, " +
			"so nothing was done: run the command again")
	}
	return askToReloadAll(c, control.ReloadAllRequest{AcceptLoss: true})
}

func askToReloadAll(c *cli.Context, request control.ReloadAllRequest) (control.ReloadAllResult, error) {
	client, err := control.Dial(c.String("run-dir"))
	if err != nil {
		return control.ReloadAllResult{}, err
	}
	running, err := client.Snapshot(c.Context) // it tells soon if the node hangs
	if err != nil {
		return control.ReloadAllResult{}, err
	}
	if err := diagnose.RefuseTooOld(running); err != nil {
		return control.ReloadAllResult{}, err
	}
	return client.ReloadAll(c.Context, request)
}

func previewsText(nodes []control.NodeReload, whole bool) string {
	var out strings.Builder
	for _, n := range nodes {
		if n.Preview.File != "" {
			fmt.Fprintf(&out, "%-8s %s\n%s\n", "node", n.Node, previewText(n.Preview, whole))
		}
	}
	return out.String()
}

// statesText says what each node runs.
func statesText(nodes []control.NodeReload) string {
	runs := map[control.ReloadState]string{
		control.NotReloaded:       "was not reloaded, and keeps its old configuration",
		control.ReloadNotNeeded:   "was skipped: its files are unchanged",
		control.Reloaded:          "was reloaded, and is running its new configuration",
		control.ReloadUnconfirmed: "has not confirmed its reload, and may be running either configuration",
	}
	var out strings.Builder
	for _, n := range nodes {
		fmt.Fprintln(&out, n.Node, runs[n.State])
	}
	return out.String()
}

// reloadBy returns how a worker has its guardian reload all workers.
func reloadBy(guardianPID int) func() error {
	return func() error {
		if os.Getppid() != guardianPID {
			return errors.New("solovip's supervisor process has died, so the reload cannot be started")
		}
		return syscall.Kill(guardianPID, syscall.SIGHUP)
	}
}
