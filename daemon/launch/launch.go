package launch

import "github.com/urfave/cli/v2"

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
