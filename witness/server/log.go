package server

import (
	"context"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"sync/atomic"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/solovip/solovip/internal/log/repeats"
)

// zapLogger returns etcd's logger. It passes warnings and errors to slog. Fatal would end the process; here
// Fatal and Panic end only the goroutine, and become the error of Run.
func (s *Server) zapLogger() *zap.Logger {
	hook := endGoroutine{s}
	return zap.New(core{log: repeats.New(s.log), serving: &s.serving}, zap.WithFatalHook(hook), zap.WithPanicHook(hook))
}

// core is a zapcore.Core that writes to slog.
type core struct {
	log     *slog.Logger // sums up repetitions: with a slow disk, etcd logs the same message for each request
	serving *atomic.Bool
	fields  []zapcore.Field
}

// Enabled reports whether etcd has to make a log entry. Warnings count only while the witness serves: before
// that, Run returns whatever keeps etcd from starting, and during a stop etcd calls each closed listener an error.
func (c core) Enabled(l zapcore.Level) bool {
	return l >= zapcore.DPanicLevel || l >= zapcore.WarnLevel && c.serving.Load()
}

// harmless has what etcd logs after the first start of a member that was elected quickly. It cannot store its
// storage version yet, tries again some seconds later, and needs it for downgrades only.
var harmless = map[string]bool{ //nolint:gochecknoglobals // a table
	"Failed to detect schema version":  true,
	"failed to update storage version": true,
}

// With returns a core that adds the fields to every entry.
func (c core) With(fields []zapcore.Field) zapcore.Core {
	c.fields = slices.Concat(c.fields, fields)
	return c
}

// Check adds c to the entry if it is enabled.
func (c core) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if c.Enabled(e.Level) && !harmless[e.Message] {
		return checked.AddCore(e, c)
	}
	return checked
}

// Write writes the entry with its fields sorted by name.
func (c core) Write(e zapcore.Entry, fields []zapcore.Field) error {
	enc := zapcore.NewMapObjectEncoder()
	for _, f := range slices.Concat(c.fields, fields) {
		f.AddTo(enc)
	}
	attrs := []slog.Attr{slog.String("component", "etcd")}
	for _, k := range slices.Sorted(maps.Keys(enc.Fields)) {
		attrs = append(attrs, slog.Any(k, enc.Fields[k]))
	}
	level := slog.LevelWarn
	if e.Level >= zapcore.ErrorLevel {
		level = slog.LevelError
	}
	c.log.LogAttrs(context.Background(), level, e.Message, attrs...) //nolint:sloglint // the message is etcd's
	return nil
}

// Sync does nothing: slog does not buffer.
func (c core) Sync() error { return nil }

// endGoroutine handles etcd's Fatal and Panic.
type endGoroutine struct{ s *Server }

// OnWrite makes the entry the error of Run, and ends the goroutine that logged it.
func (h endGoroutine) OnWrite(e *zapcore.CheckedEntry, fields []zapcore.Field) {
	why := e.Message
	enc := zapcore.NewMapObjectEncoder()
	for _, f := range fields {
		f.AddTo(enc)
	}
	if err, ok := enc.Fields["error"].(string); ok {
		why += ": " + err
	}
	h.s.fail(why)
	runtime.Goexit()
}
