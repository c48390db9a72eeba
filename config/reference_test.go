package config

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// withEachBlock has a place for one more line in each block, marked by the heading that docs/reference/configuration.md has for it.
const withEachBlock = `global_defs {
<global_defs>
<Notify FIFOs>
<Keywords in global_defs>
}
vrrp_script check {
script /bin/true
<vrrp_script NAME>
}
vrrp_track_process process {
process nginx
<vrrp_track_process NAME>
}
track_file file {
file /run/file
<track_file NAME>
}
bfd_instance bfd {
neighbor_ip 10.0.0.2
<bfd_instance NAME>
}
vrrp_instance V {
interface eth0
virtual_router_id 1
virtual_ipaddress {
10.0.0.100
}
track_script {
check
}
track_process {
process
}
track_file {
file
}
track_bfd {
bfd
}
<vrrp_instance NAME>
}
virtual_server 10.0.0.100 80 {
protocol TCP
<virtual_server>
real_server 10.0.0.3 80 {
TCP_CHECK {
}
}
}
cluster edge {
node n1 10.0.0.11
node n2 10.0.0.12
key_file /etc/solovip/mesh.key
<cluster NAME>
}
witness {
endpoints https://10.0.0.13:2379
<witness>
}
guard web {
protects V
systemd nginx
health /bin/true
<guard NAME>
}
fencing {
<fencing>
}
`

// TestDocumentedDefaults writes each default that docs/reference/configuration.md gives as a plain value. That must change nothing.
func TestDocumentedDefaults(t *testing.T) {
	doc, err := os.ReadFile("../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	places := regexp.MustCompile(`<.*>`)
	without := load(t, places.ReplaceAllString(withEachBlock, ""))
	row := regexp.MustCompile("^\\| (`[^|{]+`) \\| ([^|]+) \\| ([0-9a-zA-Z.:-]+) \\|")
	heading, tried := "", 0
	for line := range strings.Lines(string(doc)) {
		if strings.HasPrefix(line, "##") {
			heading = "<" + strings.Trim(line, "# \n") + ">"
		}
		m := row.FindStringSubmatch(line)
		if m == nil || !strings.Contains(withEachBlock, heading) || m[3] == "none" || m[3] == "required" || m[3] == "inherited" || m[3] == "all" ||
			m[3] == "off" && !strings.Contains(m[2], "BOOL") && !strings.Contains(m[2], "`off`") {
			continue // no value says that
		}
		for _, keyword := range regexp.MustCompile(`\w+`).FindAllString(m[1], -1) {
			if keyword == "alpha" || keyword == "inhibit_on_failure" {
				continue // in a virtual_server they are on with any value, as in keepalived
			}
			tried++
			text := places.ReplaceAllString(strings.Replace(withEachBlock, heading, keyword+" "+m[3], 1), "")
			if diff := cmp.Diff(without, load(t, text), ignoring); diff != "" {
				t.Errorf("%s: the default of %s is not %s (-without +with):\n%s", heading, keyword, m[3], diff)
			}
		}
	}
	if tried < 60 {
		t.Errorf("only %d defaults were found", tried)
	}
}
