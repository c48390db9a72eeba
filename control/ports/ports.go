package ports

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/fair"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/status"
)

const (
	// maxConns is how many connections an address serves at the same time: see package fair.
	maxConns = 64
	// requestWithin is how long a client may take to send its request, and to send another one.
	requestWithin = 2 * time.Second
	// answerWithin is how long an answer may take, with its way to the client.
	answerWithin = 10 * time.Second
	// maxHeaderBytes is the largest size of a request header.
	maxHeaderBytes = 8 << 10
	// retryEvery is the pause before an address is tried again.
	retryEvery = 5 * time.Second
)

// Server serves one handler at any number of addresses.
type Server struct {
	what    string
	handler http.Handler
	secure  *tls.Config // nil: no TLS
	log     *slog.Logger
	wanted  chan []netip.AddrPort // the latest value of Keep that Run has not seen

	mu    sync.Mutex                // guards the field below
	ports map[netip.AddrPort]string // an open address -> why it is not served
}

// New returns a server for a handler. It serves nothing before Keep and Run are called. what names it in the log. With a
// configuration for TLS it speaks nothing else.
func New(what string, handler http.Handler, secure *tls.Config, log *slog.Logger) *Server {
	return &Server{what: what, handler: handler, secure: secure, log: log, wanted: make(chan []netip.AddrPort, 1), ports: map[netip.AddrPort]string{}}
}

// Keep makes the server serve at these addresses, and at no others. It never blocks. Only one goroutine may call it.
func (s *Server) Keep(at []netip.AddrPort) {
	select {
	case <-s.wanted: // Run has not seen it, and need not
	default:
	}
	s.wanted <- at
}

// Status says what is served where, in the order of the addresses.
func (s *Server) Status() []status.Port {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []status.Port
	for at, trouble := range s.ports {
		all = append(all, status.Port{Address: at.String(), Error: trouble})
	}
	slices.SortFunc(all, func(a, b status.Port) int { return cmp.Compare(a.Address, b.Address) })
	return all
}

// Run serves until ctx ends.
func (s *Server) Run(ctx context.Context) {
	open := map[netip.AddrPort]func(){}
	for {
		var at []netip.AddrPort
		select {
		case <-ctx.Done():
		case at = <-s.wanted:
		}
		for old, closes := range open {
			if !slices.Contains(at, old) {
				closes()
				delete(open, old)
			}
		}
		if ctx.Err() != nil {
			return
		}
		for _, a := range at {
			if open[a] == nil {
				open[a] = s.open(ctx, a)
			}
		}
	}
}

// open begins to serve at an address. It returns a function that ends that.
func (s *Server) open(ctx context.Context, at netip.AddrPort) (closes func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for told := false; ctx.Err() == nil; told = true {
			err := s.serve(ctx, at)
			if ctx.Err() != nil {
				return
			}
			s.note(at, err.Error())
			if !told {
				s.log.Error("cannot listen on the port of the metrics or the API; trying again", "what", s.what, "at", at, "err", err)
			}
			wait.Pause(ctx, retryEvery)
		}
	}()
	return func() {
		cancel()
		<-ended
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.ports, at)
	}
}

func (s *Server) note(at netip.AddrPort, trouble string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ports[at] = trouble
}

// serve serves at an address until ctx ends or the address fails.
func (s *Server) serve(ctx context.Context, at netip.AddrPort) error {
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", at.String())
	if err != nil {
		return err
	}
	s.note(at, "")
	s.log.Info("serving", "what", s.what, "at", at)
	srv := &http.Server{
		Handler:           s.handler,
		ReadHeaderTimeout: requestWithin, ReadTimeout: requestWithin, IdleTimeout: requestWithin, WriteTimeout: answerWithin,
		MaxHeaderBytes: maxHeaderBytes,
		ErrorLog:       slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
		TLSConfig:      s.secure,
	}
	defer context.AfterFunc(ctx, func() { _ = srv.Close() })() // Serve returns the reason
	l = fair.Limit(l, maxConns)
	if s.secure != nil {
		return errors.Join(srv.ServeTLS(l, "", ""), srv.Close())
	}
	return errors.Join(srv.Serve(l), srv.Close())
}
