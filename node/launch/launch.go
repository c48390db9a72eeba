package launch

import (
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/node/guardian"
)

// Handles reports whether a command line with NodeFlags is for [Run]: it starts a guardian, or a worker for virtual servers.
func Handles(c *cli.Context) bool {
	switch {
	case c.Args().Present() || c.Bool(ConfigTestFlag):
		return false
	case c.IsSet(WorkerFlag):
		return c.String(WorkerFlag) == lvsWorker
	}
	return !c.Bool(TakeOverFlag) && !c.IsSet(SignumFlag) && !c.Bool(ReloadFlag) && !c.Bool(CleanUpFlag)
}

// Run runs this process as the guardian or as the worker for virtual servers, until it has to end.
func Run(c *cli.Context, opt Options) error {
	if c.IsSet(WorkerFlag) {
		return runLVSWorker(c, opt)
	}
	return runGuardian(c, opt)
}

// init is the short cut that the package's comment describes. Any other command line is left to main, also one with an error.
func init() { //nolint:gochecknoinits // main would be too late
	args := os.Args
	last := len(args) - 1
	if last < 1 || args[1] != "node" || args[last] == CompletionFlag || args[last-1] == "--"+WorkerFlag && args[last] == vrrpWorker {
		return
	}
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--"+ConfigTestFlag+"=") }) {
		return // the value is a file, but the parser would take "f" or "0" for false
	}
	app := &cli.App{
		Name: "node", Flags: NodeFlags(), UseShortOptionHandling: true, HideHelp: true, HideVersion: true, Writer: io.Discard, ErrWriter: io.Discard,
		ExitErrHandler: func(*cli.Context, error) {},
		Action: func(c *cli.Context) error {
			if Handles(c) {
				go runAndExit(c) // this goroutine is bound to its thread, so each wake-up would cost two thread switches
				select {}
			}
			return nil
		},
	}
	_ = app.Run(args[1:]) // main finds the error again, and reports it
}

// runAndExit does what main would do with a command line for Run.
func runAndExit(c *cli.Context) {
	log := guardian.Log()
	c.App.ErrWriter = log
	opt, err := ReadOptions(c)
	if err == nil {
		err = Run(c, opt)
	}
	code := ExitCode(err, log)
	Flush(log)
	os.Exit(code) // main never runs in this process
}
