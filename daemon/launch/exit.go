package launch

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
)

// Exit codes, documented in docs/operations.md.
const (
	ExitFailed = 1 // the request failed, or no daemon answers
	ExitUsage  = 2 // an error in the command line or in a configuration
)

// ExitCode prints the error of a command, if it has a text, and returns the exit code.
func ExitCode(err error, errOut io.Writer) int {
	if err == nil {
		return 0
	}
	if text := err.Error() + asRoot(err, os.Geteuid()); text != "" {
		_, _ = fmt.Fprintf(errOut, "solovip: %s\n", text) // there is nowhere else to report an error
	}
	if coder, ok := errors.AsType[cli.ExitCoder](err); ok {
		return coder.ExitCode()
	}
	return ExitFailed
}

// asRoot returns what to do about an error that an ordinary user gets, after a colon; empty: nothing, or the error says it.
func asRoot(err error, uid int) string {
	if uid == 0 || !errors.Is(err, fs.ErrPermission) || strings.Contains(err.Error(), "root") {
		return ""
	}
	return ": run this as root"
}
