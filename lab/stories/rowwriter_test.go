package stories_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/needs"
)

// This file has a client that writes numbered rows through the virtual address, and remembers which ones were confirmed.

// postgresWriter is a program for startWriter. It gives up a server that is unreachable, but waits for one that is only slow: each
// commit that it abandoned while a synchronous standby is away would use up one of the server's connections.
const postgresWriter = `
import itertools, socket, sys, time, psycopg2
host, user, password, database = sys.argv[1:]
cursor, created = None, False
for number in itertools.count(1):
    time.sleep(0.025)
    try:
        if cursor is None:
            socket.create_connection((host, 5432), 0.1).close() # libpq would repeat a lost SYN only after a second
            connection = psycopg2.connect(host=host, user=user, password=password, dbname=database, connect_timeout=2,
                tcp_user_timeout=400, keepalives_idle=1, keepalives_interval=1)
            connection.autocommit = True
            cursor = connection.cursor()
        if not created:
            cursor.execute("create table if not exists public.numbered (number int)")
            created = True
        sent = time.time_ns()
        cursor.execute("insert into public.numbered values (%s)", (number,))
        sys.stdout.write(f"{number} {sent} {time.time_ns()}\n"); sys.stdout.flush() # at once: it may be killed
    except (OSError, psycopg2.Error) as error:
        print(" ".join(str(error).split()), file=sys.stderr, flush=True)
        if cursor is not None:
            cursor.connection.close()
        cursor = None
`

// rowLogin is an account that may create a table in the schema public of a database.
type rowLogin struct{ user, password, database string }

// confirmedRow is a write that a server has confirmed. No number is tried twice.
type confirmedRow struct {
	number          int
	sent, confirmed time.Time
}

// rowWriter is a client that writes until the test ends.
type rowWriter struct {
	b        *bench
	database string // of PostgreSQL

	mu   sync.Mutex // guards rows
	rows []confirmedRow
}

// writeRows starts a client of PostgreSQL on the machine, which writes a row every 25 ms. No server has to run yet.
func (m *machine) writeRows(addr string, login rowLogin) *rowWriter {
	m.b.t.Helper()
	w := m.startWriter(postgresWriter, addr, login.user, login.password, login.database)
	w.database = login.database
	return w
}

// startWriter runs a Python program on the machine. For each confirmed write that prints a line: the number, and when it was sent and
// confirmed, in nanoseconds since 1970.
func (m *machine) startWriter(program string, args ...string) *rowWriter {
	tb := m.b.t
	tb.Helper()
	needs.Programs(tb, "/usr/bin/python3")
	cmd := exec.Command("ip", slices.Concat([]string{"netns", "exec", m.b.ns(m.name), "/usr/bin/python3", "-c", program}, args)...)
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		tb.Fatal(err)
	}
	w, ended := &rowWriter{b: m.b}, make(chan error, 1)
	go func() { ended <- w.read(out) }()
	tb.Cleanup(func() {
		_ = cmd.Process.Kill() // if it has ended by itself, its exit code says so
		if err := <-ended; err != nil {
			tb.Errorf("read what the writer prints: %v", err)
		}
		if err := cmd.Wait(); cmd.ProcessState.Exited() {
			tb.Errorf("the writer has ended before the test: %v", err)
		}
		if tb.Failed() {
			tb.Logf("the writer's errors:\n%s", strings.Join(slices.Compact(strings.Split(complaints.String(), "\n")), "\n"))
		}
	})
	return w
}

func (w *rowWriter) read(out io.Reader) error {
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		var number int
		var sent, confirmed int64
		if _, err := fmt.Sscan(lines.Text(), &number, &sent, &confirmed); err != nil {
			return fmt.Errorf("%q: %w", lines.Text(), err)
		}
		w.mu.Lock()
		w.rows = append(w.rows, confirmedRow{number, time.Unix(0, sent), time.Unix(0, confirmed)})
		w.mu.Unlock()
	}
	return lines.Err()
}

// confirmed returns the rows that were confirmed so far, the oldest first.
func (w *rowWriter) confirmed() []confirmedRow {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clip(w.rows)
}

// forget drops the rows that were confirmed so far, after an operator has accepted their loss.
func (w *rowWriter) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rows = nil
}

// wroteAfter reports whether a row was confirmed that was sent after the instant.
func (w *rowWriter) wroteAfter(at time.Time) bool {
	rows := w.confirmed()
	return len(rows) > 0 && rows[len(rows)-1].sent.After(at)
}

// awaitWrite waits until a row is confirmed that is sent from now on.
func (w *rowWriter) awaitWrite(limit time.Duration) {
	w.b.t.Helper()
	now := time.Now()
	w.b.await(limit, "a write is confirmed", func() bool { return w.wroteAfter(now) })
}

// longestGap returns the longest time without a confirmed write between the instant and now.
func (w *rowWriter) longestGap(since time.Time) time.Duration {
	return longestGap(w.confirmed(), since, time.Now())
}

func longestGap(rows []confirmedRow, since, until time.Time) (longest time.Duration) {
	for _, r := range rows {
		if r.confirmed.After(since) {
			longest, since = max(longest, r.confirmed.Sub(since)), r.confirmed
		}
	}
	return max(longest, until.Sub(since))
}

// lackedBy returns the confirmed rows that the PostgreSQL on a host does not have. A standby also lacks those that are on their way.
func (w *rowWriter) lackedBy(h packageHost) []confirmedRow {
	w.b.t.Helper()
	rows := w.confirmed() // before the server is asked, because the writer goes on
	return lacking(rows, h.must("env", "-C", "/", "LC_ALL=C", "setpriv", "--reuid=postgres", "psql", "-XAtc", "select number from public.numbered", w.database))
}

// lacking returns the rows whose numbers are not among the words of a text.
func lacking(rows []confirmedRow, numbers string) []confirmedRow {
	has := map[string]bool{}
	for number := range strings.FieldsSeq(numbers) {
		has[number] = true
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r confirmedRow) bool { return has[strconv.Itoa(r.number)] })
}

func TestLongestGap(t *testing.T) {
	second := func(n int64) time.Time { return time.Unix(n, 0) }
	rows := []confirmedRow{{confirmed: second(10)}, {confirmed: second(17)}, {confirmed: second(18)}, {confirmed: second(21)}}
	for name, c := range map[string]struct{ since, until, want int64 }{
		"between two rows":     {9, 22, 7},
		"before the first row": {1, 22, 9},
		"from within a gap":    {13, 22, 4},
		"after the long gap":   {17, 22, 3},
		"a gap that goes on":   {9, 30, 9},
		"without a row":        {25, 30, 5},
	} {
		if got := longestGap(rows, second(c.since), second(c.until)); got != time.Duration(c.want)*time.Second {
			t.Errorf("%s: %v, want %d s", name, got, c.want)
		}
	}
}
