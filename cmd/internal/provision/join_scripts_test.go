package provision

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/host/unitname"
)

const (
	stopsKeepalived = "pidof nginx || systemctl stop keepalived"
	checkedConf     = `vrrp_script web {
    script "/bin/sh DIR/web.sh"
    %s
}
vrrp_instance VI_1 {
    track_script {
        %s
    }
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {
        192.0.2.100/24
    }
}
`
)

// joiningWithCheck returns a host whose check runs the command, and the solovip.conf that it would get.
func joiningWithCheck(t *testing.T, command, weight, entry string) (joiner, string) {
	t.Helper()
	here := install(t, map[string]string{"web.sh": "#!/bin/sh\n" + command, "keepalived.conf": fmt.Sprintf(checkedConf, weight, entry)})
	j := joining(here, []byte(strings.ReplaceAll(mainCluster, "DIR", string(here))))
	files, _, err := j.draftConfig()
	if err != nil {
		t.Fatal(err)
	}
	j.cfg, err = j.validate(files)
	if err != nil {
		t.Fatal(err)
	}
	return j, string(files[j.conf()])
}

// The refusal and the comment in the new file have the same remedy.
func TestJoinNamesTheLinesOfACheckThatStopsKeepalived(t *testing.T) {
	for _, c := range []struct{ weight, entry, remedy string }{
		{"", "web", "replace that command with exit 1: "},
		{"weight 2", "web weight 0", "replace that command with exit 1: "},
		{"weight 2", "web", "(delete the weight in the block at keepalived.conf:1:13)"},
		{"", "web weight -2", "(delete the weight at keepalived.conf:7:9)"},
		{"weight 2", "web weight -2", "(delete the weight at keepalived.conf:7:9 and in the block at keepalived.conf:1:13)"},
	} {
		j, proposed := joiningWithCheck(t, stopsKeepalived, c.weight, c.entry)
		for _, text := range []string{fmt.Sprint(j.checkScripts(unitname.OwnUnit, true)), proposed} {
			text = strings.ReplaceAll(text, string(j.Dir), "DIR")
			if !strings.Contains(text, "DIR/web.sh:2: systemctl stop keepalived") || !strings.Contains(text, c.remedy) {
				t.Errorf("%+v:\n%s", c, text)
			}
		}
	}
}

func TestJoinGoesOnWhereNoFailoverIsLost(t *testing.T) {
	for _, c := range []struct {
		name, command, entry, unit string
		member                     bool
	}{
		{"the remedy", "pidof nginx || exit 1 # was: killall keepalived", "web", unitname.OwnUnit, false},
		{"a mention", "cat <<END\nsystemctl stop keepalived\nEND\nlogger -t keepalived checked", "web", unitname.OwnUnit, false},
		{"not tracked", stopsKeepalived, "", unitname.OwnUnit, false},
		{"under the name keepalived", stopsKeepalived, "web", unitname.KeepalivedUnit, false},
		{"a member", stopsKeepalived, "web", unitname.OwnUnit, true},
	} {
		j, _ := joiningWithCheck(t, c.command, "", c.entry)
		var out strings.Builder
		j.Out = &out
		err := j.checkScripts(c.unit, !c.member)
		if warned := out.Len() > 0; err != nil || warned != c.member {
			t.Errorf("%s: %v, and it prints %q", c.name, err, &out)
		}
	}
}
