package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/cable"
)

// Ansible checks the playbook, and writes the configuration of a balancer.
func TestAnsible(t *testing.T) {
	if _, err := exec.LookPath("ansible-playbook"); err != nil {
		cable.Missing(t, "needs the package ansible-core: %v", err)
	}
	out := filepath.Join(t.TempDir(), "solovip.conf")
	for _, args := range [][]string{
		{"ansible-playbook", "--syntax-check", "-i", "inventory.yaml", "site.yaml"},
		{
			"ansible", "lb01", "-i", "inventory.yaml", "-c", "local", "-e", "solovip_router_id=51 solovip_more=",
			"-m", "template", "-a", "src=roles/solovip/templates/solovip.conf.j2 dest=" + out,
		},
	} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = "ansible"
		home := t.TempDir()
		cmd.Env = append(os.Environ(), "HOME="+home, "ANSIBLE_REMOTE_TMP="+home, "LC_ALL=C.UTF-8", "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3")
		if said, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(said), "ERROR") {
			t.Fatalf("%s: %v\n%s", args[0], err, said)
		}
	}
	text, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	if cfg := loadText(t, string(text)); len(cfg.Instances) != 1 || cfg.Instances[0].Priority != 150 || len(cfg.Instances[0].Addresses) != 1 {
		t.Errorf("instances %+v", cfg.Instances)
	}
}
