package etcd_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/etcd"
)

// An operator's own etcd, which others use, too, is set up for two clusters that were copied from each other.
// Each node gets access to its own cluster's records, and to nothing else.
func TestSetup(t *testing.T) {
	ca := newAuthority(t)
	server, key := issue(t, ca, "etcd", "127.0.0.1", time.Hour)
	u := distribution(t, 1, "--client-cert-auth", "--trusted-ca-file", ca.File, "--cert-file", server, "--key-file", key)[0].url
	config := func(name string) etcd.Config {
		cfg := etcd.Config{Endpoints: []string{u}, CAFile: ca.File, Timeout: patience}
		cfg.CertFile, cfg.KeyFile = issue(t, ca, name, "127.0.0.1", time.Hour)
		return cfg
	}
	rootConfig := config("root")
	tlsConfig, err := transport.TLSInfo{CertFile: rootConfig.CertFile, KeyFile: rootConfig.KeyFile, TrustedCAFile: ca.File}.ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	root := raw(t, clientv3.Config{Endpoints: []string{u}, TLS: tlsConfig})
	if _, err := root.Put(within(t), "/theirs", "1"); err != nil {
		t.Fatal(err)
	}
	one := etcd.Members{Cluster: "edge", ClusterID: "1", Nodes: []string{"lb01", "lb02"}}
	other := etcd.Members{Cluster: "core", ClusterID: "2", Nodes: []string{"lb01", "db1"}}
	setup := func(m etcd.Members, enable, dryRun bool) (string, error) {
		var said []string
		err := etcd.Setup{Config: rootConfig, Members: m, Enable: enable, DryRun: dryRun, Say: func(l string) { said = append(said, l) }}.Run(within(t))
		t.Logf("%s\n%v", strings.Join(said, "\n"), err)
		return strings.Join(said, "\n"), err
	}
	says := func(m etcd.Members, enable, dryRun bool, want string) {
		t.Helper()
		if got, err := setup(m, enable, dryRun); err != nil || !strings.Contains(got, want) {
			t.Errorf("setup = %q, %v; want %q", got, err, want)
		}
	}

	says(one, false, true, "would create the role solovip/edge:1")
	says(one, false, false, "authentication is off")
	if _, err := setup(one, true, false); err == nil || !strings.Contains(err.Error(), "etcdctl user add root") {
		t.Errorf("without root authentication must stay off, and it must be said why: %v", err)
	}
	_, err1 := root.UserAddWithOptions(within(t), "root", "", &clientv3.UserAddOptions{NoPassword: true})
	_, err2 := root.RoleAdd(within(t), "root")
	_, err3 := root.UserGrantRole(within(t), "root", "root")
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	says(one, true, false, "done: turn authentication on")
	says(one, true, false, "nothing to do")
	says(other, false, false, "NOTE: the etcd user lb01 already belongs to a different cluster (role solovip/edge:1)")

	as := func(name string, m etcd.Members) error {
		cfg := config(name)
		cfg.Cluster, cfg.ClusterID = m.Cluster, m.ClusterID
		_, err := client(t, cfg).Do(t.Context(), witness.Swap{Nodes: []witness.NodeRecord{node("lb01", 1)}})
		return err
	}
	for name, in := range map[string][2]bool{
		"lb01": {true, false}, "lb02.edge": {true, false}, "lb01.core": {false, true}, "db1": {false, true}, "laptop": {false, false},
	} {
		for i, m := range []etcd.Members{one, other} {
			err := as(name, m)
			if in[i] != (err == nil) || err != nil && !strings.Contains(err.Error(), "permission denied") {
				t.Errorf("CN=%s at the records of %s: %v", name, m.Cluster, err)
			}
		}
	}

	one.Nodes = []string{"lb01"}
	says(one, false, false, "done: revoke the role solovip/edge:1 from the user lb02")
	if as("lb02", one) == nil {
		t.Error("a node that was taken out still gets in")
	}
	rootConfig = config("lb01")
	if _, err := setup(one, false, false); err == nil || !strings.Contains(err.Error(), "only etcd's root user may manage users") {
		t.Errorf("setup by a node = %v, want that root has to", err)
	}
}
