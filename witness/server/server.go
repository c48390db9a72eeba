package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/solovip/solovip/internal/text/quote"
)

// Config says what to serve, where, and from which directory.
type Config struct {
	// DataDir is created if it is missing. Its path must not be longer than 90 bytes.
	DataDir string
	// ListenClient has the URLs to serve: http or https, an IP address and a port. See Listeners.
	ListenClient []string
	// CertFile and KeyFile have the server's certificate; https needs both. They are read again for each
	// connection, so a renewed certificate needs no restart.
	CertFile, KeyFile string
	// CAFile has the CA that must have signed the clients' certificates; https needs it. Admit says what a
	// certificate gives access to.
	CAFile string
	// QuotaBytes limits the size of the database. The default is 64 MiB, about a thousand times what the
	// records of one cluster need.
	QuotaBytes int64
	Logger     *slog.Logger
}

const (
	// bindRetry is the pause before Run tries again to listen on an address that this host does not have yet.
	bindRetry = time.Second
	// httpSocket is the socket in the data directory where metrics and health are served. With it, etcd serves
	// only gRPC on the client port, where gRPC's keepalive then works.
	httpSocket = "http.sock"
	// maxDataDir leaves room for httpSocket in a socket address (unix(7)).
	maxDataDir = 90

	// readyLimit is how long etcd may take to answer after its start. It usually takes 0.1 s.
	readyLimit = 10 * time.Second

	quotaDefault = 64 << 20
)

// Server is the etcd of one witness. Create it with New and call Run once.
type Server struct {
	cfg   Config
	urls  []url.URL
	log   *slog.Logger
	fatal chan error // the first log.Fatal or log.Panic of etcd

	access  atomic.Pointer[access]
	found   prefixes // set before the first request
	door    *door
	serving atomic.Bool
}

// New checks the configuration and its files. It starts nothing.
func New(cfg Config) (*Server, error) {
	if cfg.DataDir == "" || cfg.Logger == nil {
		return nil, errors.New("internal error: the witness server needs a data directory and a logger")
	}
	dir, err := filepath.Abs(cfg.DataDir)
	if err != nil {
		return nil, fmt.Errorf("cannot resolve the path of witness data directory %s: %w", cfg.DataDir, err)
	}
	if len(dir) > maxDataDir {
		return nil, fmt.Errorf("cannot use witness data directory %s: the path is longer than %d bytes: "+
			"choose a shorter one", dir, maxDataDir)
	}
	cfg.DataDir = dir
	cfg.QuotaBytes = cmp.Or(cfg.QuotaBytes, quotaDefault)
	s := &Server{cfg: cfg, log: cfg.Logger, fatal: make(chan error, 1)}
	if s.urls, err = parseListen(cfg); err != nil {
		return nil, err
	}
	s.Admit(nil)
	s.door = newDoor(s.log, !slices.ContainsFunc(s.urls, func(u url.URL) bool { return u.Scheme == "http" }), func(a netip.Addr) bool { return len(s.access.Load().byAddr[a]) > 0 })
	return s, nil
}

// Admit replaces the list of clusters. From the next request on, each node can read and write the records of
// its own cluster and nothing else. Admit may be called at any time and from any goroutine. Without TLS clients
// cannot be identified, and everybody can access everything.
func (s *Server) Admit(corners []Corner) { s.access.Store(newAccess(corners)) }

