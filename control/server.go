package control

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/solovip/solovip/internal/async/fair"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

const (
	// maxConns is how many connections are served at the same time. A user who opens more loses its own: see package fair.
	maxConns = 64
	// maxWatchers limits the watches, so that connections remain for single requests. Further watches are refused.
	maxWatchers = 16
	// maxHeaderBytes is the largest size of a request header. No request of ours comes near it.
	maxHeaderBytes = 8 << 10
	// requestWithin is how long a client may take to send its request.
	requestWithin = 2 * time.Second
	// answerWithin is how long to wait for the daemon's loop.
	answerWithin = 2 * time.Second
	// writeWithin is how long a client may take to read one answer, or one line of a watch.
	writeWithin = 5 * time.Second
	// closeWithin is how long answers in progress may take when the daemon stops.
	closeWithin = time.Second
	// socketEvery is how often to look whether the socket is still there.
	socketEvery = 2 * time.Second
)

// Server answers requests about one daemon: Snapshot and the commands after it are for a node, LVS and Operate for
// its virtual servers, Witness for a witness. A nil function means that the daemon does not offer that request.
type Server struct {
	// Snapshot returns the status of the node. It is called from several goroutines, but never twice at the same
	// time. While it blocks, requests are answered with 503.
	Snapshot func() status.Snapshot
	// Roles returns what the virtual servers of the node depend on. It is called like Snapshot.
	Roles func() status.Roles
	// Handover hands a claim of this node over to another node; empty: to the best one. It returns what happens
	// now, or the reason for refusing.
	Handover func(ctx context.Context, claim, to string) (string, error)
	// Standby makes the node hand over all its claims and take none, or ends that.
	Standby func(ctx context.Context, on bool) (string, error)
	// TrustWitness makes the node accept the present witness.
	TrustWitness func(ctx context.Context) (string, error)
	// Take makes the node take a claim on an operator's word. Members changes the list of the cluster's members.
	Take    func(ctx context.Context, r TakeRequest) (string, error)
	Members func(ctx context.Context, r MembersRequest) (string, error)
	// Fence releases a claim by force and keeps the node out of it.
	Fence func(ctx context.Context, claim string) (string, error)
	// ClearFence lets the node take part again after any fencing: in one claim, or if claim is empty in all.
	ClearFence func(ctx context.Context, claim string) (string, error)
	// PauseGuards pauses the guarded services of a claim, or ends that.
	PauseGuards func(ctx context.Context, r PauseRequest) (string, error)
	// ClearGuard lets the node run a guarded service again. ExcludeOthers puts all other nodes out of one.
	ClearGuard, ExcludeOthers func(ctx context.Context, r GuardRequest) (string, error)
	// LVS returns the status of the virtual servers. It is called like Snapshot.
	LVS func() lvs.Snapshot
	// Outages returns why virtual servers serve nobody. It costs little, however many there are.
	Outages func() []lvs.Outage
	// Witness returns the status of a witness. It is called like Snapshot.
	Witness func() WitnessSnapshot
	// Explain returns the part of a node's status that explains one claim of a witness's cluster.
	Explain func(ctx context.Context, cluster, id, claim string) (status.Snapshot, error)
	// PreviewReload says what a reload of the node would do.
	PreviewReload func(ctx context.Context) (ReloadPreview, error)
	// ReloadAll has all nodes of the cluster load their own files.
	ReloadAll func(ctx context.Context, r ReloadAllRequest) (ReloadAllResult, error)
	// Operate applies an operator's override for a real server.
	Operate func(ctx context.Context, said OperateRequest) (string, error)
	// Logger receives errors with single clients, at the debug level, and what becomes of a removed socket. nil: they
	// are not logged.
	Logger *slog.Logger
}

// Serve answers requests on l until ctx ends. Then it closes l and returns nil. Answers in progress have
// closeWithin to complete.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	log := s.Logger
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	srv := &http.Server{
		Handler:           onlyOwnerCommands(s.handler()),
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ReadHeaderTimeout: requestWithin,
		ReadTimeout:       requestWithin,
		IdleTimeout:       requestWithin,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	if own, ok := l.(*listener); ok {
		look, cancel := context.WithCancel(ctx)
		defer cancel()
		go keepSocket(look, srv, own, log)
	}
	closed := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() { closed <- shut(ctx, srv) })
	err := srv.Serve(fair.Limit(known{l}, maxConns))
	if stop() { // ctx has not ended: the listener has failed
		return errors.Join(fmt.Errorf("cannot serve control requests: %w", err), srv.Close())
	}
	if err := <-closed; err != nil {
		return fmt.Errorf("cannot close the control socket: %w", err)
	}
	return nil
}

