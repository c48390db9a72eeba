package journal_test

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/log/journal"
)

// lines sends to the journal what is written.
type lines struct{ *journal.Journal }

func (l lines) Write(p []byte) (int, error) { return len(p), l.Send(string(p)) }

// TestFields sends lines to a socket like the journal's, and reads them as the journal does.
func TestFields(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "socket")
	reader, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	j, err := journal.Open(socket)
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.NewTextHandler(lines{j}, nil)).With("claim", "VI_1")
	for _, c := range []struct {
		name string
		do   func()
		want map[string]string
	}{
		{"a plain value", func() { log.Info("holding") }, map[string]string{"PRIORITY": "6", "SOLOVIP_CLAIM": "VI_1"}},
		{
			"values that slog quotes", func() {
				log.Warn("the disk = full", "err", errors.New("two\nlines, \"quoted\""), "why", "", "were-on", `a=b`)
			},
			map[string]string{"PRIORITY": "4", "SOLOVIP_CLAIM": "VI_1", "SOLOVIP_ERR": "two\nlines, \"quoted\"", "SOLOVIP_WHY": "", "SOLOVIP_WERE_ON": "a=b"},
		},
		{"a group", func() { log.WithGroup("peer").Error("gone", "name", "lb02") }, map[string]string{"PRIORITY": "3", "SOLOVIP_CLAIM": "VI_1", "SOLOVIP_PEER_NAME": "lb02"}},
		{"no line of slog", func() { _ = j.Send("panic: x level=ERROR claim=VI_2\n") }, map[string]string{"PRIORITY": "6"}},
		{"an empty line", func() { _ = j.Send("\n") }, map[string]string{"PRIORITY": "6"}},
	} {
		c.do()
		buf := make([]byte, 10000)
		n, err := reader.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		got := parse(t, string(buf[:n]))
		message := got["MESSAGE"]
		if strings.Contains(message, "\n") || c.want["SOLOVIP_CLAIM"] != "" && !strings.Contains(message, " claim=VI_1") {
			t.Errorf("%s: the message is not the whole line: %q", c.name, message)
		}
		delete(got, "MESSAGE")
		delete(got, "SYSLOG_IDENTIFIER")
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: fields %q, want %q", c.name, got, c.want)
		}
	}
}

// parse reads an entry in the format of https://systemd.io/JOURNAL_NATIVE_PROTOCOL.
func parse(t *testing.T, entry string) map[string]string {
	t.Helper()
	fields := map[string]string{}
	for entry != "" {
		line, rest, _ := strings.Cut(entry, "\n")
		name, value, short := strings.Cut(line, "=")
		if !short {
			size := binary.LittleEndian.Uint64([]byte(rest[:8]))
			value, rest = rest[8:8+size], rest[8+size+1:]
		}
		fields[name], entry = value, rest
	}
	return fields
}
