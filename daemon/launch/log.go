package launch

import (
	"io"
	"log/slog"
	"time"

	"github.com/solovip/solovip/internal/log/outlet"
)

// The values of --log-format.
const (
	LogText = "text"
	LogJSON = "json"
)

// NewLogger returns a logger. Text for the journal has no timestamps, because the journal adds its own.
func NewLogger(w io.Writer, format string, debug bool, journalStream string) *slog.Logger {
	opt := &slog.HandlerOptions{Level: slog.LevelInfo}
	if debug {
		opt.Level = slog.LevelDebug
	}
	if format == LogText && toJournal(w, journalStream) {
		opt.ReplaceAttr = func(groups []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey && len(groups) == 0 {
				return slog.Attr{}
			}
			return a
		}
	}
	log := slog.New(slog.NewTextHandler(w, opt))
	if format == LogJSON {
		log = slog.New(slog.NewJSONHandler(w, opt))
	}
	if o, ok := w.(*outlet.Outlet); ok {
		o.Told(func(lost int) {
			log.Warn("log lines were dropped, because the program that receives the log was not reading them", "lines", lost)
		})
	}
	return log
}

// lastLines is how long an ending daemon waits for its log to be read.
const lastLines = 500 * time.Millisecond

// Flush writes the remaining log lines, if somebody reads them.
func Flush(w io.Writer) {
	if o, ok := w.(*outlet.Outlet); ok {
		o.Flush(lastLines)
	}
}

// toJournal reports whether systemd has connected w to the journal. The variable alone does not prove that:
// everything that a service starts inherits it. See systemd.exec(5), $JOURNAL_STREAM.
func toJournal(w io.Writer, journalStream string) bool {
	f, ok := w.(interface{ Fd() uintptr })
	return ok && journalStream != "" && journalStream == outlet.Stream(f.Fd())
}