// keepSocket makes the socket anew when somebody has removed it. Otherwise every command would say that no daemon runs.
func keepSocket(ctx context.Context, srv *http.Server, l *listener, log *slog.Logger) {
	look := time.NewTicker(socketEvery)
	defer look.Stop()
	for first, told := l, false; ; {
		select {
		case <-look.C:
		case <-ctx.Done():
			return
		}
		again, err := l.restore(ctx)
		if err != nil && !told {
			log.Error("somebody has removed the run directory or its socket: commands do not reach this process until the socket can be created again", "dir", l.dir, "err", err)
		}
		told = err != nil
		if again != nil {
			log.Warn("somebody has removed the run directory or its socket: the socket is created again", "dir", l.dir)
			if l != first { // the server ends when the first one is closed
				l.replaced(again)
			}
			l = again
			go func() { _ = srv.Serve(fair.Limit(known{again}, maxConns)) }() // it ends with srv
		}
	}
}

// shut ends the answers in progress: in order within closeWithin, then by force.
func shut(ctx context.Context, srv *http.Server) error {
	within, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeWithin)
	defer cancel()
	if srv.Shutdown(within) == nil {
		return nil
	}
	return srv.Close()
}

// handler answers the requests that s offers. Everything else is 404 or 405.
func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	for _, r := range s.routes() {
		if r.handler != nil {
			mux.HandleFunc(r.Method+" "+r.Path, r.handler)
		}
	}
	return mux
}

func answer[S any](w http.ResponseWriter, r *http.Request, a *asker[S]) {
	snap, err := a.ask(r.Context())
	if err != nil {
		refuse(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	reply(w, http.StatusOK, snap)
}

// Refusal is the body of an answer that is not a success.
type Refusal struct {
	Error string `json:"error"`
}

// Health is the answer to GET /v1/healthz.
type Health struct {
	Status string `json:"status"` // ok
}

func refuse(w http.ResponseWriter, status int, text string) {
	reply(w, status, Refusal{Error: text})
}

// reply encodes v before it writes anything, so that it never sends half an answer.
func reply(w http.ResponseWriter, status int, v any) {
	var body bytes.Buffer
	if err := json.NewEncoder(&body).Encode(v); err != nil {
		panic("internal error: cannot encode the daemon's answer as JSON: " + err.Error()) // our own types always encode
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	// An error means that the client does not read or is gone. The deadline ends the write.
	_ = write(w, body.Bytes())
}

// write sends b and flushes, within writeWithin.
func write(w http.ResponseWriter, b []byte) error {
	rc := http.NewResponseController(w)
	if err := rc.SetWriteDeadline(time.Now().Add(writeWithin)); err != nil {
		return fmt.Errorf("cannot set a timeout for sending the daemon's answer to a client: %w", err)
	}
	if _, err := w.Write(b); err != nil {
		return err
	}
	return rc.Flush()
}

// excuse is the Refusal of a node that takes no part yet.
type excuse struct {
	Refusal
	Reload *status.Reload `json:"reload"`
}

// Excuse answers all requests on a listener from Listen with 503, the reason and the last reload, until end is called. The listener
// stays open.
func Excuse(l net.Listener, why string, last status.Reload) (end func()) {
	socket := l.(*listener).Listener.(*net.UnixListener) //nolint:forcetypeassert // Listen returns nothing else
	srv := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			reply(w, http.StatusServiceUnavailable, excuse{Refusal{why}, &last})
		}),
		ReadHeaderTimeout: requestWithin,
	}
	srv.SetKeepAlivesEnabled(false)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = srv.Serve(fair.Limit(borrowed{socket}, maxConns)) // it ends with srv
	}()
	return func() {
		_ = srv.Close() // the clients ask again
		<-ended
		_ = socket.SetDeadline(time.Time{}) // it fails only if the socket is closed
	}
}

// borrowed is a listener that stays open: Close only interrupts Accept.
type borrowed struct{ *net.UnixListener }

func (b borrowed) Close() error { return b.SetDeadline(time.Now()) }
