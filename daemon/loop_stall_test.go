package daemon

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/guardian"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/node"
)

func TestWatchdogsFollowTheFile(t *testing.T) {
	file := func(mode arbiter.Mode, c settings.Claim) *settings.Settings {
		c.Patience = cmp.Or(c.Patience, 20*time.Second)
		return &settings.Settings{Node: node.Config{Mode: mode}, Config: &config.Config{}, Claims: map[string]settings.Claim{"VI_1": c, "slow": {Patience: time.Minute}}}
	}
	plain := file(arbiter.ModeVRRP, settings.Claim{})
	var st stalls
	for _, c := range []struct {
		name      string
		next      *settings.Settings
		reloading bool
		want      []string
	}{
		{"a plain file", plain, false, []string{guardian.Stall(20 * time.Second)}},
		{"faster adverts", file(arbiter.ModeVRRP, settings.Claim{Patience: 10 * time.Second}), true, []string{guardian.Stall(10 * time.Second)}},
		{"a guard", file(arbiter.ModeVRRP, settings.Claim{Guards: make([]guard.Config, 1)}), true, []string{guardian.Stall(0)}},
		{"a lease", file(arbiter.ModeLease, settings.Claim{}), false, nil},
		{"a reload is under way", plain, true, nil},
		{"it has ended", plain, false, []string{guardian.Stall(20 * time.Second)}},
	} {
		var told []string
		st.follow(c.next, func() bool { return c.reloading }, func(state string) { told = append(told, state) })
		if !slices.Equal(told, c.want) {
			t.Errorf("%s: %q, want %q", c.name, told, c.want)
		}
	}
}
