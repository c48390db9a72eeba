package processes

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

// TestMeans has the observed behaviour of keepalived 2.2.7 for the script foo.sh, without and with two arguments.
func TestMeans(t *testing.T) {
	alone, more := "/bin/bash\x00/run/foo.sh\x00", "/bin/bash\x00/run/foo.sh\x00a\x00bee\x00"
	for _, c := range []struct {
		name        string
		p           Pattern
		alone, more bool
	}{
		{"name", Pattern{Command: "foo.sh"}, true, true},
		{"path for a name", Pattern{Command: "/run/foo.sh"}, false, false},
		{"interpreter for a name", Pattern{Command: "bash"}, false, false},
		{"all words", Pattern{Command: "/bin/bash", Args: []string{"/run/foo.sh"}}, true, false},
		{"all words, full", Pattern{Command: "/bin/bash", Args: []string{"/run/foo.sh"}, Full: true}, true, false},
		{"first word, full", Pattern{Command: "/bin/bash", Full: true}, true, true},
		{"name, full", Pattern{Command: "foo.sh", Full: true}, false, false},
		{"name of the interpreter with words", Pattern{Command: "bash", Args: []string{"/run/foo.sh"}}, false, false},
		{"too few words", Pattern{Command: "/bin/bash", Args: []string{"/run/foo.sh", "a"}}, false, false},
		{"partial", Pattern{Command: "/bin/bash", Args: []string{"/run/foo.sh", "a"}, Match: Partial}, false, true},
		{"initial", Pattern{Command: "/bin/bash", Args: []string{"/run/foo.sh", "a", "be"}, Match: Initial}, false, true},
		{"no arguments", Pattern{Command: "/bin/bash", Match: Partial}, false, false},
	} {
		for line, want := range map[string]bool{alone: c.alone, more: c.more} {
			if c.p.ByName() {
				line = "foo.sh\n"
			}
			if got := c.p.means([]byte(line)); got != want {
				t.Errorf("%s: %q: %t, want %t", c.name, line, got, want)
			}
		}
	}
}

// TestCount counts real processes while they start and end.
func TestCount(t *testing.T) {
	program := filepath.Join(t.TempDir(), "svcount.sh")
	if err := os.WriteFile(program, []byte("#!/bin/sh\nread -r x\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	is := func(p Pattern, want int) func() bool {
		return func() bool {
			n, err := p.Count()
			if err != nil {
				t.Fatal(err)
			}
			return n == want
		}
	}
	name, words := Pattern{Command: "svcount.sh"}, Pattern{Command: "/bin/sh", Args: []string{program, "b c"}}
	if !is(name, 0)() {
		t.Fatal("it runs already")
	}
	var ends []func()
	for _, args := range [][]string{nil, {"b c"}} {
		cmd := exec.Command(program, args...)
		in, err := cmd.StdinPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		ends = append(ends, func() { _ = in.Close() })
		t.Cleanup(func() { _ = in.Close(); _ = cmd.Wait() }) // it ends with an error, and is a zombie until then
	}
	await.That(t, "two run", is(name, 2))
	await.That(t, "one of them with an argument", is(words, 1))
	ends[1]()
	await.That(t, "one runs", is(name, 1))
	await.That(t, "none with an argument", is(words, 0))
	ends[0]()
}

func BenchmarkCount(b *testing.B) {
	for b.Loop() {
		if _, err := (Pattern{Command: "nginx"}).Count(); err != nil {
			b.Fatal(err)
		}
	}
}

// TestCountErrors: only the end of a process, or that it is hidden, makes it not count. Any other error is no count.
func TestCountErrors(t *testing.T) {
	for _, tt := range []struct {
		file  string
		err   error
		want  int
		fails bool
	}{
		{"", nil, 2, false},
		{"7/comm", syscall.ENOENT, 1, false},
		{"7/comm", syscall.ESRCH, 1, false},
		{"7/comm", syscall.EPERM, 1, false},
		{"7/status", syscall.ENOENT, 1, false},
		{"7/comm", syscall.EMFILE, 0, true},
		{"7/status", syscall.ENOMEM, 0, true},
	} {
		n, err := Pattern{Command: "nginx"}.count([]string{"7", "8", "self"}, func(path string) ([]byte, error) {
			if path == "/proc/"+tt.file {
				return nil, tt.err
			}
			return []byte("nginx\n"), nil
		})
		if n != tt.want || (err != nil) != tt.fails {
			t.Errorf("%s: %v: counted %d, %v", tt.file, tt.err, n, err)
		}
	}
	if n, err := (Pattern{Command: "nginx"}).count(nil, os.ReadFile); err == nil {
		t.Errorf("counted %d without /proc", n)
	}
}
