package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/status"
)

// Answer is what a command has printed, and how it has ended.
type Answer struct {
	Text string // standard output and standard error
	Code int    // the exit code; -1: it was killed, or could not be started
}

// Solovip types a command for the host's daemon, such as "standby", "on". Any goroutine may call it.
func (h *Host) Solovip(args ...string) Answer {
	path, err := Binary()
	if err != nil {
		return Answer{Text: err.Error(), Code: -1}
	}
	cmd := command(slices.Concat(h.inside(path), args, []string{"--run-dir", h.Path("run")})...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return Answer{Text: err.Error(), Code: -1}
	}
	answer := Answer{Text: string(out), Code: cmd.ProcessState.ExitCode()}
	await.Note(h.tb, h.Name+"$ solovip "+strings.Join(args, " "), answer)
	return answer
}

// Must types a command that has to succeed, and returns what it has printed.
func (h *Host) Must(args ...string) string {
	h.tb.Helper()
	answer := h.Solovip(args...)
	if answer.Code != 0 {
		h.tb.Fatalf("%s: solovip %s: exit code %d: %s", h.Name, strings.Join(args, " "), answer.Code, answer.Text)
	}
	return answer.Text
}

// Status returns the status of the host's node, and whether the node has answered.
func (h *Host) Status() (snapshot status.Snapshot, answers bool) {
	snapshot, answers = StatusAt(h.Path("run"))
	await.Note(h.tb, "the status of "+h.Name, Screen(snapshot))
	return snapshot, answers
}

// Screen prints a snapshot for a failure message, as `solovip status` would show it.
type Screen status.Snapshot

const screenWidth = 120

func (s Screen) String() string {
	if s.Node == "" {
		return "the daemon does not answer"
	}
	return text.Summary(status.Snapshot(s), time.Now(), screenWidth)
}

// StatusAt asks the node with this run directory through its socket. Starting the command would take 25 times the CPU.
func StatusAt(runDir string) (snapshot status.Snapshot, answers bool) {
	client, err := control.Dial(runDir)
	if err != nil {
		return status.Snapshot{}, false
	}
	snapshot, err = client.Snapshot(context.Background())
	return snapshot, err == nil && snapshot.Node != ""
}
