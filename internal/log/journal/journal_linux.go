package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Socket is where the journal receives entries with fields, see https://systemd.io/JOURNAL_NATIVE_PROTOCOL.
const Socket = "/run/systemd/journal/socket"

// Prefix begins the names of the fields that come from attributes: claim becomes SOLOVIP_CLAIM.
const Prefix = "SOLOVIP_"

// Journal is a way to the journal.
type Journal struct {
	fd int
	// The journal's address is looked up for each entry: its socket may be replaced.
	to    *unix.SockaddrUnix
	entry func(line string) []byte
}

// Open returns a way to the journal that receives at a socket. There need not be one yet.
func Open(socket string) (*Journal, error) {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("cannot open a socket for the journal: %w", err)
	}
	return &Journal{fd: fd, to: &unix.SockaddrUnix{Name: socket}, entry: entry}, nil
}

// OpenSyslog is Open for a socket that takes the format of syslog(3). facility is one of its numbers, such as 3 for daemon.
func OpenSyslog(socket, tag string, facility int) (*Journal, error) {
	j, err := Open(socket)
	if err != nil {
		return nil, err
	}
	j.entry = func(line string) []byte {
		if key, _, rest, _ := attribute(line); key == "time" { // syslog has its own
			line = rest
		}
		_, level, _, _ := attribute(line)
		return fmt.Appendf(nil, "<%d>%s[%d]: %s", facility<<3|int(priorityOf(level)[0]-'0'), tag, os.Getpid(), line)
	}
	return j, nil
}

// Send sends a line. It waits as long as the journal does not read. After an error the journal does not have the line.
func (j *Journal) Send(line string) error {
	e := j.entry(strings.TrimSuffix(line, "\n"))
	for {
		if err := unix.Sendto(j.fd, e, 0, j.to); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// Settle waits until the journal has read everything, but at most for the limit. The journal looks up the unit of a process
// when it reads, so the last lines of a process that does not wait may be missing in `journalctl -u`.
func (j *Journal) Settle(limit time.Duration) {
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(time.Millisecond) { // nothing reports this
		if unread, err := unix.IoctlGetInt(j.fd, unix.SIOCOUTQ); err != nil || unread == 0 {
			return
		}
	}
}

// entry returns a line in the journal's format.
func entry(line string) []byte {
	fields, priority := []byte(nil), "6"
	for rest := line; rest != ""; {
		key, value, after, ok := attribute(rest)
		if !ok || rest == line && key != "time" && key != "level" {
			break // not a line of slog
		}
		switch key {
		case "time", "msg":
		case "level":
			priority = priorityOf(value)
		default:
			fields = appendField(fields, Prefix+strings.Map(nameRune, key), value)
		}
		rest = after
	}
	e := appendField(nil, "MESSAGE", line)
	e = appendField(e, "PRIORITY", priority)
	e = appendField(e, "SYSLOG_IDENTIFIER", filepath.Base(os.Args[0]))
	return append(e, fields...)
}

// attribute splits the first KEY=VALUE off a line. slog quotes a value as Go does if it has spaces or special characters.
func attribute(line string) (key, value, rest string, ok bool) {
	key, rest, ok = strings.Cut(line, "=")
	if quoted, err := strconv.QuotedPrefix(rest); err == nil {
		value, _ = strconv.Unquote(quoted) // cannot fail for a QuotedPrefix
		return key, value, strings.TrimPrefix(rest[len(quoted):], " "), ok
	}
	value, rest, _ = strings.Cut(rest, " ")
	return key, value, rest, ok
}

// priorityOf returns syslog's number for a level of slog.
func priorityOf(level string) string {
	switch level {
	case "DEBUG":
		return "7"
	case "WARN":
		return "4"
	case "ERROR":
		return "3"
	}
	return "6"
}

// nameRune returns how a character of an attribute's name appears in that of a field: the journal takes only A-Z, 0-9 and _.
func nameRune(c rune) rune {
	switch {
	case c >= 'a' && c <= 'z':
		return c - 'a' + 'A'
	case c >= 'A' && c <= 'Z', c >= '0' && c <= '9':
		return c
	}
	return '_'
}

// appendField appends a field. A value with several lines needs its length before it.
func appendField(e []byte, name, value string) []byte {
	e = append(e, name...)
	if strings.Contains(value, "\n") {
		e = append(e, '\n')
		e = binary.LittleEndian.AppendUint64(e, uint64(len(value)))
	} else {
		e = append(e, '=')
	}
	return append(append(e, value...), '\n')
}
