package guard

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/host/script"
)

// reasonLimit is how long the search for the reason of a failed start may take.
const reasonLimit = time.Second

// errorLine begins a line that a command means for the status. All its other output stays in the log.
const errorLine = "solovip-error:"

const inUse = "already in use"

var (
	addressAndPort = regexp.MustCompile(`[\d\]*]:(\d+)\b`)
	userOfSocket   = regexp.MustCompile(`"([^"]+)",pid=(\d+)`)
)

// explain adds to the error of a failed start what the service itself has said about it. If a port was in use, it names the
// process that has the port.
func explain(ctx context.Context, err error, said []string) error {
	for _, line := range slices.Backward(said) {
		if text, published := strings.CutPrefix(line, errorLine); published {
			return fmt.Errorf("%w: %s", err, strings.TrimSpace(text))
		}
	}
	line := telling(said)
	if line == "" {
		return err
	}
	if ports := addressAndPort.FindAllStringSubmatch(line, -1); strings.Contains(strings.ToLower(line), inUse) && len(ports) > 0 {
		port := ports[len(ports)-1][1] // a time of day may come before it
		if user := listener(ctx, port); user != "" {
			return fmt.Errorf("port %s is in use by %s, so %w", port, user, script.Said(err, line))
		}
	}
	return script.Said(err, line)
}

// telling returns the line that probably says why a service did not start: the last one, or one about a port that is in use.
func telling(said []string) string {
	last := ""
	for _, line := range said {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		if strings.Contains(strings.ToLower(line), inUse) {
			return line
		}
		last = line
	}
	return last
}

// listener returns the process that listens on a TCP port; empty: it is not known.
func listener(ctx context.Context, port string) string {
	out, _ := exec.CommandContext(ctx, "ss", "-Hlntp", "sport = :"+port).Output() // without ss the process is not named
	user := userOfSocket.FindSubmatch(out)
	if user == nil {
		return ""
	}
	return fmt.Sprintf("%s (process %s)", user[1], user[2])
}

// explain adds to the error of a failed start what the unit's processes have written to systemd's journal since.
func (u *unit) explain(err error, since time.Time) error {
	ctx, cancel := context.WithTimeout(context.Background(), reasonLimit)
	defer cancel()
	args := []string{"--quiet", "--no-pager", "--output=cat", "--lines=50", fmt.Sprintf("--since=@%d", since.Unix())}
	for _, name := range u.members() {
		args = append(args, "_SYSTEMD_UNIT="+name)
	}
	out, _ := exec.CommandContext(ctx, "journalctl", args...).Output() // without a journal there is nothing to add
	return explain(ctx, err, strings.Split(string(out), "\n"))
}
