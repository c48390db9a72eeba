package provision

import (
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/status"
)

// TestSyncCluster: the cluster block that `solovip join` or `solovip init` has written has the balancers that the members have agreed on. What somebody has edited
// stays.
func TestSyncCluster(t *testing.T) {
	lb01, lb02, lb03 := status.Member{Name: "lb01", Address: "192.0.2.11"}, status.Member{Name: "lb02", Address: "192.0.2.12"}, status.Member{Name: "lb03", Address: "192.0.2.14"}
	w1 := status.Member{Name: "w1", Address: "192.0.2.13", Witness: true}
	moved := status.Member{Name: "lb02", Address: "192.0.2.22"}
	const was = "    node lb01 192.0.2.11   # the first\n    node lb02 192.0.2.12\n"
	for _, c := range []struct {
		name   string
		edited bool
		guests []netip.Addr
		mode   string
		agreed []status.Member
		want   string // in the place of was
		says   string
	}{
		{"nothing has changed", false, nil, witnessBlock, []status.Member{lb01, lb02, w1}, was, ""},
		{"nothing is agreed on", false, nil, witnessBlock, nil, was, ""},
		{
			"one more", false, nil, witnessBlock,
			[]status.Member{lb01, lb02, lb03, w1},
			"    node lb01 192.0.2.11\n    node lb02 192.0.2.12\n    node lb03 192.0.2.14\n", "now lists the cluster's current nodes",
		},
		{
			"another address", false, nil, witnessBlock,
			[]status.Member{lb01, moved, w1},
			"    node lb01 192.0.2.11\n    node lb02 192.0.2.22\n", "now lists the cluster's current nodes",
		},
		{
			"one less", false, nil, witnessBlock,
			[]status.Member{lb02, w1},
			"    node lb02 192.0.2.12\n",
			"now lists the cluster's current nodes",
		},
		{
			"one less, and it must not change the mode", false, nil, "",
			[]status.Member{lb02, w1},
			"    node lb02 192.0.2.12\n    mode quorum\n", "now lists the cluster's current nodes",
		},
		{"lb02 was invited just now", false, []netip.Addr{netip.MustParseAddr(lb02.Address)}, witnessBlock, []status.Member{lb01, w1}, was, ""},
		{
			"edited", true, nil, witnessBlock,
			[]status.Member{lb01, lb02, lb03, w1},
			was,
			"Put these lines in its cluster block: node lb01 192.0.2.11, node lb02 192.0.2.12, node lb03 192.0.2.14",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			here := install(t, nil)
			text := []byte(strings.ReplaceAll(mainCluster+c.mode, "DIR", string(here)))
			want := strings.Replace(string(text), was, c.want, 1)
			if !c.edited {
				text, want = config.Keep(text), string(config.Keep([]byte(want)))
			}
			if err := os.WriteFile(here.conf(), text, 0o600); err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			changed, err := Host{Dir: here, Out: &out}.syncCluster("main", c.agreed, c.guests)
			said := out.String()
			if err != nil || changed != (c.want != was) || !strings.Contains(said, c.says) || c.says == "" && said != "" {
				t.Errorf("it says %q, changed %v, %v", said, changed, err)
			}
			if got, err := os.ReadFile(here.conf()); err != nil || string(got) != want {
				t.Errorf("%v; the file is now\n%s\nwant\n%s", err, got, want)
			}
		})
	}
}
