package remote

import (
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/solovip/solovip/config"
)

// minToken is the least length of a token, so that nobody finds one by trying.
const minToken = 16

// Check opens the files that the configuration names, and reads them as the server does.
func Check(api *config.API) error {
	if _, err := keys(api); err != nil {
		return err
	}
	for _, path := range []string{api.ReadTokenFile, api.WriteTokenFile} {
		if _, err := tokens(path); err != nil {
			return err
		}
	}
	return nil
}

// secure returns settings for TLS that follow the files.
func (s *Server) secure() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		api := s.settings.Load()
		if api == nil {
			return nil, errors.New("the API is disabled")
		}
		c, err := keys(api)
		if err != nil {
			s.refused.Error("the API cannot read its certificates", "why", err)
		}
		return c, err
	}}
}

// keys reads the certificates.
func keys(api *config.API) (*tls.Config, error) {
	pair, err := tls.LoadX509KeyPair(api.CertFile, api.CertKeyFile)
	if err != nil {
		return nil, fmt.Errorf("api: cannot load cert_file %s with its key: %w", api.CertFile, err)
	}
	// Without tickets a client has to show its certificate for each connection.
	c := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}, SessionTicketsDisabled: true}
	if api.CAFile == "" {
		return c, nil
	}
	text, err := os.ReadFile(api.CAFile)
	if err != nil {
		return nil, fmt.Errorf("api: cannot read ca_file: %w", err)
	}
	c.ClientAuth, c.ClientCAs = tls.VerifyClientCertIfGiven, x509.NewCertPool()
	if !c.ClientCAs.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("api: ca_file %s contains no certificate", api.CAFile)
	}
	return c, nil
}

// client is who sends a request.
type client struct {
	name     string // empty: unknown
	commands bool   // it may send commands, too
}

// identify returns who sends a request.
func identify(api *config.API, r *http.Request) (client, error) {
	var known client
	if api.CAFile != "" && r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		name := r.TLS.VerifiedChains[0][0].Subject.CommonName
		known = client{name: "CN=" + name, commands: slices.Contains(api.WriteNames, name)}
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") || known.commands {
		return known, nil
	}
	var broken error
	for _, grants := range []struct {
		path string
		client
	}{{api.WriteTokenFile, client{"write_token_file", true}}, {api.ReadTokenFile, client{"read_token_file", false}}} {
		all, err := tokens(grants.path)
		if matches(all, strings.TrimSpace(token)) {
			return grants.client, nil
		}
		broken = errors.Join(broken, err)
	}
	return known, broken
}

// matches compares a token with all known ones, in a time that says nothing about them.
func matches(all []string, token string) bool {
	found := 0
	given := sha256.Sum256([]byte(token))
	for _, t := range all {
		known := sha256.Sum256([]byte(t))
		found |= subtle.ConstantTimeCompare(given[:], known[:])
	}
	return found == 1
}

// tokens reads a file with one token a line; two of them allow a change without a gap. Empty lines and lines with # do not count.
func tokens(path string) ([]string, error) {
	if path == "" {
		return nil, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("api: cannot read the file that contains the API tokens: %w", err)
	}
	var all []string
	for i, line := range strings.Split(string(text), "\n") {
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#':
		case len(line) < minToken || strings.ContainsAny(line, " \t"):
			return nil, fmt.Errorf("api: %s:%d: a token must have at least %d characters and no spaces: "+
				"generate one with 'solovip keygen'", path, i+1, minToken)
		default:
			all = append(all, line)
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("api: %s contains no token: generate one with 'solovip keygen'", path)
	}
	return all, nil
}
