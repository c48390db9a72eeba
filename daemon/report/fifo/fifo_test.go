package fifo

import (
	"bufio"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/internal/testing/await"
)

func newPipes(t *testing.T) *Pipes {
	t.Helper()
	p := New(slog.New(slog.DiscardHandler))
	t.Cleanup(p.Close)
	return p
}

// reader is a program that copies what it reads to a file next to it.
func reader(t *testing.T, text string) (program, out string) {
	t.Helper()
	dir := t.TempDir()
	program, out = filepath.Join(dir, "reader"), filepath.Join(dir, "out")
	if err := os.WriteFile(program, []byte("#!/bin/sh\nout="+out+"\n"+text), 0o755); err != nil {
		t.Fatal(err)
	}
	return program, out
}

func content(path string) string {
	text, _ := os.ReadFile(path) // an error means that there is no file yet
	return string(text)
}

// TestReader: the pipe's own program reads everything, including the last line, and ends with the pipe.
func TestReader(t *testing.T) {
	t.Parallel()
	program, out := reader(t, "echo start $1 >>$out; cat $2 >>$out; echo end >>$out\n")
	path := filepath.Join(t.TempDir(), "pipe")
	p := newPipes(t)
	p.Use(Config{Path: path, Reader: script.Script{Args: []string{program, "word"}}})
	p.Tell("one")
	await.That(t, "the first line is read", func() bool { return await.Seen(t, content(out)) == "start word\none\n" })
	p.Tell("two")
	p.Close()
	if got := content(out); got != "start word\none\ntwo\nend\n" {
		t.Errorf("it has read %q", got)
	}
}

// TestReaderIsGone kills the reader. A new one is started, and reads what was written in the meantime.
func TestReaderIsGone(t *testing.T) {
	t.Parallel()
	program, out := reader(t, "test -e $out.down && kill -9 $$; echo $$ >$out.pid; exec cat $1 >>$out\n")
	p := newPipes(t)
	p.Use(Config{Path: filepath.Join(t.TempDir(), "pipe"), Reader: script.Script{Args: []string{program}}})
	p.Tell("one")
	await.That(t, "the first line is read", func() bool { return await.Seen(t, content(out)) == "one\n" })
	pid, err := strconv.Atoi(strings.TrimSpace(content(out + ".pid")))
	if err != nil {
		t.Fatal(err)
	}
	// The status shows the trouble only until the next start. So new readers die, too, until the test has seen it.
	if err := errors.Join(os.WriteFile(out+".down", nil, 0o600), syscall.Kill(pid, syscall.SIGKILL)); err != nil {
		t.Fatal(err)
	}
	await.That(t, "its end is noticed", func() bool {
		s := p.Status()
		return await.Seen(t, len(s)) == 1 && strings.Contains(await.Seen(t, s[0].Trouble), "killed")
	})
	p.Tell("two")
	if err := os.Remove(out + ".down"); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the second line is read", func() bool { return await.Seen(t, content(out)) == "one\ntwo\n" })
	if s := p.Status(); len(s) != 0 {
		t.Errorf("all is well again, but it says %+v", s)
	}
}

// TestNobodyReads fills a pipe that nobody reads. Tell never blocks, and a late reader gets the newest lines, each
// one complete.
func TestNobodyReads(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "pipe")
	p := newPipes(t)
	p.Use(Config{Path: path})
	await.That(t, "the pipe is there", func() bool {
		_, err := os.Stat(path)
		return await.Seen(t, err) == nil
	})
	const lines = 20000
	begun := time.Now()
	for i := range lines {
		p.Tell(fmt.Sprint("line ", i))
	}
	if took := time.Since(begun); took > await.Patience {
		t.Errorf("telling took %v", took)
	}
	if s := p.Status(); len(s) != 1 || s[0].Lost == 0 || s[0].Path != path {
		t.Errorf("the status is %+v", s)
	}
	file, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	last := -1
	for s := bufio.NewScanner(file); last < lines-1 && s.Scan(); {
		n, err := strconv.Atoi(strings.TrimPrefix(s.Text(), "line "))
		if err != nil || n <= last {
			t.Fatalf("%q behind line %d: %v", s.Text(), last, err)
		}
		last = n
	}
	if last != lines-1 {
		t.Errorf("the last line read is %d, want %d", last, lines-1)
	}
}

