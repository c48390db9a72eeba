package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/launch"
)

func reloadCommand() *cli.Command {
	return &cli.Command{
		Name: "reload",
		Flags: []cli.Flag{
			launch.RunDirFlag(),
			&cli.BoolFlag{Name: "all", Usage: "reload every node, each from its own files"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "reload even if clients would lose a VIP or a service"},
			&cli.BoolFlag{Name: "dry-run", Usage: "only show what a reload would do"},
			&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "do not shorten long lists"},
		},
		Action: checkAndReload,
	}
}

func checkAndReload(c *cli.Context) error {
	switch onWitness := witnessOf(c.String("run-dir")) != nil; {
	case onWitness && c.Bool("all"):
		return errors.New("this host is a witness, which cannot reload the nodes. Run `solovip reload --all` on a node")
	case onWitness:
		return errors.New("this host is a witness. To reload it, run: solovip config check && systemctl reload solovip-witness")
	case c.Bool("all"):
		return reloadAll(c)
	}
	preview, err := previewReload(c)
	switch {
	case control.Excused(err) != nil && !c.Bool("dry-run"):
		return reload(c) // the node takes no part yet, so there is nothing to compare
	case err != nil:
		return err
	case preview.Error != "":
		return fmt.Errorf("the node rejected %s, and keeps its old configuration: %s\n  next  %s",
			preview.File, preview.Error, preview.Next)
	}
	if _, err := io.WriteString(c.App.Writer, previewText(preview, c.Bool("verbose"))); err != nil {
		return err
	}
	if c.Bool("dry-run") {
		_, err := fmt.Fprintln(c.App.Writer, "dry run: the node would accept the file; nothing was changed")
		return err
	}
	if len(preview.Losses) > 0 && isDialogue(c) {
		if err := confirm(c, lossQuestion); err != nil {
			return err
		}
	}
	return reload(c)
}

const lossQuestion = "Clients would lose service: see the \"effect\" lines above."

// isDialogue reports whether somebody sees a question, and can answer it.
func isDialogue(c *cli.Context) bool {
	out, isFile := c.App.Writer.(*os.File)
	return isFile && isTerminal(out) && isTerminal(c.App.Reader)
}

func previewReload(c *cli.Context) (control.ReloadPreview, error) {
	ctx, cancel := context.WithTimeout(c.Context, reloaded)
	defer cancel()
	client, err := control.Dial(c.String("run-dir"))
	if err != nil {
		return control.ReloadPreview{}, err
	}
	if _, err := client.Snapshot(ctx); err != nil { // it tells soon if the node hangs
		return control.ReloadPreview{}, err
	}
	return client.PreviewReload(ctx)
}

// loadedWarnings returns the warnings about the node's files, for a live upgrade that has just loaded them. The upgrade is complete, so a
// node that does not answer is no error: its log has the same warnings.
func loadedWarnings(c *cli.Context) string {
	preview, _ := previewReload(c)
	const most = 20
	var out strings.Builder
	for _, line := range preview.Warnings[:min(len(preview.Warnings), most)] {
		fmt.Fprintf(&out, "warning: %s\n", line)
	}
	if more := len(preview.Warnings) - most; more > 0 {
		fmt.Fprintf(&out, "and %d more warnings, which `solovip config check` shows\n", more)
	}
	return out.String()
}

// previewText returns a preview for people. Unless it has to be whole, it shortens long lists.
func previewText(p control.ReloadPreview, whole bool) string {
	const most = 20
	var out strings.Builder
	list := func(label string, lines ...string) {
		for i, line := range lines {
			if i == most && !whole {
				fmt.Fprintf(&out, "%-8s and %d more, which --verbose shows\n", label, len(lines)-most)
				return
			}
			fmt.Fprintf(&out, "%-8s %s\n", label, line)
		}
	}
	list("file", p.File)
	var mistakes, warnings []string
	for _, line := range p.Warnings {
		if text, isError := strings.CutPrefix(line, "error: "); isError {
			mistakes = append(mistakes, text)
		} else {
			warnings = append(warnings, line)
		}
	}
	list("error", mistakes...)
	list("warning", warnings...)
	list("change", p.Changes...)
	if len(p.Changes) == 0 && p.Error == "" {
		list("change", "no configuration statement is added, removed or changed")
	}
	list("effect", p.Effects...)
	list("peer", p.Peers...)
	return out.String()
}
