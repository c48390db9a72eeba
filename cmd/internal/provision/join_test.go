package provision

import (
	"bytes"
	"crypto/rand"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/preflight"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/status"
)

const oldConf = `vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {
        192.0.2.100/24
    }
}
`

// joining returns lb01 with the configuration directory here, after it has fetched the cluster.conf sent.
func joining(here Dir, sent []byte) joiner {
	check := func(site *config.Site, report *config.Report, node string) {
		for _, f := range preflight.Check(site, node) {
			report.Add(f)
		}
	}
	return joiner{
		Host: Host{Dir: here}, got: enrol.Host{Name: "lb01", Conf: sent},
		opt: JoinOptions{KeepalivedConf: filepath.Join(string(here), "keepalived.conf"), Check: check},
	}
}

// TestConfigure: whatever a host has when it joins, its configuration has the virtual address and the cluster afterwards, and
// what an operator has written stays.
func TestConfigure(t *testing.T) {
	for _, c := range []struct{ name, present, keeps string }{
		{"nothing", "", ""},
		{"the package's file", "# Nothing is configured yet.\n", ""},
		{"solovip in mode vrrp", "include DIR/keepalived.conf\n", ""},
		{"joined before there was an address", noAddress, ""},
		{"the same with an earlier release", strings.Replace(noAddress, "each node", "each balancer", 1), ""},
		{"a file of the operator's", "global_defs {\n    router_id mine\n}\ninclude DIR/keepalived.conf\n", "router_id mine"},
		{"joined before", "# mine\ninclude DIR/keepalived.conf\ninclude cluster.conf\n", "# mine"},
	} {
		t.Run(c.name, func(t *testing.T) {
			here := install(t, map[string]string{"solovip.conf": c.present, "keepalived.conf": oldConf})
			sent := []byte(strings.ReplaceAll(mainCluster+witnessBlock, "DIR", string(here)))
			j := joining(here, sent)
			files, _, err := j.draftConfig()
			if err != nil {
				t.Fatal(err)
			}
			cfg, err := j.validate(files)
			if err != nil {
				t.Fatal(err)
			}
			if cfg.Cluster == nil || len(cfg.Instances) != 1 {
				t.Errorf("the cluster %v, %d instances", cfg.Cluster, len(cfg.Instances))
			}
			if _, err := os.Stat(here.cluster()); err == nil {
				t.Error("a file was written before the check")
			}
			if err := files.write(here.cluster(), here.conf()); err != nil {
				t.Fatal(err)
			}
			text, err := os.ReadFile(here.conf())
			if err != nil || !strings.Contains(string(text), c.keeps) || strings.Count(string(text), "\ninclude cluster.conf\n") != 1 {
				t.Errorf("%v: the file is now\n%s", err, text)
			}
		})
	}
}

