package s3store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/async/recent"
	"github.com/solovip/solovip/witness/bucket"
)

// voteName is the name of the object that votes, in the pair's directory.
const voteName = "vote"

// connectWithin limits a connection and its handshake. They go on when the request has timed out, so that the next one can use them.
const connectWithin = 5 * time.Second

// Store is the directory of one pair in a bucket. It is safe for concurrent use.
type Store struct {
	core        *minio.Core
	transport   *http.Transport
	bucket, dir string
	keys        recentKeys
	dialer      *recent.Dialer
	bare        atomic.Bool // If-Match has to be sent without quotes: see Race
}

// Open returns the store of a bucket block. It reads the block's files, and sends nothing.
func Open(b *config.Bucket, dialer *net.Dialer) (*Store, error) {
	u, err := url.Parse(b.URL)
	if err != nil {
		return nil, fmt.Errorf("the url in the bucket block is invalid: %w", err)
	}
	trust := &tls.Config{MinVersion: tls.VersionTLS12}
	if b.CAFile != "" {
		text, err := os.ReadFile(b.CAFile)
		if err != nil {
			return nil, fmt.Errorf("cannot read the ca_file of the bucket block: %w", err)
		}
		if trust.RootCAs = x509.NewCertPool(); !trust.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("ca_file %s has no certificate in PEM format", b.CAFile)
		}
	}
	s := &Store{keys: recentKeys{recent.New(keyFile(b.CredentialsFile).load)}, dialer: recent.NewDialer(dialer)}
	s.transport = &http.Transport{
		// HTTP/1.1: a request that times out closes its connection, so the next one does not wait on a dead one.
		Proxy: http.ProxyFromEnvironment, DialContext: s.dial, TLSClientConfig: trust, TLSHandshakeTimeout: connectWithin,
		DisableCompression: true, IdleConnTimeout: 3 * bucket.ReadEvery,
	}
	s.bucket, s.dir, _ = strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
	s.core, err = minio.NewCore(u.Host, &minio.Options{
		Creds: credentials.New(s.keys), Secure: u.Scheme == "https", Transport: s.transport, MaxRetries: 1,
		Region: cmp.Or(b.Region, s3utils.GetRegionFromURL(*u), "us-east-1"), // without one the client would ask for it
	})
	if err != nil {
		return nil, fmt.Errorf("the url in the bucket block is invalid: %w", err)
	}
	// Otherwise the client goes to another host of Amazon's than the URL has, which private endpoints and firewalls do not know.
	s.core.SetS3EnableDualstack(strings.Contains(u.Host, ".dualstack."))
	return s, nil
}

func (s *Store) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectWithin)
	defer cancel()
	return s.dialer.DialContext(ctx, network, address)
}

// CheckKeys returns an error unless the credentials file has keys. Each request reads it anew, so they can be replaced at any time.
func (s *Store) CheckKeys() error {
	_, err := s.keys.Retrieve()
	return err
}

// Close closes the connections.
func (s *Store) Close() { s.transport.CloseIdleConnections() }

// Do carries out an operation, within bucket.Timeout.
func (s *Store) Do(ctx context.Context, op bucket.Operation) bucket.Result {
	ctx, cancel := context.WithTimeout(ctx, bucket.Timeout)
	defer cancel()
	r := s.do(ctx, op)
	if r.Err != nil && s.dialer.Doubt() {
		s.transport.CloseIdleConnections() // the next request uses another address of the name
	}
	return r
}

func (s *Store) do(ctx context.Context, op bucket.Operation) bucket.Result {
	r := bucket.Result{ID: op.ID}
	if op.Write == nil {
		var text []byte
		if text, r.Object.Version, r.Err = s.read(ctx, voteName); r.Err == nil && r.Object.Version != "" {
			r.Object.Record, r.Err = bucket.Decode(text)
		}
		return r
	}
	text, err := op.Write.Encode()
	if err == nil {
		r.Object.Version, err = s.swap(ctx, voteName, condition{op.If, s.bare.Load()}, text)
	}
	if r.Conflict = errors.Is(err, errConflict); !r.Conflict {
		r.Object.Record, r.Err = *op.Write, err
	}
	return r
}

// read returns an object and its version; an empty one: there is no such object.
func (s *Store) read(ctx context.Context, name string) (text []byte, version string, err error) {
	body, info, _, err := s.core.GetObject(ctx, s.bucket, path.Join(s.dir, name), minio.GetObjectOptions{})
	if err != nil {
		if answer := minio.ToErrorResponse(err); answer.Code == minio.NoSuchKey && fromStore(answer) {
			return nil, "", nil
		}
		return nil, "", explain(err)
	}
	defer func() { _ = body.Close() }() // only read
	if text, err = io.ReadAll(io.LimitReader(body, bucket.MaxSize)); err != nil {
		return nil, "", explain(err)
	}
	if info.ETag == "" {
		return nil, "", errNoVersion
	}
	return text, info.ETag, nil
}

// errConflict says that the condition of a swap did not hold.
var errConflict = errors.New("the conditional write failed, because the object in the bucket has changed")

// condition is the version that a write replaces; empty: it creates the object.
type condition struct {
	version string
	bare    bool // it is sent without quotes
}

func (c condition) options() (only minio.PutObjectOptions) {
	if c.version == "" {
		only.SetMatchETagExcept("*")
		return only
	}
	if only.SetMatchETag(c.version); c.bare {
		only.Header()["If-Match"][0] = c.version // the client has no setting for that, but shares the values of its headers
	}
	return only
}

// swap writes an object if the condition holds, and returns its new version.
func (s *Store) swap(ctx context.Context, name string, only condition, text []byte) (string, error) {
	next, err := s.put(ctx, name, text, only.options())
	switch answer := minio.ToErrorResponse(err); {
	case answer.StatusCode == http.StatusPreconditionFailed, answer.StatusCode == http.StatusConflict, answer.Code == minio.NoSuchKey && only.version != "":
		s.transport.CloseIdleConnections() // MinIO refuses before it has read the request, and then resets the connection
		return "", errConflict
	case err != nil:
		return "", explain(err)
	case next.ETag == "":
		return "", errNoVersion
	}
	return next.ETag, nil
}

func (s *Store) put(ctx context.Context, name string, text []byte, opt minio.PutObjectOptions) (minio.UploadInfo, error) {
	sum := sha256.Sum256(text)
	opt.DisableContentSha256 = true // one signature for all, which every store understands, instead of one for each chunk
	return s.core.PutObject(ctx, s.bucket, path.Join(s.dir, name), bytes.NewReader(text), int64(len(text)), "", hex.EncodeToString(sum[:]), opt)
}

func (s *Store) remove(ctx context.Context, name string) error {
	err := s.core.RemoveObject(ctx, s.bucket, path.Join(s.dir, name), minio.RemoveObjectOptions{})
	if err == nil || minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return explain(err)
}

// Share stores an object, and returns a URL by which anybody can read it for the given time.
func (s *Store) Share(ctx context.Context, name string, text []byte, lasts time.Duration) (*url.URL, error) {
	if _, err := s.put(ctx, name, text, minio.PutObjectOptions{}); err != nil {
		return nil, explain(err)
	}
	u, err := s.core.PresignedGetObject(ctx, s.bucket, path.Join(s.dir, name), lasts, nil)
	if err != nil {
		return nil, explain(err)
	}
	return u, nil
}
