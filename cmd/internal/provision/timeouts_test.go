package provision

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/cmd/internal/tool"
)

const (
	neverAnswers = "exec sleep 3600"
	shortTimeout = 100 * time.Millisecond
)

// installTool puts a shell script with that name first in the PATH.
func installTool(t *testing.T, name, script string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

func TestTheWayBackWithAKeepalivedThatNeverAnswers(t *testing.T) {
	installTool(t, "keepalived", neverAnswers)
	for _, goesOn := range []bool{false, true} {
		var question string
		r := reverter{opt: RevertOptions{KeepalivedConf: "/etc/k.conf", Insist: func(asked string) bool {
			question = asked
			return goesOn
		}}}
		err := r.checkWithKeepalived(t.Context(), shortTimeout)
		if !strings.Contains(question, "`keepalived -t -f /etc/k.conf` timed out after 0.1 s: run that command yourself") {
			t.Errorf("the operator is asked %q, want the timeout and its remedy", question)
		}
		want := tool.ErrTimeout
		if goesOn {
			want = nil
		}
		if !errors.Is(err, want) {
			t.Errorf("the operator answers %t: got %v, want %v", goesOn, err, want)
		}
	}
}

func TestSystemctlThatHangsWithoutAJob(t *testing.T) {
	installTool(t, "systemctl", `[ "$1" = list-jobs ] || `+neverAnswers)
	call := systemctlChange("disable", "--now", "a.service")
	call.Timeout = shortTimeout
	err := runSystemctl(t.Context(), call)
	if !errors.Is(err, tool.ErrTimeout) || !strings.Contains(err.Error(), "check `systemctl status a.service`") {
		t.Errorf("got %v, want a timeout with its remedy", err)
	}
}

// This stop ends only after systemd has been asked for its job twelve times, which is well past the timeout.
func TestSlowStopIsNotCutShort(t *testing.T) {
	installTool(t, "systemctl", `case "$*" in
"list-jobs --no-legend a.service") echo "7 a.service stop running" | tee -a "$0.asked" ;;
"disable --now a.service") until [ "$(cat "$0.asked" | wc -l)" -ge 12 ]; do sleep 0.02; done ;;
esac`)
	call := systemctlChange("disable", "--now", "a.service")
	call.Timeout = shortTimeout
	if err := runSystemctl(t.Context(), call); err != nil {
		t.Error(err)
	}
}
