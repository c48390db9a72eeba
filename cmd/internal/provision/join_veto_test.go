package provision

import (
	"strings"
	"testing"
)

const vetoPair = "cluster main {\nnode a 192.0.2.11\nnode b 192.0.2.12\nkey_file DIR/old.key\nalert /bin/true\n}\n" +
	"fencing {\non_isolation hold\n}\n" + oldConf

func TestJoinReplacesTheBlockOfAVetoPair(t *testing.T) {
	here := install(t, map[string]string{"solovip.conf": vetoPair})
	j := joining(here, []byte(strings.ReplaceAll(mainCluster+witnessBlock, "DIR", string(here))))
	files, _, err := j.draftConfig()
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := j.validate(files)
	if err != nil {
		t.Fatal(err)
	}
	keepsItsOwn := len(cfg.Instances) == 1 && strings.Contains(string(files[j.cluster()]), "/bin/true")
	if cfg.Witness == nil || cfg.Cluster.KeyFile != j.meshKey() || !keepsItsOwn {
		t.Errorf("the files are now:\n%s", files)
	}
}

func TestJoinNeverLeavesAPairInModeVeto(t *testing.T) {
	for _, present := range []string{"include DIR/pair.conf\n", strings.Replace(vetoPair, "2.12", "2.99", 1)} {
		here := install(t, map[string]string{"solovip.conf": present, "pair.conf": vetoPair})
		_, _, err := joining(here, []byte(strings.ReplaceAll(mainCluster, "DIR", string(here)))).draftConfig()
		if err == nil || !strings.Contains(err.Error(), "include cluster.conf") {
			t.Errorf("%q: %v", present, err)
		}
	}
}