// TestJoinChecksWhatItGets: a balancer does not replace its files by such with which it could not start.
func TestJoinChecksWhatItGets(t *testing.T) {
	for _, c := range []struct{ name, present, sent, want string }{
		{"the file of a witness of several clusters", "", "include /etc/solovip/clusters/*.conf\n" + witnessBlock, "sent no cluster block"},
		{"a cluster without this host", "", strings.Replace(mainCluster, "lb01", "lb09", 1), `no node "lb01"`},
		{"a mistake", "", strings.Replace(mainCluster, "192.0.2.12", "192.0.2", 1), "is not the address of a host"},
		{
			"a cluster block of the host's own", strings.Replace(mainCluster, "main", "other", 1), mainCluster,
			"has a block for the cluster other",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			here := install(t, map[string]string{"solovip.conf": c.present})
			j := joining(here, []byte(strings.ReplaceAll(c.sent, "DIR", string(here))))
			files, _, err := j.draftConfig()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := j.validate(files); err == nil || !strings.Contains(err.Error(), "nothing was changed") || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// TestInOtherCluster: a balancer that runs solovip, but is not heard by this witness, belongs to another cluster.
func TestInOtherCluster(t *testing.T) {
	t.Parallel()
	at := port.Hold(t, "127.0.0.2")
	l, err := net.Listen("tcp", at.String())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	self := config.Member{Name: "lb01", Addr: netip.MustParseAddr("127.0.0.1")}
	cfg := &config.Config{Cluster: &config.Cluster{MeshPort: at.Port(), Nodes: []config.Member{
		self, {Name: "lb02", Addr: at.Addr()}, {Name: "lb03", Addr: netip.MustParseAddr("127.0.0.3")}, // nothing runs on lb03
	}}}
	for _, c := range []struct{ present, want []string }{{nil, nil}, {[]string{}, []string{"lb02"}}, {[]string{"lb02"}, nil}} {
		if got := (joiner{cfg: cfg, self: self, got: enrol.Host{Present: c.present}}).inOtherCluster(t.Context()); !slices.Equal(got, c.want) {
			t.Errorf("%q are present: got %q, want %q", c.present, got, c.want)
		}
	}
}

// TestLeftBehind: a balancer that moves to a cluster without its peer would make two holders of the same addresses.
func TestLeftBehind(t *testing.T) {
	here, peer := status.Member{Name: "lb01", Address: "10.0.0.11"}, status.Member{Name: "lb02", Address: "10.0.0.12"}
	now := status.Snapshot{
		Node: "lb01", Members: &status.Members{List: []status.Member{here, peer, {Name: "w1", Address: "10.0.0.13", Witness: true}}},
		Claims: []status.Claim{{Name: "web", Instances: []status.Instance{{Name: "VI_1"}}}},
		Peers:  []status.Peer{{Name: "lb02", Heard: true}, {Name: "w1", Witness: true, Heard: true}},
	}
	next := func(instance string, nodes ...string) *config.Config {
		cfg := &config.Config{Instances: []config.Instance{{Name: instance}}, Cluster: &config.Cluster{}}
		for _, addr := range nodes {
			cfg.Cluster.Nodes = append(cfg.Cluster.Nodes, config.Member{Name: "any", Addr: netip.MustParseAddr(addr)})
		}
		return cfg
	}
	off := now
	off.Peers = nil
	for _, c := range []struct {
		what string
		now  status.Snapshot
		next *config.Config
		want []string
	}{
		{"the peer stays", now, next("VI_1", "10.0.0.11", "10.0.0.19"), []string{"lb02"}},
		{"the peer is in the next cluster, too", now, next("VI_1", "10.0.0.11", "10.0.0.12"), nil},
		{"other addresses", now, next("VI_9", "10.0.0.11"), nil},
		{"the peer is off", off, next("VI_1", "10.0.0.11"), nil},
	} {
		if got := leftBehind(c.now, c.next); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.what, got, c.want)
		}
	}
}

// TestBarredFrom: "it could" after a join makes people convert the other balancer, which then has no spare.
func TestBarredFrom(t *testing.T) {
	next := func(name, why string) status.Claim {
		return status.Claim{Name: "VI_1", Next: []status.Candidate{{Name: name, Barred: why}}}
	}
	for _, c := range []struct {
		claim status.Claim
		want  string
	}{
		{next("lb01", ""), ""},
		{next("lb02", "eth0 is down"), ""},
		{next("lb01", "eth0 is down"), "VI_1 over: eth0 is down"},
	} {
		if got := barredFrom(status.Snapshot{Node: "lb01", Claims: []status.Claim{c.claim}}); got != c.want {
			t.Errorf("%+v: %q, want %q", c.claim.Next, got, c.want)
		}
	}
}

// TestSameCluster: a step of a change of the mesh key makes no other cluster, and joining again does not take back a newer step.
func TestSameCluster(t *testing.T) {
	here := install(t, nil)
	first, err := mesh.NewKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	keys := mesh.OneKey(first)
	next, err := keys.Turn(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if err := writeSecrets(map[string][]byte{here.meshKey(): next.Text()}); err != nil {
		t.Fatal(err)
	}
	if text, same := here.chooseMeshKey(keys.Text()); !same || !bytes.Equal(text, next.Text()) {
		t.Error("an older step of the key replaces a newer one, or seems to be another cluster")
	}
	if _, same := here.chooseMeshKey(mesh.OneKey(make([]byte, len(first))).Text()); same {
		t.Error("another key seems to be of the same cluster")
	}
}

// TestCopyAdvice: the configuration comes from a balancer that takes part, to this host.
func TestCopyAdvice(t *testing.T) {
	t.Parallel()
	lb01, lb02, lb03 := balancer(t, "lb01=192.0.2.11"), balancer(t, "lb02=192.0.2.12"), balancer(t, "lb03=192.0.2.14")
	j := joiner{cfg: &config.Config{Cluster: &config.Cluster{Nodes: []config.Member{lb01, lb02, lb03}}}, self: lb03}
	for _, c := range []struct {
		present []string
		from    string
	}{{nil, "lb01"}, {[]string{"lb02", "w1"}, "lb02"}, {[]string{"lb01", "lb02"}, "lb01"}} {
		j.got.Present, j.opt.KeepalivedConf = c.present, "/etc/keepalived/keepalived.conf"
		got := j.copyAdvice()
		if !strings.Contains(got, "On "+c.from+" run\n\n  scp -p /etc/keepalived/keepalived.conf root@192.0.2.14:/etc/keepalived/keepalived.conf\n") ||
			!strings.Contains(got, "solovip.conf too, if it has guards") {
			t.Errorf("%q take part: %s", c.present, got)
		}
	}
}

// TestJoinAgainKeepsWhatIsOwn: a balancer that joins a rebuilt witness keeps its settings, and a copy of its file.
func TestJoinAgainKeepsWhatIsOwn(t *testing.T) {
	const api = "# for the dashboard\napi {\n    ca_file /etc/solovip/tls/ca.pem\n}\n"
	edited := strings.Replace(mainCluster, "}", "    metrics 9651\n    alert \"/bin/echo a b\"\n}", 1) + witnessBlock + api
	here := install(t, map[string]string{"solovip.conf": "include cluster.conf\n", "cluster.conf": string(config.Keep([]byte(edited)))})
	before, _ := os.ReadFile(here.cluster())
	sent := strings.NewReplacer("DIR", string(here), "192.0.2.13", "192.0.2.23", "    key_file", "    metrics 9650\n    key_file").Replace(mainCluster + witnessBlock)
	j := joining(here, config.Keep([]byte(sent)))
	for round := range 2 { // the second time nothing changes
		files, change, err := j.draftConfig()
		if err != nil {
			t.Fatal(err)
		}
		var said strings.Builder
		j.Out = &said
		if err := j.install(nil, files, change); err != nil {
			t.Fatal(err)
		}
		got, _ := os.ReadFile(here.cluster())
		for part, want := range map[string]int{"metrics 9651": 1, "metrics 9650": 0, `alert "/bin/echo a b"`: 1, api: 1, "192.0.2.13": 0, "192.0.2.23": 2, "# solovip keeps": 1} {
			if strings.Count(string(got), part) != want {
				t.Errorf("want %q %d times in\n%s", part, want, got)
			}
		}
		if cfg, _ := config.Load(here.conf(), config.Options{}); cfg.Cluster == nil || !cfg.Cluster.Kept {
			t.Errorf("the file does not follow the members:\n%s", got)
		}
		backups, _ := filepath.Glob(here.cluster() + ".*.bak")
		if len(backups) != 1 || differs(backups[0], before) || strings.Contains(said.String(), backups[0]) != (round == 0) {
			t.Errorf("the backups are %q, and it says: %s", backups, &said)
		}
	}
}

// TestNextSteps: nobody is told to join a balancer that was replaced, or is about to be.
func TestNextSteps(t *testing.T) {
	t.Parallel()
	lb01, lb02, lb03 := status.Member{Name: "lb01", Address: "192.0.2.11"}, status.Member{Name: "lb02", Address: "192.0.2.12"}, status.Member{Name: "lb03", Address: "192.0.2.14"}
	for _, c := range []struct {
		list      []status.Member
		want, not string
	}{
		{[]status.Member{lb01, lb02, lb03}, "Join lb02 now, too", "replace"},
		{[]status.Member{lb01, lb03}, "lb03 is ready to take over.", "lb02"},
		{[]status.Member{lb01, lb02}, "solovip member replace lb02 lb03 192.0.2.14", "now, too"},
	} {
		j := joiner{cfg: &config.Config{Cluster: &config.Cluster{}}, self: balancer(t, "lb03=192.0.2.14")}
		now := status.Snapshot{Node: "lb03", Members: &status.Members{Epoch: 3, List: c.list}, Peers: []status.Peer{{Name: "lb01", Heard: true}}}
		if got := j.nextSteps(now, []string{"lb02"}); !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
			t.Errorf("the members are %v: %s", c.list, got)
		}
	}
}

func TestJoinSaysThatFilesDiffer(t *testing.T) {
	j := joiner{cfg: &config.Config{Cluster: &config.Cluster{}}, self: balancer(t, "lb03=192.0.2.14")}
	now := status.Snapshot{Node: "lb03", Peers: []status.Peer{{Name: "lb01", Heard: true}}}
	now.Problems = []health.Problem{{Kind: health.FilesDiffer, Member: "lb03", Text: "its configuration lacks nginx.service"}}
	if got := j.nextSteps(now, nil); !strings.Contains(got, "lb03: its configuration lacks nginx.service") {
		t.Error(got)
	}
}

// TestJoinSeesTheOptionsOfKeepalived: with them keepalived may hold addresses of which solovip would know nothing.
func TestJoinSeesTheOptionsOfKeepalived(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keepalived.conf")
	if err := os.WriteFile(file, []byte("static_ipaddress {\n@second 192.0.2.102/24 dev eth0\n}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"":                              "",
		"--dont-fork -i first":          "",
		"-n -i second":                  "replace @second with",
		"--config-id=second":            "replace @second with",
		"-f " + file:                    "",
		"--use-file /etc/other.conf -D": "--config /etc/other.conf",
	} {
		err := checkKeepalivedArgs(strings.Fields(args), file, false)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("keepalived %s: %v, want %q", args, err, want)
		}
	}
	if err := checkKeepalivedArgs([]string{"-i", "second"}, file+".gone", false); err != nil {
		t.Errorf("without a file: %v", err)
	}
}

// TestCopiedCommandsAreNotForEverybody: a notify script that only root may read has a password among the arguments of a command.
func TestCopiedCommandsAreNotForEverybody(t *testing.T) {
	dir := t.TempDir()
	old, script, conf := filepath.Join(dir, "keepalived.conf"), filepath.Join(dir, "notify.sh"), filepath.Join(dir, "solovip.conf")
	for path, text := range map[string]string{
		script: "#!/bin/sh\ncase $3 in\nMASTER) supervisorctl -u admin -p s3cret start app ;;\n*) supervisorctl -u admin -p s3cret stop app ;;\nesac\n",
		old:    "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n192.0.2.100\n}\nnotify " + script + "\n}\n",
	} {
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	text, err := ProposeConfig(old)
	if err == nil {
		err = drafts{conf: []byte(text)}.write(conf)
	}
	if err != nil || !strings.Contains(text, "s3cret") {
		t.Fatalf("%v\n%s", err, text)
	}
	if info, err := os.Stat(conf); err != nil || info.Mode().Perm()&0o007 != 0 {
		t.Errorf("%v, %v:\n%s", info.Mode(), err, text)
	}
}
