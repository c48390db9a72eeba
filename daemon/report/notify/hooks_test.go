package notify

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/internal/testing/await"
)

// TestHookTimeout: a startup or shutdown script that hangs is killed after its own timeout.
func TestHookTimeout(t *testing.T) {
	log := &await.Log{}
	d := &Notifier{bg: background.New(t.Context(), log.Logger(), nil)}
	d.runHook(t.Context(), &config.Config{}, "startup_script", config.Hook{Command: reading.Command{Args: []string{"/bin/sleep", "100"}}, Timeout: 20 * time.Millisecond})
	if !strings.Contains(log.String(), "killed after 20 ms") {
		t.Error(log)
	}
}
