package etcd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/solovip/solovip/internal/async/recent"
	"github.com/solovip/solovip/internal/host/source"
	"github.com/solovip/solovip/witness"
)

// Config says which etcd to use and whose records to keep there.
type Config struct {
	// Endpoints are http:// or https:// URLs with host and port. The first one is preferred. A name stands for all its addresses.
	Endpoints []string
	// CAFile has the CA that signed the witness's certificate; empty: the system's CAs.
	CAFile string
	// CertFile and KeyFile have this node's certificate; set both or neither. They are read again for each
	// connection, so a renewed certificate needs no restart.
	CertFile, KeyFile string
	// Cluster is the name of the cluster block. ClusterID is the ID of its mesh key; empty: it has none. The
	// records are below witness.Prefix.
	Cluster, ClusterID string
	// Node is this node's name. Error messages use it to say which certificate is expected.
	Node string
	// Timeout limits one transaction, including the time to connect. A deadline of the caller's context
	// takes its place: the timing may change while the Client lives.
	Timeout time.Duration
	Logger  *slog.Logger
	// Trusted is the ID by which this node's disk knows the witness; 0: none. If a release of format 1 has stored it, the Client
	// migrates the cluster's records before its first answer.
	Trusted uint64
	// Source chooses the address from which the Client connects; nil: the kernel does.
	Source *source.Chooser

	resolver *net.Resolver // nil: the host's
}

const (
	// backoffMin and backoffMax limit the pause between two attempts to connect. When a witness returns, the
	// client may notice it as late as backoffMax.
	backoffMin = 100 * time.Millisecond
	backoffMax = 500 * time.Millisecond
	// connectMin is how long one attempt to connect may take, unless Timeout is longer. The kernel repeats a
	// lost SYN only after a second; a new attempt is faster.
	connectMin = 500 * time.Millisecond
	// silence is how long sent data may stay unacknowledged (TCP_USER_TIMEOUT) before the connection is given
	// up. Without it, the kernel would go on waiting after an outage for about as long as the outage lasted.
	silence = time.Second
	// pingEvery is the time between pings on an idle connection. gRPC allows no less.
	pingEvery = 10 * time.Second
	// maxAnswer limits the answer to one transaction, in bytes.
	maxAnswer = 64 << 20
	// window is how many bytes the witness may send before they are confirmed: the records of thousands of claims.
	window = 4 << 20
)

// Client talks to one etcd through one of its endpoints, and changes the endpoint only when that does not
// answer. It is safe for concurrent use.
type Client struct {
	prefix    string
	id        uint64 // XORed with the ID of the etcd cluster: see number
	me        self
	timeout   time.Duration
	log       *slog.Logger
	endpoints []endpoint
	migration migration
	values    values

	mu      sync.Mutex      // guards the fields below
	current int             // index of the endpoint in use
	moved   chan struct{}   // closed when current changes
	bad     map[string]bool // keys of records that could not be read last time
	newer   error           // why one of them is refused for its format; nil: none is
	last    reading
}

type endpoint struct {
	url    string
	client *clientv3.Client
	line   *line
}

// line is the present connection to an endpoint. A certificate is shown only when a connection begins. So a
// node that was refused and has a new certificate needs a new connection.
type line struct {
	dialer *recent.Dialer

	mu   sync.Mutex // guards conn
	conn net.Conn
}

func (l *line) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := l.dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conn = conn
	return conn, nil
}

// present returns the connection; nil: there is none.
func (l *line) present() net.Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conn
}

// hangUp closes the connection. The next call makes a new one.
func (l *line) hangUp() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil {
		_ = l.conn.Close() // it may be closed already
		l.conn = nil
	}
}

// New checks the configuration and its files. It does not connect, so it succeeds while the witness is down.
// The caller has to close the Client.
func New(cfg Config) (*Client, error) {
	if cfg.Cluster == "" || cfg.Timeout <= 0 || cfg.Logger == nil {
		return nil, errors.New("internal error: the witness client needs the cluster name, a timeout and a logger")
	}
	if len(cfg.Endpoints) == 0 {
		return nil, errors.New("witness: no endpoints are configured")
	}
	tlsConfig, err := loadTLS(cfg)
	if err != nil {
		return nil, err
	}
	c := &Client{
		prefix:  witness.Prefix(cfg.Cluster, cfg.ClusterID),
		id:      number(witness.Prefix(cfg.Cluster, cfg.ClusterID)),
		me:      self{cfg.Node, cfg.Cluster, cfg.CertFile},
		timeout: cfg.Timeout,
		log:     cfg.Logger,
		moved:   make(chan struct{}),
		values:  values{byKey: map[string]witness.Versioned[[]byte]{}},
		migration: migration{
			etcd: cfg.Trusted, from: witness.Prefix(cfg.Cluster, ""), to: witness.Prefix(cfg.Cluster, cfg.ClusterID),
			node: cfg.Node, log: cfg.Logger, renewed: map[string]renewal{},
		},
	}
	for _, e := range cfg.Endpoints {
		plain := cfg.Source.Dialer()
		plain.Resolver = cfg.resolver
		l := &line{dialer: recent.NewDialer(plain)}
		client, err := dial(e, tlsConfig, cfg.Timeout, l)
		if err != nil {
			c.Close()
			return nil, err
		}
		c.endpoints = append(c.endpoints, endpoint{e, client, l})
	}
	return c, nil
}

