package settings

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/witness"
)

func TestNextHolderWaitsLongerOnlyWhereItHasTo(t *testing.T) {
	const ms = time.Millisecond
	usual := witness.Auto(time.Second, 3)
	quickening := witness.Fast()
	quickening.Follow = 300 * ms
	for name, row := range map[string]struct {
		timing      witness.Timing
		limit, wait time.Duration
	}{
		"the defaults":                {usual, 2500 * ms, 2500 * ms},
		"a distant witness":           {witness.WAN(), 2500 * ms, 2500 * ms},
		"a short kill_timeout":        {usual, 1000 * ms, 2440 * ms},
		"fast":                        {witness.Fast(), 2500 * ms, 2935 * ms},
		"fast, a short kill_timeout":  {witness.Fast(), 1000 * ms, 2935 * ms},
		"fast, a long kill_timeout":   {witness.Fast(), 5000 * ms, 5000 * ms},
		"faster, as renewals allow":   {quickening, 1000 * ms, 3275 * ms},
		"faster, a long kill_timeout": {quickening, 5000 * ms, 5100 * ms},
	} {
		if got := row.limit + guardLate(row.timing, row.limit); got != row.wait {
			t.Errorf("%s: the next holder waits %v, want %v", name, got, row.wait)
		}
	}
}

func TestWaitAssumesTheWatchdogOfTheShippedUnits(t *testing.T) {
	want := fmt.Sprintf("\nWatchdogSec=%v\n", (systemdKillsWithin - guardKill).Seconds())
	for _, file := range []string{"systemd/solovip.service", "package/keepalived/00-stand-in.conf"} {
		text, err := os.ReadFile("../../deploy/" + file)
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q (%v)", file, want, err)
		}
	}
}
