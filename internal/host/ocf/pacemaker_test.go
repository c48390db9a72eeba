package ocf_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/solovip/solovip/internal/host/ocf"
)

func TestPacemakerPart(t *testing.T) {
	for text, want := range map[string]string{
		"CRM_MASTER=\"${HA_SBIN_DIR}/crm_master -l reboot\"": "crm_master",
		"promote() {\n\tocf_promotion_score -v 10\n}":        "ocf_promotion_score",
		"case $OCF_RESKEY_CRM_meta_notify_type in":           "CRM_meta_notify",
		"# unlike others it does not call crm_master\ntrue":  "",
		"echo $OCF_RESKEY_CRM_meta_timeout":                  "",
	} {
		file := filepath.Join(t.TempDir(), "agent")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := ocf.PacemakerPart(file); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
