package outlet_test

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/log/journal"
	"github.com/solovip/solovip/internal/log/outlet"
)

// pipe returns a pipe whose writing end blocks, like a program's standard error.
func pipe(t *testing.T) (r *os.File, w int) {
	t.Helper()
	var ends [2]int
	if err := unix.Pipe2(ends[:], unix.O_CLOEXEC); err != nil {
		t.Fatal(err)
	}
	r = os.NewFile(uintptr(ends[0]), "reader")
	t.Cleanup(func() { _ = r.Close() })
	return r, ends[1]
}

// TestReaderStalls writes far more than a stalled reader and the queue can hold. No write blocks. When somebody
// reads again, the lines arrive, then the number of dropped ones.
func TestReaderStalls(t *testing.T) {
	t.Parallel()
	for _, private := range []bool{false, true} {
		r, w := pipe(t)
		o := outlet.New(w)
		if private {
			o = outlet.NewPrivate(w, -1)
		}
		o.Told(func(lost int) { fmt.Fprintf(o, "lost %d\n", lost) })
		const lines = 3000
		for i := range lines {
			fmt.Fprintf(o, "%04d%s\n", i, strings.Repeat("x", 1000))
		}
		o.Flush(10 * time.Millisecond) // this reaches its limit
		in := bufio.NewReader(r)
		checkLines(t, lines, func() string {
			line, _ := in.ReadString('\n')
			return line
		})
		o.Flush(10 * time.Second)
		_ = unix.Close(w)
	}
}

// TestReaderGone: when the reader of a private pipe dies, the lines go to the spare file, and so does the Go
// runtime's own output.
func TestReaderGone(t *testing.T) {
	t.Parallel()
	r, w := pipe(t)
	r2, w2 := pipe(t)
	o := outlet.NewPrivate(w, w2)
	_, _ = o.Write([]byte("before\n"))
	if line, err := bufio.NewReader(r).ReadString('\n'); line != "before\n" {
		t.Fatalf("%q, %v", line, err)
	}
	_ = r.Close()
	_, _ = o.Write([]byte("after\n"))
	in := bufio.NewReader(r2)
	if line, err := in.ReadString('\n'); line != "after\n" {
		t.Errorf("%q, %v", line, err)
	}
	if _, err := unix.Write(w, []byte("panic\n")); err != nil {
		t.Error(err)
	}
	if line, err := in.ReadString('\n'); line != "panic\n" {
		t.Errorf("%q, %v", line, err)
	}
}

// TestJournalStalls: while the journal hangs, no write blocks. When it reads again, the first lines arrive, then the number of
// dropped ones. While it has no socket, the lines go to the descriptor, and nothing is lost.
func TestJournalStalls(t *testing.T) {
	t.Parallel()
	r, w := pipe(t)
	at := &net.UnixAddr{Name: filepath.Join(t.TempDir(), "socket"), Net: "unixgram"}
	j, err := journal.Open(at.Name)
	if err != nil {
		t.Fatal(err)
	}
	o := outlet.NewJournal(w, j)
	o.Told(func(lost int) { fmt.Fprintf(o, "lost %d\n", lost) })
	fmt.Fprintln(o, "no journal yet")
	if line, err := bufio.NewReader(r).ReadString('\n'); line != "no journal yet\n" {
		t.Fatalf("%q, %v", line, err)
	}
	reader, err := net.ListenUnixgram("unixgram", at)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	const lines = 3000
	for i := range lines {
		fmt.Fprintf(o, "%04d%s\n", i, strings.Repeat("x", 1000))
	}
	o.Flush(10 * time.Millisecond) // this reaches its limit
	buf := make([]byte, 10000)
	checkLines(t, lines, func() string {
		n, _ := reader.Read(buf)
		return strings.TrimPrefix(string(buf[:n]), "MESSAGE=")
	})
}

// checkLines reads numbered lines until one tells how many were lost. They must come in order, and none may be missing
// without being told.
func checkLines(t *testing.T, written int, read func() string) {
	t.Helper()
	for came, last := 0, -1; ; came++ {
		line := read()
		var n int
		if _, err := fmt.Sscanf(line, "lost %d", &n); err == nil {
			if came < 1000 || came+n != written {
				t.Errorf("%d lines came and %d are told to be lost, of %d", came, n, written)
			}
			return
		}
		if _, err := fmt.Sscanf(line, "%04dx", &n); err != nil || n <= last {
			t.Fatalf("after line %d comes %.10q", last, line)
		}
		last = n
	}
}
