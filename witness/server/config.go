package server

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
)

// Listeners returns the endpoints whose addresses belong to this host: a witness on this host has to listen
// there. It returns an error if there is none.
func Listeners(endpoints []string, host []netip.Addr) ([]string, error) {
	var own []string
	for _, e := range endpoints {
		u, err := url.Parse(e)
		if err != nil {
			return nil, fmt.Errorf("cannot parse endpoint %q: %w", e, err)
		}
		a, err := netip.ParseAddr(u.Hostname())
		if err != nil {
			continue // a host name: a witness of solovip listens on an address
		}
		if slices.ContainsFunc(host, func(h netip.Addr) bool { return h.Unmap() == a.Unmap() }) {
			own = append(own, e)
		}
	}
	if own == nil {
		return nil, fmt.Errorf("none of the endpoints %s uses an address of this host (%s): for `solovip witness`, set endpoints "+
			"to the witness's own IP address, as in https://10.0.0.13:2379",
			strings.Join(endpoints, " "), join(host))
	}
	return own, nil
}

func join(addrs []netip.Addr) string {
	s := make([]string, len(addrs))
	for i, a := range addrs {
		s[i] = a.String()
	}
	return strings.Join(s, " ")
}

// parseListen checks the URLs to listen on, and the certificates.
func parseListen(cfg Config) ([]url.URL, error) {
	if len(cfg.ListenClient) == 0 {
		return nil, errors.New("the witness cannot start, because it has no URL to listen on")
	}
	var urls []url.URL
	for _, l := range cfg.ListenClient {
		u, err := url.Parse(l)
		if err != nil {
			return nil, fmt.Errorf("cannot listen on %q: %w", l, err)
		}
		if _, err := netip.ParseAddrPort(u.Host); err != nil || (u.Scheme != "http" && u.Scheme != "https") {
			return nil, fmt.Errorf("cannot listen on %q: the URL must consist of http:// or https://, an IP address and a port, "+
				"as in https://10.0.0.13:2379", l)
		}
		urls = append(urls, url.URL{Scheme: u.Scheme, Host: u.Host})
	}
	if secure(urls) {
		return urls, checkFiles(cfg)
	}
	return urls, nil
}

func secure(urls []url.URL) bool {
	return slices.ContainsFunc(urls, func(u url.URL) bool { return u.Scheme == "https" })
}

func checkFiles(cfg Config) error {
	if cfg.CertFile == "" || cfg.KeyFile == "" {
		return fmt.Errorf("cannot listen on %s: "+
			"https needs the witness's own cert_file and cert_key_file", strings.Join(cfg.ListenClient, " "))
	}
	if cfg.CAFile == "" {
		return errors.New("https requires ca_file: set it to the CA that signs the nodes' certificates; without it, " +
			"anybody could write to the witness")
	}
	if _, err := tls.LoadX509KeyPair(cfg.CertFile, cfg.KeyFile); err != nil {
		return fmt.Errorf("cannot read cert_file %s with cert_key_file %s: %w", cfg.CertFile, cfg.KeyFile, err)
	}
	pem, err := os.ReadFile(cfg.CAFile)
	if err != nil {
		return fmt.Errorf("cannot read ca_file: %w", err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(pem) {
		return fmt.Errorf("ca_file %s contains no certificate in PEM format", cfg.CAFile)
	}
	return nil
}

// etcdConfig returns a new configuration for each start: StartEtcd keeps and changes its argument.
func (s *Server) etcdConfig() *embed.Config {
	c := embed.NewConfig()
	c.Name = "witness"
	c.Dir = s.cfg.DataDir

	// A single member has no peers. Its peer URL is only part of its identity.
	c.ListenPeerUrls = nil
	c.AdvertisePeerUrls = []url.URL{{Scheme: "http", Host: "127.0.0.1:2380"}}
	c.InitialCluster = c.InitialClusterFromName(c.Name)
	// The cluster ID is derived from the peer URL and this token when a new data directory is set up. With a
	// fixed token a witness that has lost its data would look like the previous one.
	c.InitialClusterToken = rand.Text()

	// A single member needs ticks for nothing: see elect.
	c.TickMs, c.ElectionMs = 1000, 5000

	// Each write is synced to etcd's log before it is confirmed, and a start applies that log again. So the database need not be
	// committed after each one. The quota counts only what is committed, which is why the number of writes has a limit too.
	c.BackendBatchInterval = time.Minute
	c.BackendBatchLimit = 200

	// Clients use our own listeners. etcd itself only has the socket for metrics.
	c.ListenClientUrls = nil
	c.AdvertiseClientUrls = s.urls
	c.ListenClientHttpUrls = []url.URL{{Scheme: "unix", Path: filepath.Join(s.cfg.DataDir, httpSocket)}}
	c.EnableGRPCGateway = false

	c.QuotaBackendBytes = s.cfg.QuotaBytes
	c.AutoCompactionRetention = "0" // see Server.compact
	c.SnapshotCount = 5000
	c.SnapshotCatchUpEntries = 100
	c.MaxWalFiles = 2
	c.MaxSnapFiles = 2
	c.MaxTxnOps = 5000 // a node may renew, take and release thousands of claims at once
	c.AuthToken = ""   // no passwords, only TLS

	c.ZapLoggerBuilder = embed.NewZapLoggerBuilder(s.zapLogger())
	return c
}
