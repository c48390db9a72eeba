// Package journal sends lines of a log to systemd's journal with fields, so that journalctl can select by them:
//
//	journalctl -u solovip SOLOVIP_CLAIM=VI_1
//
// A line is one of slog.TextHandler. Its level becomes the priority of the entry, and each attribute a field. The message is
// the whole line, because journalctl shows only that. Other lines, such as the stack of a panic, have no fields.
//
// The package does not queue lines, and does not read the journal. Start at Open.
package journal
