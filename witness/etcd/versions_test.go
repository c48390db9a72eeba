package etcd_test

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/witness/etcd"
)

// TestEtcd35 repeats the tests that run the distribution's etcd with the one that lab/outside.sh builds.
func TestEtcd35(t *testing.T) {
	load.Take(t, load.BootedHosts)
	cache, _ := os.UserCacheDir()
	dir := filepath.Join(cache, "solovip", "etcd-3.5")
	version, err := exec.CommandContext(t.Context(), filepath.Join(dir, "etcd"), "--version").Output()
	if err != nil {
		t.Skipf("%v: `make test-all` builds it", err)
	}
	if !strings.Contains(string(version), "Version: 3.5.") {
		t.Fatalf("it is %s", version)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Run("swaps and watches", TestOldEtcd)
	t.Run("members lost", TestMembersLost)
	t.Run("learner", TestLearnerIsPassedBy)
	t.Run("history", TestHistoryOfAnotherEtcd)
}

// A member that lags behind with its log refuses new requests. The same call goes on to another member.
func TestOverloadedMemberIsPassedBy(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	asked := make(chan struct{}, 100)
	overloaded := grpc.NewServer(grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
		asked <- struct{}{}
		return rpctypes.ErrGRPCRequestTooManyRequests
	}))
	go func() { _ = overloaded.Serve(listener) }() // until Stop
	defer overloaded.Stop()
	well := distribution(t, 1)[0].url
	recovered(t, client(t, etcd.Config{Endpoints: []string{well}}))
	c := client(t, etcd.Config{Endpoints: []string{"http://" + listener.Addr().String(), well}})
	if out := do(t, c, renew("lb01", 0, 1)); !out.Done || len(asked) == 0 {
		t.Errorf("done: %t, after %d requests to the overloaded member", out.Done, len(asked))
	}
}
