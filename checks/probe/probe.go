package probe

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/solovip/solovip/checks/numberfile"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
)

// Outcome is the result of one attempt.
type Outcome struct {
	OK bool
	// Unknown means that the attempt was not made, because of something on this host: a program or an interface does not
	// exist. So it says nothing about the server.
	Unknown bool
	Why     string     // the reason of a failure, for people: "cannot connect to 10.0.0.1:80: connection refused"
	Adjust  lvs.Adjust // a change of the weight; only with OK
}

// Prober makes attempts. It is safe for concurrent use, and does not have to be closed.
type Prober interface {
	// Probe makes one attempt. It returns no later than ctx ends, which counts as a failure.
	Probe(ctx context.Context) Outcome
}

// Watcher reports changes by itself.
type Watcher interface {
	// Watch calls report with the initial outcome and after each change, always from the
	// same goroutine. It returns when ctx ends.
	Watch(ctx context.Context, report func(Outcome))
}

// Options contains what watchers need besides the checker.
type Options struct {
	Log   *slog.Logger
	Files *numberfile.Files // shared by all FILE_CHECKs; nil: each has its own
	// Sessions provides the state of BFD sessions for BFD_CHECK. If it is nil, BFD_CHECK is not possible.
	Sessions Sessions
}

// New returns the prober of a checker that makes attempts. For HTTP_GET and SSL_GET it fetches only the first
// URL; use one checker for each URL. It returns an error if the checker is not valid or needs [NewWatcher].
func New(c virtual.Checker) (Prober, error) {
	switch check := c.Check.(type) {
	case virtual.TCPCheck:
		return &tcpProber{c}, nil
	case virtual.HTTPCheck:
		return newHTTP(c, check)
	case virtual.SMTPCheck:
		return smtpProber{c, check.Helo}, nil
	case virtual.DNSCheck:
		return newDNS(c, check)
	case virtual.MiscCheck:
		return newMisc(check), nil
	case virtual.UDPCheck:
		return udpProber{c, check}, nil
	case virtual.PingCheck:
		return pingProber{c}, nil
	default:
		return nil, fmt.Errorf("internal error: %s was scheduled as a periodic health check, but cannot be run as one", c.Check.Keyword())
	}
}

// NewWatcher returns the watcher of a checker, or nil without an error for a checker that makes attempts.
func NewWatcher(c virtual.Checker, o Options) (Watcher, error) {
	switch check := c.Check.(type) {
	case virtual.FileCheck:
		return newFile(check, o), nil
	case virtual.BFDCheck:
		return newBFD(check, o)
	case virtual.BrokenCheck:
		return brokenWatcher{check}, nil
	default:
		return nil, nil //nolint:nilnil // see the comment above
	}
}

// logger returns the logger, which is never nil.
func logger(o Options) *slog.Logger {
	if o.Log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return o.Log
}

// Limit returns the timeout of an attempt: connect_timeout, or misc_timeout for MISC_CHECK.
func Limit(c virtual.Checker) time.Duration {
	if misc, ok := c.Check.(virtual.MiscCheck); ok {
		return misc.Timeout
	}
	return c.Timeout
}

// failed returns the outcome of a failed attempt, or of one that was not made.
func failed(err error) Outcome {
	_, unmade := errors.AsType[unmadeError](err)
	why := err.Error()
	if len(why) > longestWhy {
		why = strings.ToValidUTF8(why[:longestWhy], "") + "..."
	}
	return Outcome{Unknown: unmade, Why: why}
}

// longestWhy limits the reason of a failure, in bytes. It may quote a server's answer, and it is logged and kept.
const longestWhy = 1000

// unmadeError means that an attempt was not made, because of something on this host.
type unmadeError struct{ error }

// Unwrap returns the reason.
func (e unmadeError) Unwrap() error { return e.error }
