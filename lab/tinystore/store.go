package tinystore

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

// Lie is a way in which a store breaks its conditions.
type Lie uint8

// The lies.
const (
	Honest       Lie = iota
	IgnoresAll       // it writes whatever the condition is
	SwapsDeleted     // If-Match holds for an object that does not exist
	Overwrites       // If-None-Match always holds
)

// Conduct is how a Store behaves.
type Conduct struct {
	Away     time.Duration // the time of a request and its answer
	Lie      Lie
	Bare     bool // If-Match has to be without quotes
	Versions bool // the answers say that old versions are kept
	// Status and Code are the answer to each request; 0: it is served.
	Status int
	Code   string
}

// Request is a request that a Store has served.
type Request struct {
	At           time.Time
	Method, Path string
}

// Store is an http.Handler that keeps objects as files.
type Store struct {
	dir     string
	observe func(Request)

	mu      sync.Mutex // guards conduct and the files
	conduct Conduct
}

// New returns a Store with the objects in dir. It calls observe for one request at a time.
func New(dir string, c Conduct, observe func(Request)) *Store {
	return &Store{dir: dir, conduct: c, observe: observe}
}

// Behave changes the conduct.
func (s *Store) Behave(c Conduct) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conduct = c
}

// maxObject limits an object.
const maxObject = 2 << 20

// ServeHTTP implements http.Handler.
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	c := s.conduct
	s.mu.Unlock()
	body, err := io.ReadAll(io.LimitReader(r.Body, maxObject))
	if err != nil || !wait.Pause(r.Context(), c.Away/2) {
		return
	}
	a := answer{status: c.Status, code: c.Code}
	if match := r.Header.Get("If-Match"); c.Bare && match != "" {
		r.Header.Set("If-Match", `"`+match+`"`)
	}
	if c.Versions {
		w.Header().Set("X-Amz-Version-Id", "1")
	}
	if a.status == 0 {
		a = s.serve(r, body, c.Lie)
	}
	wait.Pause(r.Context(), c.Away/2)
	if a.code != "" {
		a.body = fmt.Appendf(nil, "<Error><Code>%s</Code><Message>%s</Message></Error>", a.code, url.QueryEscape(r.Header.Get("Authorization")))
	}
	w.Header().Set("ETag", a.version)
	w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body) //nolint:gosec // no browser asks; an error means that the client has gone
}

type answer struct {
	status        int
	code, version string
	body          []byte
}

func versionOf(body []byte) string {
	sum := sha256.Sum256(body)
	return `"` + hex.EncodeToString(sum[:16]) + `"`
}

func (s *Store) serve(r *http.Request, body []byte, lie Lie) answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.observe(Request{time.Now(), r.Method, r.URL.Path})
	file := filepath.Join(s.dir, url.PathEscape(r.URL.Path))
	present, err := os.ReadFile(file) //nolint:gosec // the name has no slash
	missing, match, create := errors.Is(err, fs.ErrNotExist), r.Header.Get("If-Match"), r.Header.Get("If-None-Match") != ""
	if lie == IgnoresAll || lie == SwapsDeleted && missing {
		match = ""
	}
	switch {
	case err != nil && !missing:
	case missing && (r.Method != http.MethodPut || match != ""):
		return answer{status: http.StatusNotFound, code: "NoSuchKey"}
	case r.Method == http.MethodGet:
		return answer{status: http.StatusOK, version: versionOf(present), body: present}
	case r.Method == http.MethodDelete:
		if os.Remove(file) == nil { //nolint:gosec // the same
			return answer{status: http.StatusNoContent}
		}
	case match != "" && match != versionOf(present), create && !missing && lie != IgnoresAll && lie != Overwrites:
		return answer{status: http.StatusPreconditionFailed, code: "PreconditionFailed"}
	case os.WriteFile(file+".new", body, 0o600) == nil && os.Rename(file+".new", file) == nil: //nolint:gosec // the same
		return answer{status: http.StatusOK, version: versionOf(body)}
	}
	return answer{status: http.StatusInternalServerError, code: "InternalError"}
}
