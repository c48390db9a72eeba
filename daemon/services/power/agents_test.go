package power

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/settings"
)

// fenceProgram records its requests and acts as its parameter says: it obeys, fails or hangs.
const fenceProgram = `#!/bin/sh
while IFS== read -r key value; do
	case $key in
	action) action=$value ;;
	mood) mood=$value ;;
	esac
done
echo "$action" >>"$0.asked"
case $action-$mood in
off-fails) exit 1 ;;
off-hangs) exec sleep 100 ;;
status-obeys) exit 2 ;;
esac
`

// TestAgentBlock: every setting of an agent block reaches its program: node, reboot, retries, timeout, verify and
// the other parameters.
func TestAgentBlock(t *testing.T) {
	for _, tt := range []struct {
		name  string
		block config.Agent
		mood  string
		asked string
		works bool
	}{
		{"off", config.Agent{Timeout: time.Minute, Verify: time.Minute}, "obeys", "off", true},
		{"reboot", config.Agent{Timeout: time.Minute, Verify: time.Minute, Reboot: true}, "obeys", "off on", true},
		{"retries", config.Agent{Timeout: time.Minute, Verify: 10 * time.Millisecond, Retries: 2}, "fails", "off off off", false},
		{"timeout", config.Agent{Timeout: 2 * time.Second, Verify: 10 * time.Millisecond}, "hangs", "off", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			program := filepath.Join(t.TempDir(), "fence_test")
			syscall.ForkLock.RLock() // a process that is started meanwhile would keep the file open for writing, and it could not be run
			err := os.WriteFile(program, []byte(fenceProgram), 0o755)
			syscall.ForkLock.RUnlock()
			if err != nil {
				t.Fatal(err)
			}
			tt.block.Name, tt.block.Node = program, "b"
			tt.block.Parameters = []config.Parameter{{Key: "mood", Value: tt.mood}}
			d := NewAgents(nil, conftest.Claims(&settings.Settings{Config: &config.Config{Fencing: config.Fencing{Agents: []config.Agent{tt.block}}}}))
			if n := len(d.of("c")); n > 0 {
				t.Errorf("%d agents are for another node", n)
			}
			begun := time.Now()
			err = d.of("b")[0].Off(t.Context())
			text, _ := os.ReadFile(program + ".asked")
			if asked := strings.Join(strings.Fields(strings.ReplaceAll(string(text), "status", "")), " "); asked != tt.asked || (err == nil) != tt.works || time.Since(begun) > 30*time.Second {
				t.Errorf("asked for %q, want %q; %v", asked, tt.asked, err)
			}
		})
	}
}
