package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/ports"
	"github.com/solovip/solovip/internal/log/repeats"
)

const (
	// maxPassed is how many requests are passed on at the same time. It is more than the daemon allows watches, so that readers
	// leave room for commands, and less than it allows connections, so that there is room for commands on this host.
	maxPassed = 32
	// maxCommandBytes is the largest size of a command. No command comes near it.
	maxCommandBytes = 4 << 10
	// writeWithin is how long a client may take to read a part of an answer.
	writeWithin = 5 * time.Second
)

// Server serves the API of one daemon on TCP.
type Server struct {
	*ports.Server

	settings atomic.Pointer[config.API]
	proxy    *httputil.ReverseProxy
	log      *slog.Logger
	refused  *slog.Logger // sums up repetitions
}

// New returns a server for the daemon whose control socket is in dir. It serves nothing before Use and Run are called.
func New(dir string, log *slog.Logger) *Server {
	s := &Server{log: log, refused: repeats.New(log, "from", "why")}
	s.proxy = &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			host := "daemon"
			if strings.HasPrefix(r.In.URL.Path, "/v1/lvs") {
				host = "lvs"
			}
			r.SetURL(&url.URL{Scheme: "http", Host: host})
			r.Out.Header.Del("Authorization")
		},
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
				path := control.SocketPath(dir)
				if strings.HasPrefix(addr, "lvs:") {
					path = control.SocketPath(control.LVSDir(dir))
				}
				return new(net.Dialer).DialContext(ctx, "unix", path)
			},
			DisableKeepAlives: true, // an upgraded daemon has a new socket
			MaxConnsPerHost:   maxPassed,
		},
		FlushInterval: -1, // a watch sends line by line
		ErrorLog:      slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			text := "the daemon does not answer: see its log for the reason"
			if strings.HasPrefix(r.URL.Path, "/v1/lvs") {
				text = "this node has no virtual servers, or the process that manages them does not answer"
			}
			log.Debug("the API cannot forward a request to the daemon", "path", r.URL.Path, "err", err)
			refuse(w, http.StatusServiceUnavailable, text)
		},
	}
	s.Server = ports.New("api", http.HandlerFunc(s.serve), s.secure(), log)
	return s
}

// Use serves the API as the configuration says; nil: not on TCP. self is the address of this host in the cluster block; the zero
// value: there is none. Only one goroutine may call it.
func (s *Server) Use(api *config.API, self netip.Addr) {
	s.settings.Store(api)
	if api == nil {
		s.Keep(nil)
		return
	}
	at := api.Listen
	if !at.Addr().IsValid() {
		if !self.IsValid() {
			self = netip.IPv6Unspecified() // IPv4, too
		}
		at = netip.AddrPortFrom(self, at.Port())
	}
	s.Keep([]netip.AddrPort{at})
}

// serve checks what the client may do, and passes its request on.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	api := s.settings.Load()
	if api == nil { // it was switched off at this moment
		refuse(w, http.StatusServiceUnavailable, "the API is disabled")
		return
	}
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	who, err := identify(api, r)
	switch {
	case err != nil:
		s.refused.Error("the API cannot read a file with tokens", "err", err)
		refuse(w, http.StatusServiceUnavailable, "the daemon cannot read its API token file: see its log for the reason")
		return
	case who.name == "":
		s.refused.Warn("the API refused a client", "from", from, "why", "the client sent neither a known token nor a certificate")
		w.Header().Set("WWW-Authenticate", `Bearer realm="solovip"`)
		refuse(w, http.StatusUnauthorized, "send a token as in 'Authorization: Bearer TOKEN', or use a client certificate")
		return
	case r.Method != http.MethodGet && !who.commands:
		s.refused.Warn("the API refused a client", "from", from, "why", who.name+" has read-only access")
		refuse(w, http.StatusForbidden, who.name+" has read-only access")
		return
	}
	if r.Method != http.MethodGet {
		s.log.Info("received a command through the API", "path", r.URL.Path, "by", who.name, "from", from)
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxCommandBytes))
	if err != nil {
		refuse(w, http.StatusBadRequest, "cannot read the request: "+err.Error())
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	// The request has been read. The time for that must not end the answer, which may come late or, in a watch, go on.
	if err := http.NewResponseController(w).SetReadDeadline(time.Time{}); err != nil {
		refuse(w, http.StatusInternalServerError, err.Error())
		return
	}
	s.proxy.ServeHTTP(patient{w}, r)
}

// patient gives a client time for each part of an answer, not for the whole: a watch has no end.
type patient struct{ http.ResponseWriter }

// Write implements http.ResponseWriter.
func (p patient) Write(b []byte) (int, error) {
	if err := http.NewResponseController(p.ResponseWriter).SetWriteDeadline(time.Now().Add(writeWithin)); err != nil {
		return 0, err
	}
	return p.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (p patient) Unwrap() http.ResponseWriter { return p.ResponseWriter }

func refuse(w http.ResponseWriter, code int, text string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(control.Refusal{Error: text}) // an error means that the client is gone
}
