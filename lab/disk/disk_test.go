package disk_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/solovip/solovip/lab/disk"
)

// TestMain lets the test binary start programs with a slow disk, and be such a program.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "exec" {
		fmt.Fprintln(os.Stderr, disk.Exec(os.Args[2], os.Args[3:]))
		os.Exit(1)
	}
	if len(os.Args) > 1 && os.Args[1] == "write" {
		if err := write(os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// write writes to a file three times, each time durably, and prints how long that took.
func write(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	begin := time.Now()
	for range 3 {
		if _, err := f.WriteString("text\n"); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
	}
	fmt.Println(time.Since(begin).Milliseconds())
	return nil
}

// A stall ends for the write that hangs in it, too.
func TestStallEnds(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	d, err := disk.Listen(filepath.Join(dir, "disk"))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	d.Slow(time.Hour)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, self, "exec", filepath.Join(dir, "disk"), self, "write", filepath.Join(dir, "file"))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for look := time.Tick(time.Millisecond); d.Waits() == 0 && ctx.Err() == nil; {
		<-look
	}
	d.Slow(0)
	if err := cmd.Wait(); err != nil {
		t.Errorf("the write still hangs: %v", err)
	}
}

// A program waits for its slow disk, another program does not, and the written data are there.
func TestSlow(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	socket, file := filepath.Join(dir, "disk"), filepath.Join(dir, "file")
	d, err := disk.Listen(socket)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	took := func(argv ...string) time.Duration {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), self, argv...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v: %s", argv, err, out)
		}
		var ms int
		if _, err := fmt.Sscan(string(out), &ms); err != nil {
			t.Fatalf("%v: %s", argv, out)
		}
		if data, err := os.ReadFile(file); err != nil || string(data) != "text\ntext\ntext\n" {
			t.Errorf("%v wrote %q, %v", argv, data, err)
		}
		return time.Duration(ms) * time.Millisecond
	}
	const delay = 400 * time.Millisecond
	// The real disk may be slow for a moment, too. One quick attempt is enough to show that the program does not wait.
	prompt := func(argv ...string) (got time.Duration) {
		t.Helper()
		const attempts = 10
		for range attempts {
			if got = took(argv...); got < delay {
				break
			}
		}
		return got
	}
	d.Slow(delay)
	if got := took("exec", socket, self, "write", file); got < 3*delay {
		t.Errorf("three slow writes took %v, want %v at least", got, 3*delay)
	}
	if got := d.Waits(); got != 3 {
		t.Errorf("%d waits, want 3", got)
	}
	if got := prompt("write", file); got >= delay || d.Waits() != 3 {
		t.Errorf("three writes past the slow disk took %v, and it was waited for %d times, want 3", got, d.Waits())
	}
	d.Slow(0)
	if got := prompt("exec", socket, self, "write", file); got >= delay {
		t.Errorf("three writes after it took %v", got)
	}
}
