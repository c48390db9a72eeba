package netns

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/tinystore"
)

// With the system Bucket the scenario's witness runs an object store, at the port of the etcd.

// storeAway is how long a request to that store and its answer take.
const storeAway = 50 * time.Millisecond

func (s *setup) bucketKeys() string { return filepath.Join(s.dir, "bucket.credentials") }

func (s *setup) writeBucketKeys() error {
	return os.WriteFile(s.bucketKeys(), []byte("aws_access_key_id = lab\naws_secret_access_key = lab\n"), 0o600)
}

// bucketBlock writes the bucket block of a node.
func (s *setup) bucketBlock(b *strings.Builder) {
	for _, w := range s.job.Scenario.Named(scenario.Witness) {
		block(b, "bucket", []string{fmt.Sprintf("url http://%v:%d/lab", w.Addr, witnessPort), "credentials_file " + s.bucketKeys()})
	}
}

// serveStore runs the store with the objects in dir, and logs the writes.
func serveStore(ctx context.Context, dir string, log io.Writer) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	store := tinystore.New(dir, tinystore.Conduct{Away: storeAway}, func(r tinystore.Request) {
		if r.Method != http.MethodGet {
			_, _ = fmt.Fprintln(log, r.At.UTC().Format(time.RFC3339Nano), r.Method, r.Path) // there is nowhere else to report an error
		}
	})
	server := &http.Server{Addr: fmt.Sprintf(":%d", witnessPort), Handler: store, ReadHeaderTimeout: time.Minute}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
