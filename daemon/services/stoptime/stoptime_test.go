package stoptime

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

func TestUnitOfAProcess(t *testing.T) {
	for groups, want := range map[string]string{
		"0::/system.slice/solovip.service\n":                                  "solovip.service",
		"0::/system.slice/keepalived.service/.control\n":                      "keepalived.service",
		"4:cpu:/other.service\n1:name=systemd:/a.slice/solovip@lan.service\n": "solovip@lan.service",
		"0::/user.slice/user-0.slice/session-1.scope\n":                       "",
		"0::/system.slice/docker.service/payload\n":                           "",
		"0::/\n": "",
	} {
		if got := unitIn(groups); got != want {
			t.Errorf("%q: the unit is %q, want %q", groups, got, want)
		}
	}
}

func TestDropInFollowsTheLongestRequest(t *testing.T) {
	file := filepath.Join(t.TempDir(), "solovip.service.d", dropInName)
	k := &Keeper{unit: "solovip.service", file: file, send: func(string) {}, log: slog.New(slog.DiscardHandler)}
	awaitLimit := func(least time.Duration) {
		t.Helper()
		await.That(t, "the drop-in allows "+least.String(), func() bool {
			text, _ := os.ReadFile(file)
			limit, err := time.ParseDuration(regexp.MustCompile(`\d+ms`).FindString(string(text)))
			return err == nil && limit >= least
		})
	}
	k.Notify(Extend(time.Minute))
	awaitLimit(time.Minute)
	k.Notify(Extend(time.Hour))
	k.Notify(Extend(time.Second))
	awaitLimit(time.Hour + writeAfter) // systemd counts from the beginning of the stop
	k.Close()
	if _, err := os.Stat(filepath.Dir(file)); err == nil {
		t.Error("the drop-in's directory is left")
	}
}