// Run serves until ctx ends, then stops in order and returns nil. It calls ready once, when the witness
// answers. It waits for addresses that this host does not have yet or that are still in use. All other errors
// are final: the data directory is damaged, in use or not ours, or the disk cannot be written any more.
func (s *Server) Run(ctx context.Context, ready func()) error {
	dir, err := openDir(s.cfg.DataDir)
	if err != nil {
		return err
	}
	defer dir.close()
	from, err := dir.settle(ctx, s.cfg.DataDir, s.addresses())
	if err != nil {
		return err
	}
	if from != "" {
		s.log.WarnContext(ctx, "the witness starts with empty data, because its data directory was copied from a witness that is "+
			"still running", "at", from, "now_in", filepath.Join(s.cfg.DataDir, asideDir))
	}
	if err := checkDatabase(s.cfg.DataDir); err != nil {
		return err
	}
	for _, u := range s.urls {
		if u.Scheme == "http" {
			s.log.WarnContext(ctx, "the witness is running without TLS: anyone who can reach it can take or block every VIP",
				"listen", u.String())
		}
	}
	f, err := s.listen(ctx)
	if err != nil || f == nil {
		return err
	}
	e, err := s.start()
	if err != nil {
		f.stop()
		return err
	}
	err = s.serve(ctx, e, f, ready)
	s.serving.Store(false)
	f.stop()
	if errors.Is(err, errDamaged) {
		return err // one of etcd's goroutines has ended halfway, and stopping would wait for it for ever
	}
	select {
	case <-e.Server.ReadyNotify():
	default:
		e.Server.Stop() // Close would wait until etcd is ready
	}
	e.Close()
	return err
}

// addresses returns the addresses and ports to listen on, sorted.
func (s *Server) addresses() []string {
	var all []string
	for _, u := range s.urls {
		all = append(all, u.Host)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// serve waits until the witness answers, and then until ctx or etcd ends.
func (s *Server) serve(ctx context.Context, e *embed.Etcd, f *front, ready func()) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go elect(ctx, e)
	select {
	case <-e.Server.ReadyNotify():
	case <-ctx.Done():
		return nil
	case err := <-s.fatal:
		return err
	case err := <-e.Err():
		return fmt.Errorf("the witness server has failed: %w", err)
	case <-time.After(readyLimit):
		return damaged(s.cfg.DataDir, fmt.Sprintf("etcd was still not ready after %v", quote.Duration(readyLimit)))
	}
	e.Server.Backend().ForceCommit() // a new database has its member before anything is confirmed
	s.serving.Store(true)
	if err := s.freeSpace(ctx, e); err != nil && ctx.Err() == nil {
		return err
	}
	var err error
	if s.found, err = readPrefixes(ctx, e); err != nil && ctx.Err() == nil {
		return err
	}
	if err := f.serve(s, e); err != nil {
		return fmt.Errorf("the witness server has failed: %w", err)
	}
	s.log.InfoContext(ctx, "witness serves", "listen", s.cfg.ListenClient, "data_dir", s.cfg.DataDir,
		"etcd_cluster_id", fmt.Sprintf("%x", uint64(e.Server.Cluster().ID())))
	ready()
	compact := time.NewTicker(compactEvery)
	defer compact.Stop()
	for kept := int64(0); ; {
		select {
		case <-compact.C:
			kept = s.compact(ctx, e, kept)
		case <-ctx.Done():
			return nil
		case err := <-s.fatal:
			return err
		case err := <-e.Err():
			return fmt.Errorf("the witness server has failed: %w", err)
		case <-e.Server.StopNotify():
			return errors.New("witness server: etcd stopped by itself: see its log lines above")
		}
	}
}

// start runs StartEtcd in its own goroutine. etcd answers a bad data directory with log.Fatal or a panic; that
// has to become an error which names the directory.
func (s *Server) start() (*embed.Etcd, error) {
	type result struct {
		etcd *embed.Etcd
		err  error
	}
	started := make(chan result, 1)
	go func() {
		defer func() {
			if r := recover(); r != nil {
				s.fail(fmt.Sprint(r))
			}
		}()
		e, err := embed.StartEtcd(s.etcdConfig())
		started <- result{e, err}
	}()
	select {
	case r := <-started:
		if op := (*net.OpError)(nil); errors.As(r.err, &op) {
			return nil, fmt.Errorf("cannot start the witness: %w", r.err)
		}
		if r.err != nil {
			return nil, damaged(s.cfg.DataDir, r.err.Error())
		}
		return r.etcd, nil
	case err := <-s.fatal:
		return nil, err
	}
}

// fail records why etcd has given up.
func (s *Server) fail(why string) { s.end(damaged(s.cfg.DataDir, why)) }

// end makes Run return the error. Only the first one counts.
func (s *Server) end(err error) {
	select {
	case s.fatal <- err:
	default:
	}
}
