package hostcheck

import (
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/node/diagnose"
)

func TestBootNamesADisabledUnit(t *testing.T) {
	for _, c := range []struct{ unit, link, want string }{
		{"solovip.service", "etc/systemd/system/solovip.service", "solovip.service"},
		{"solovip.service", "run/systemd/system/multi-user.target.wants/solovip.service", "solovip.service"},
		{"solovip.service", "etc/systemd/system/multi-user.target.wants/solovip.service", ""},
		{"solovip.service", "etc/systemd/system/mine.target.requires/solovip.service", ""},
		{"solovip-witness.service", "etc/systemd/system/multi-user.target.wants/solovip.service", "solovip-witness.service"},
		{"keepalived.service", "none", ""},
		{"my-solovip.service", "none", ""},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/system.slice/" + c.unit + "\n")}, c.link: {}}
		if got := NewBoot(root).Disabled(); got != (diagnose.Disabled{Daemon: c.want}) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