// TestUnreadLine: a single line that nobody reads is told after a while, long before the pipe is full. A reader ends that.
func TestUnreadLine(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "pipe")
	p := newPipes(t)
	p.Use(Config{Path: path})
	p.Tell("one")
	await.That(t, "the line is in the pipe", func() bool {
		return await.Seen(t, p.all[0].status(time.Now().Add(time.Minute)).Trouble) == "no program is reading it"
	})
	if s := p.Status(); len(s) != 0 {
		t.Errorf("at once it says %+v", s)
	}
	first := p.all[0].filled
	p.Tell("two")
	if p.all[0].filled != first {
		t.Error("with each further line the wait begins anew")
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for lines := bufio.NewScanner(file); lines.Text() != "two" && lines.Scan(); {
	}
	if s := p.all[0].status(time.Now().Add(time.Minute)); s.Trouble != "" {
		t.Errorf("the lines were read, and it says %+v", s)
	}
}

// TestReaderStalls closes a pipe whose reader does not read and refuses to end.
func TestReaderStalls(t *testing.T) {
	t.Parallel()
	program, out := reader(t, "trap '' TERM; echo up >$out; while :; do sleep 1; done\n")
	p := newPipes(t)
	p.Use(Config{Path: filepath.Join(t.TempDir(), "pipe"), Reader: script.Script{Args: []string{program}}})
	await.That(t, "the reader runs", func() bool { return await.Seen(t, content(out)) == "up\n" })
	for range 20000 {
		p.Tell("a line")
	}
	begun := time.Now()
	p.Close()
	if took := time.Since(begun); took > 4*time.Second {
		t.Errorf("closing took %v", took)
	}
}

// TestUse changes the set of pipes: an unchanged one keeps its reader, a new one starts, a removed one ends.
func TestUse(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var configs []Config
	var outs []string
	for i := range 3 {
		program, out := reader(t, "echo start >>$out; cat $1 >>$out\n")
		configs = append(configs, Config{Path: filepath.Join(dir, strconv.Itoa(i)), Reader: script.Script{Args: []string{program}}})
		outs = append(outs, out)
	}
	p := newPipes(t)
	p.Use(configs[0], configs[1], Config{}, configs[0])
	p.Tell("one")
	await.That(t, "both have read it", func() bool {
		return await.Seen(t, content(outs[0])) == "start\none\n" && await.Seen(t, content(outs[1])) == "start\none\n"
	})
	p.Use(configs[1], configs[2])
	p.Tell("two")
	await.That(t, "the others have read it", func() bool {
		return await.Seen(t, content(outs[1])) == "start\none\ntwo\n" && await.Seen(t, content(outs[2])) == "start\ntwo\n"
	})
	if got := content(outs[0]); got != "start\none\n" {
		t.Errorf("the one that is gone has read %q", got)
	}
}

// TestPath: an existing pipe of another user is used as it is. Nothing is written to any other kind of file.
func TestPath(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	made, file, link := filepath.Join(dir, "made"), filepath.Join(dir, "file"), filepath.Join(dir, "link")
	if err := unix.Mkfifo(made, 0o622); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(file, link); err != nil {
		t.Fatal(err)
	}
	p := newPipes(t)
	p.Use(Config{Path: made, User: "nobody"}, Config{Path: file}, Config{Path: link})
	p.Tell("one")
	await.That(t, "two are refused", func() bool {
		var wrong []string
		for _, s := range p.Status() {
			if strings.Contains(s.Trouble, "not a named pipe") {
				wrong = append(wrong, s.Path)
			}
		}
		return slices.Equal(await.Seen(t, wrong), []string{file, link})
	})
	var stat unix.Stat_t
	if err := unix.Stat(made, &stat); err != nil || int(stat.Uid) != os.Geteuid() {
		t.Errorf("%v, it belongs to %d", err, stat.Uid)
	}
	if content(file) != "" {
		t.Error("the file was written")
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	await.That(t, "there is a pipe once the file has gone", func() bool {
		info, err := os.Lstat(file)
		return await.Seen(t, err) == nil && info.Mode()&os.ModeNamedPipe != 0
	})
}

// TestPipeMadeAnew: the program that reads the pipe is restarted, and makes it anew.
func TestPipeMadeAnew(t *testing.T) {
	t.Parallel()
	p, path := newPipes(t), filepath.Join(t.TempDir(), "pipe")
	p.Use(Config{Path: path})
	await.That(t, "the pipe is there", func() bool {
		_, err := os.Stat(path)
		return await.Seen(t, err) == nil
	})
	for _, line := range []string{"one", "two"} {
		pipe, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		p.Tell(line)
		_ = pipe.SetReadDeadline(time.Now().Add(20 * time.Second)) // a pipe has deadlines
		got, err := bufio.NewReader(pipe).ReadString('\n')
		if err = errors.Join(err, pipe.Close(), os.Remove(path), unix.Mkfifo(path, 0o600)); err != nil || got != line+"\n" {
			t.Fatalf("read %q, want %s: %v", got, line, err)
		}
	}
}
