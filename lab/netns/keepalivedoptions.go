package netns

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// helpTimeout is how long `keepalived --help` may take.
const helpTimeout = 20 * time.Second

// keepalivedHasBFD reports whether keepalived was built with BFD. Other builds reject the option --bfd_pid.
func keepalivedHasBFD(program string) (bool, error) {
	ctx, cancel := context.WithTimeout(context.Background(), helpTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "--help")
	cmd.WaitDelay = time.Second
	help, err := cmd.CombinedOutput()
	if err != nil && ctx.Err() != nil {
		return false, fmt.Errorf("`%s --help` timed out after %v: reinstall keepalived, or run the lab without it",
			program, quote.Duration(helpTimeout))
	}
	return bytes.Contains(help, []byte("--bfd_pid")), nil // a keepalived that cannot run at all is reported at its start
}
