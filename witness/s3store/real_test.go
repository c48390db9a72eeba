package s3store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/witness/bucket"
	"github.com/solovip/solovip/witness/s3store"
)

// program returns the command for one of the stores that lab/outside.sh installs.
func program(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	cache, _ := os.UserCacheDir()
	path, err := exec.LookPath(filepath.Join(cache, "solovip", "stores", "bin", name))
	if err != nil {
		t.Skipf("%v: `make test-all` installs it", err)
	}
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Dir, cmd.SysProcAttr = t.TempDir(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Env = []string{
		"HOME=" + cmd.Dir, "AWS_ACCESS_KEY_ID=" + keyID, "AWS_SECRET_ACCESS_KEY=" + secret,
		"MINIO_ROOT_USER=" + keyID, "MINIO_ROOT_PASSWORD=" + secret, "MINIO_UPDATE=off", "MINIO_BROWSER=off",
	}
	return cmd
}

// serve runs a store until the test ends.
func serve(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _ = cmd.Wait(); t.Failed() { // the test's context has ended it
			t.Logf("%s", out.Bytes()[max(0, out.Len()-3000):])
		}
	})
}

// created makes the bucket as soon as the store takes objects, and returns the store of a pair in it.
func created(t *testing.T, at string) *s3store.Store {
	t.Helper()
	client, err := minio.New(at, &minio.Options{Creds: credentials.NewStaticV4(keyID, secret, ""), Region: "us-east-1", MaxRetries: 1})
	if err != nil {
		t.Fatal(err)
	}
	s := open(t, config.Bucket{URL: "http://" + at + "/votes/pair"})
	await.That(t, "the store takes an object", func() bool {
		_ = client.MakeBucket(t.Context(), "votes", minio.MakeBucketOptions{}) // an earlier try may have made it
		_, err := s.Share(t.Context(), "first", []byte("x"), time.Minute)
		return await.Seen(t, err) == nil
	})
	return s
}

func local(t *testing.T) string {
	t.Helper()
	return port.Hold(t, "127.0.0.1").String()
}

func TestRealSeaweedFSIsHonest(t *testing.T) {
	t.Parallel()
	load.Take(t, load.BootedHosts)
	at := port.Hold(t, "127.0.0.1")
	args := []string{
		"server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-dir=.", "-master.telemetry=false", "-master.volumeSizeLimitMB=16", "-master.raftHashicorp",
		"-s3", "-s3.port=" + strconv.Itoa(int(at.Port())), "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
	}
	for flag := range strings.FieldsSeq("master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc s3.port.grpc") {
		args = append(args, fmt.Sprintf("-%s=%d", flag, port.Hold(t, "127.0.0.1").Port()))
	}
	serve(t, program(t, "weed", args...))
	s := created(t, at.String())
	// For about 20 s after its start it takes plain writes, but holds conditional ones up.
	other := open(t, config.Bucket{URL: "http://" + at.String() + "/votes/other"})
	starting, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for other.Do(starting, bucket.Operation{ID: 1, Write: &bucket.Record{Node: "n1"}}).Err != nil {
		if !wait.Pause(starting, bucket.WriteEvery) {
			t.Fatal("the store takes no conditional write")
		}
	}
	if err := s.Race(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}
	swaps(t, s)
	wrong := open(t, config.Bucket{URL: "http://" + at.String() + "/votes/pair", CredentialsFile: write(t, "keys", "aws_access_key_id="+keyID+"\naws_secret_access_key=other")})
	if r := wrong.Do(t.Context(), bucket.Operation{ID: 1}); r.Err == nil || !strings.Contains(r.Err.Error(), "does not accept the keys") {
		t.Errorf("with another key: %+v", r)
	}
}

func lies(t *testing.T, s *s3store.Store, want string) {
	t.Helper()
	err := s.Race(t.Context(), "n1")
	if _, is := errors.AsType[s3store.Lie](err); !is || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a lie with %q", err, want)
	}
}

func TestRealMinIOSwapsADeletedObject(t *testing.T) {
	t.Parallel()
	load.Take(t, load.BootedHosts)
	at := local(t)
	serve(t, program(t, "minio", "server", "--address", at, "data"))
	lies(t, created(t, at), "a deleted object")
}

func TestRealGarageIgnoresConditions(t *testing.T) {
	t.Parallel()
	load.Take(t, load.BootedHosts)
	at, rpc, dir := local(t), local(t), t.TempDir()
	conf := write(t, "garage.toml", fmt.Sprintf("metadata_dir = %q\ndata_dir = %q\nreplication_factor = 1\nrpc_bind_addr = %[3]q\nrpc_public_addr = %[3]q\nrpc_secret = %q\n"+
		"[s3_api]\ns3_region = \"us-east-1\"\napi_bind_addr = %q\n", dir+"/meta", dir+"/data", rpc, secret, at))
	garage := func(args ...string) *exec.Cmd { return program(t, "garage", append([]string{"-c", conf}, args...)...) }
	serve(t, garage("server"))
	await.That(t, "garage answers", func() bool { return await.Seen(t, garage("status").Run()) == nil })
	node, err := garage("node", "id", "-q").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"layout assign -z here -c 1G " + string(node[:16]), "layout apply --version 1", "key import --yes " + keyID + " " + secret, "key allow --create-bucket " + keyID,
	} {
		if out, err := garage(strings.Fields(line)...).CombinedOutput(); err != nil {
			t.Fatalf("garage %s: %v: %s", line, err, out)
		}
	}
	lies(t, created(t, at), "4 of 4 simultaneous conditional writes succeeded")
}