// Close closes all connections. Calls in progress return an error.
func (c *Client) Close() {
	for _, e := range c.endpoints {
		_ = e.client.Close() // it always returns that its context was cancelled, which is what Close does
	}
}

// dial prepares the connection to one endpoint. Each endpoint has its own client, so that Do knows where a
// transaction was sent, and whether it was sent at all.
func dial(rawURL string, tlsConfig *tls.Config, timeout time.Duration, l *line) (*clientv3.Client, error) {
	u, err := url.Parse(rawURL)
	if err != nil {
		return nil, fmt.Errorf("cannot use witness endpoint %q: %w", rawURL, err)
	}
	if u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("witness endpoint %q must begin with http:// or https://", rawURL)
	}
	if host, port, err := net.SplitHostPort(u.Host); err != nil || host == "" || port == "" {
		return nil, fmt.Errorf("witness endpoint %q must include a host and a port, as in https://10.0.0.13:2379", rawURL)
	}
	if u.Scheme == "http" {
		tlsConfig = nil
	}
	connect := backoff.Config{BaseDelay: backoffMin, Multiplier: 1.6, Jitter: 0.2, MaxDelay: backoffMax}
	client, err := clientv3.New(clientv3.Config{
		Endpoints:            []string{u.Scheme + "://" + u.Host},
		TLS:                  tlsConfig,
		DialKeepAliveTime:    pingEvery,
		DialKeepAliveTimeout: silence,
		// A transaction must be sent only once. (Zero would mean a hundred times.)
		MaxUnaryRetries: 1,
		// Its log lines only repeat the errors that Do returns.
		Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: connect, MinConnectTimeout: max(connectMin, timeout)}),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswer)),
			// Otherwise gRPC follows each answer with a ping, to find out how much it may have on its way.
			grpc.WithStaticStreamWindowSize(window), grpc.WithStaticConnWindowSize(window),
			// Ignore a web proxy from the environment: the witness is never behind one.
			grpc.WithNoProxy(),
			grpc.WithContextDialer(l.dial),
		},
	})
	if err != nil {
		return nil, fmt.Errorf("cannot use witness endpoint %q: %w", rawURL, err)
	}
	return client, nil
}

// loadTLS reads the files once, so that mistakes in them are found at the start.
func loadTLS(cfg Config) (*tls.Config, error) {
	t := &tls.Config{MinVersion: tls.VersionTLS12}
	if cfg.CAFile != "" {
		pem, err := os.ReadFile(cfg.CAFile)
		if err != nil {
			return nil, fmt.Errorf("cannot read ca_file: %w", err)
		}
		t.RootCAs = x509.NewCertPool()
		if !t.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("ca_file %s contains no certificate in PEM format", cfg.CAFile)
		}
	}
	if cfg.CertFile == "" && cfg.KeyFile == "" {
		return t, nil
	}
	if cfg.CertFile == "" || cfg.KeyFile == "" {
		return nil, errors.New("witness: set both cert_file and cert_key_file, or neither")
	}
	own := recent.New(func() (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(cfg.CertFile, cfg.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("cannot read cert_file %s with cert_key_file %s: %w", cfg.CertFile, cfg.KeyFile, err)
		}
		return &pair, nil
	})
	if _, err := own.Get(context.Background()); err != nil {
		return nil, err
	}
	t.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) { return own.Get(r.Context()) }
	return t, nil
}

// endpoint returns the present endpoint, its index, and a channel that is closed when the client changes to
// another one.
func (c *Client) endpoint() (endpoint, int, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endpoints[c.current], c.current, c.moved
}

// leave changes to the next endpoint, unless another caller has already done that.
func (c *Client) leave(index int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if index != c.current || len(c.endpoints) == 1 {
		return
	}
	c.current = (c.current + 1) % len(c.endpoints)
	close(c.moved)
	c.moved = make(chan struct{})
}
