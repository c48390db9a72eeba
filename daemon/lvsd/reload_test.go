package lvsd

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/async/latest"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/lvs/settings"
)

// TestAReloadDuringWriting: a file without its last } may lack virtual servers, so a reload does not remove them.
func TestAReloadDuringWriting(t *testing.T) {
	log := &await.Log{}
	d := &daemon{log: log.Logger()}
	rests := d.reload(latest.Result[settings.Settings]{Value: settings.New(&config.Config{Defects: config.Defects{Unfinished: "} is missing"}})})
	if rests || !strings.Contains(log.String(), "virtual servers stay as they are") {
		t.Errorf("rests: %v\n%s", rests, log)
	}
}
