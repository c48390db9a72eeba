package hostnet

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing/gate"
)

// TestGateErrorHasTheRemedy: who has nf_tables is not told to load it.
func TestGateErrorHasTheRemedy(t *testing.T) {
	got := GateError(arbiter.ModeLease, fmt.Errorf("%w tables", gate.ErrRefused)).Error()
	if !strings.HasSuffix(got, "this kernel refuses tables): "+AnotherKernel+", or set fencing { gate lifetime }") {
		t.Error(got)
	}
}
