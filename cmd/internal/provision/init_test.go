package provision

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/status"
)

const mainCluster = `cluster main {
    node lb01 192.0.2.11   # the first
    node lb02 192.0.2.12
    witness w1 192.0.2.13
    key_file DIR/mesh.key
}
`

const witnessBlock = `witness {
    endpoints https://192.0.2.13:2379
    ca_file       /etc/solovip/tls/ca.pem
    cert_file     /etc/solovip/tls/host.pem
    cert_key_file /etc/solovip/tls/host-key.pem
}
`

// install returns a configuration directory with these files. DIR in them stands for it.
func install(t *testing.T, files map[string]string) Dir {
	t.Helper()
	here := Dir(t.TempDir())
	for name, text := range files {
		path := filepath.Join(string(here), name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", string(here))), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return here
}

// installWitness does that on a witness that `solovip init` has made.
func installWitness(t *testing.T, files map[string]string) (Dir, *config.Site) {
	t.Helper()
	here := install(t, files)
	if _, err := enrol.NewAuthority(here.enrolment(), "main", time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := ensureMeshKey(here.meshKey()); err != nil {
		t.Fatal(err)
	}
	site, err := here.witnessSite()
	if err != nil {
		t.Fatal(err)
	}
	return here, site
}

func balancer(t *testing.T, text string) config.Member {
	t.Helper()
	name, addr, _ := strings.Cut(text, "=")
	return config.Member{Name: name, Addr: netip.MustParseAddr(addr)}
}

// TestSecondCluster: a witness gets a cluster beside the first one. The balancers of each get their own, wherever its block is.
func TestSecondCluster(t *testing.T) {
	for mode, witness := range map[string]string{"lease": witnessBlock, "quorum": ""} {
		t.Run(mode, func(t *testing.T) {
			here, site := installWitness(t, map[string]string{"solovip.conf": mainCluster + witness})
			files, err := here.withCluster(site, InitOptions{Cluster: "edge", Nodes: []config.Member{balancer(t, "lb01=192.0.2.21"), balancer(t, "lb02=192.0.2.22")}})
			if err != nil {
				t.Fatal(err)
			}
			conf, key := here.clusterFiles("edge")
			if err := ensureMeshKey(key); err != nil {
				t.Fatal(err)
			}
			if err := files.write(conf, here.conf()); err != nil {
				t.Fatal(err)
			}
			all, err := Host{Dir: here}.enrolClusters(control.WitnessSnapshot{})
			if err != nil || len(all) != 2 {
				t.Fatalf("%d clusters, %v", len(all), err)
			}
			if string(all[0].MeshKey) == string(all[1].MeshKey) {
				t.Error("both clusters have the same key")
			}
			for i, want := range []struct{ name, node string }{{"main", "192.0.2.11"}, {"edge", "192.0.2.21"}} {
				cfg, report := config.Load(here.cluster(), config.Options{FS: drafts{here.cluster(): all[i].Conf}})
				if report.HasErrors() || cfg.Cluster == nil || cfg.Cluster.Name != want.name || cfg.Cluster.Nodes[0].Addr.String() != want.node ||
					cfg.Cluster.KeyFile != here.meshKey() || (cfg.Witness != nil) != (mode == "lease") {
					t.Errorf("the balancers of %s get\n%s\n%v", want.name, all[i].Conf, report.Errors())
				}
			}
			if site, err = here.witnessSite(); err != nil {
				t.Fatal(err)
			}
			files, err = here.withCluster(site, InitOptions{Cluster: "third", Nodes: []config.Member{balancer(t, "a=192.0.2.31"), balancer(t, "b=192.0.2.32")}})
			if err != nil || files[here.conf()] != nil {
				t.Errorf("a third cluster: %v; the main file changes again:\n%s", err, files[here.conf()])
			}
		})
	}
}

func TestWhichClusterIsRefused(t *testing.T) {
	here, site := installWitness(t, map[string]string{"solovip.conf": mainCluster + witnessBlock, "clusters/broken.conf": "cluster broken {\n}\n"})
	free := []config.Member{balancer(t, "a=192.0.2.21"), balancer(t, "b=192.0.2.22")}
	for _, c := range []struct {
		name string
		opt  InitOptions
		want string
	}{
		{"there already", InitOptions{Cluster: "main", Nodes: free}, "already the witness of the cluster main"},
		{
			"a file is there",
			InitOptions{Cluster: "broken", Nodes: free},
			"already exists, but the witness is not serving the cluster in that file",
		},
		{"another mode", InitOptions{Cluster: "edge", Nodes: free, Quorum: true}, "leave out --quorum"},
		{"another timing", InitOptions{Cluster: "edge", Nodes: free, Fast: true}, "leave out --fast"},
		{"a name that is a path", InitOptions{Cluster: "../edge", Nodes: free}, "is not a valid cluster name"},
		{"a bad name", InitOptions{Cluster: "ed ge", Nodes: free}, "nothing was changed"},
		{
			"a balancer of another cluster",
			InitOptions{Cluster: "edge", Nodes: []config.Member{free[0], balancer(t, "b=192.0.2.12")}},
			"192.0.2.12 is already the address of lb02 in the cluster main",
		},
	} {
		if _, err := here.withCluster(site, c.opt); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}

// TestInviteOneMore adds a balancer to the cluster block, and leaves the rest of the file as it is.
func TestInviteOneMore(t *testing.T) {
	here, site := installWitness(t, map[string]string{"solovip.conf": mainCluster + witnessBlock})
	file, files, err := here.withNode(site, site.Clusters[0], balancer(t, "lb03=192.0.2.14"))
	if err != nil {
		t.Fatal(err)
	}
	want := strings.ReplaceAll(strings.Replace(mainCluster, "    witness", "    node lb03 192.0.2.14\n    witness", 1)+witnessBlock, "DIR", string(here))
	if file != here.conf() || string(files[file]) != want {
		t.Errorf("%s:\n%s\nwant\n%s", file, files[file], want)
	}
	for text, want := range map[string]string{
		"lb02=192.0.2.12": "",
		"lb02=192.0.2.15": "lb02 already has the address 192.0.2.12",
		"lb04=192.0.2.13": "192.0.2.13 is already the address of w1 in the cluster main",
		"l b=192.0.2.16":  "nothing was changed",
	} {
		_, files, err := here.withNode(site, site.Clusters[0], balancer(t, text))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) || err == nil && files != nil {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// TestWhoRenews: what the members have agreed on decides who gets a certificate and the mesh key, also if the block was written by hand.
func TestWhoRenews(t *testing.T) {
	here, _ := installWitness(t, map[string]string{"solovip.conf": mainCluster + witnessBlock})
	a, err := enrol.OpenAuthority(here.enrolment())
	if err != nil {
		t.Fatal(err)
	}
	lb01, lb03 := status.Member{Name: "lb01", Address: "192.0.2.11"}, status.Member{Name: "lb03", Address: "192.0.2.14"}
	agreed := func(list ...status.Member) control.WitnessCluster {
		return control.WitnessCluster{Name: "main", Agreed: list}
	}
	for _, c := range []struct {
		name   string
		served []control.WitnessCluster
		guests []netip.Addr
		want   string
	}{
		{"nothing is agreed on yet", []control.WitnessCluster{agreed()}, nil, "lb01 lb02 w1"},
		{"lb02 was removed", []control.WitnessCluster{agreed(lb01)}, nil, "lb01 w1"},
		{"lb02 was replaced", []control.WitnessCluster{agreed(lb01, lb03)}, nil, "lb01 lb03 w1"},
		{"another cluster has the same name", []control.WitnessCluster{agreed(lb03), agreed(lb01)}, nil, "lb01 w1"},
		{"the witness does not answer", nil, nil, "w1"},
		{"lb02 is invited", []control.WitnessCluster{agreed(lb01)}, []netip.Addr{netip.MustParseAddr("192.0.2.12")}, "lb01 lb02 w1"},
	} {
		if _, err := a.Invite(netip.AddrPort{}, time.Now(), time.Hour, c.guests...); err != nil {
			t.Fatal(err)
		}
		all, err := Host{Dir: here}.enrolClusters(control.WitnessSnapshot{Clusters: c.served})
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, m := range all[0].Members {
			if m.Doubt == nil {
				names = append(names, m.Name)
			}
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%s: %s may renew, want %s", c.name, got, c.want)
		}
	}
}

// TestBalancersGetOnlyTheCluster: what is the witness's own would keep a balancer from starting.
func TestBalancersGetOnlyTheCluster(t *testing.T) {
	for metrics, sent := range map[string]bool{"metrics 9650": true, "metrics 192.0.2.13:9650": false} {
		block := strings.Replace(mainCluster, "}", "    "+metrics+"\n}", 1)
		here, _ := installWitness(t, map[string]string{"solovip.conf": block + witnessBlock + "api {\n    read_token_file DIR/read.token\n}\n"})
		all, err := Host{Dir: here}.enrolClusters(control.WitnessSnapshot{})
		if err != nil {
			t.Fatal(err)
		}
		if got := string(all[0].Conf); strings.Contains(got, "api {") || !strings.Contains(got, "endpoints") || strings.Contains(got, metrics) != sent {
			t.Errorf("with %s the balancers get\n%s", metrics, got)
		}
	}
}

// TestBalancersGetTheAgreedMembers: a dead balancer was replaced by one at another address, and the witness's file does not say so yet.
func TestBalancersGetTheAgreedMembers(t *testing.T) {
	here, _ := installWitness(t, map[string]string{"solovip.conf": string(config.Keep([]byte(mainCluster + witnessBlock)))})
	agreed := []status.Member{{Name: "lb01", Address: "192.0.2.11"}, {Name: "lb02", Address: "192.0.2.15"}}
	all, err := Host{Dir: here}.enrolClusters(control.WitnessSnapshot{Clusters: []control.WitnessCluster{{Name: "main", Agreed: agreed}}})
	if err != nil {
		t.Fatal(err)
	}
	if got := string(all[0].Conf); !strings.Contains(got, "{\n    node lb01 192.0.2.11\n    node lb02 192.0.2.15\n    witness w1") {
		t.Errorf("the balancers get\n%s", got)
	}
}

func TestFastTimingReachesTheBalancers(t *testing.T) {
	opt := InitOptions{Cluster: "main", Fast: true, Nodes: []config.Member{balancer(t, "a=192.0.2.11"), balancer(t, "b=192.0.2.12")}}
	here, _ := installWitness(t, map[string]string{
		"solovip.conf": strings.ReplaceAll(opt.blocks(balancer(t, "w=192.0.2.13")), "/etc/solovip/mesh.key", "DIR/mesh.key"),
	})
	all, err := Host{Dir: here}.enrolClusters(control.WitnessSnapshot{})
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(all[0].Conf), "timing fast") {
		t.Errorf("a balancer gets:\n%s", all[0].Conf)
	}
}

func TestQuorumIsAdvisedOnAnSDCard(t *testing.T) {
	for device, advised := range map[uint64]bool{unix.Mkdev(179, 2): true, unix.Mkdev(8, 2): false, 0: false} {
		var said strings.Builder
		Host{Out: &said, ErrOut: &said}.adviseQuorum(device)
		if strings.Contains(said.String(), "--quorum") != advised {
			t.Errorf("device %#x: %q", device, said.String())
		}
	}
}
