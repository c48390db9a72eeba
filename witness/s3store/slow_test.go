package s3store_test

import (
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/deadfs"
	"github.com/solovip/solovip/internal/testing/nameserver"
	"github.com/solovip/solovip/lab/tinystore"
	"github.com/solovip/solovip/witness/bucket"
	"github.com/solovip/solovip/witness/s3store"
)

// The store has a name with two addresses, and ends each connection after one request. It is reached while the server at the first
// address is broken, the name server is silent, and the disk with the keys hangs.
func TestRequestsWaitOnlyForTheStore(t *testing.T) {
	t.Parallel()
	store := tinystore.New(t.TempDir(), tinystore.Conduct{}, func(tinystore.Request) {})
	var broken atomic.Bool
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		if at, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr); broken.Load() && strings.HasPrefix(at.String(), "127.0.0.2:") {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		store.ServeHTTP(w, r)
	}))
	_ = server.Listener.Close()
	var err error
	if server.Listener, err = new(net.ListenConfig).Listen(t.Context(), "tcp4", ":0"); err != nil {
		t.Fatal(err)
	}
	server.StartTLS()
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	names := nameserver.Start(t, "127.0.0.2", "127.0.0.3")
	b := config.Bucket{
		CredentialsFile: write(t, "keys", "aws_access_key_id = "+keyID+"\naws_secret_access_key = "+secret+"\n"),
		CAFile:          write(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))),
	}
	named := func(name string) func() error {
		b.URL = "https://" + name + ":" + port + "/votes"
		s, err := s3store.Open(&b, &net.Dialer{Resolver: names.Resolver})
		if err != nil {
			t.Fatal(err)
		}
		return func() error { return s.Do(t.Context(), bucket.Operation{ID: 1}).Err }
	}
	stranger, read := named("other.test"), named("example.com") // the certificate has the latter
	await.That(t, "another name is not trusted", func() bool {
		err := stranger()
		return err != nil && strings.Contains(await.Seen(t, err.Error()), "not trusted")
	})
	answers := func() bool { return read() == nil }
	await.That(t, "an answer", answers)
	broken.Store(true)
	await.That(t, "an answer from the other address", answers)
	names.Silent.Store(true)
	await.That(t, "an answer without a name server", answers)

	dead := deadfs.Mount(t)
	if err := os.Remove(b.CredentialsFile); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(dead+"/keys", b.CredentialsFile); err != nil {
		t.Fatal(err)
	}
	await.That(t, "an answer without a disk", answers)
}
