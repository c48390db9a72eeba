package launch

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// systemd starts a service again at once. The second time in a row that the same configuration has errors, the service waits, until somebody
// stops or restarts it, or changes a file.
func TestARefusedServiceRests(t *testing.T) {
	signals := make(chan os.Signal)
	opt := Options{RunDir: t.TempDir(), File: filepath.Join(t.TempDir(), "solovip.conf")}
	included := filepath.Join(filepath.Dir(opt.File), "more.conf")
	write := func(path, text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(opt.File, "include "+included+"\n")
	write(included, "cluster {\n")
	restAfterRefusal(opt.RunDir, opt.File, signals)
	rests := func() chan bool {
		ended := make(chan bool, 1)
		go func() { ended <- restAfterRefusal(opt.RunDir, opt.File, signals) }()
		return ended
	}
	ended := rests()
	select {
	case signals <- syscall.SIGTERM: // somebody waits for it
		<-ended
	case <-ended:
		t.Error("the second time it does not wait")
	}
	mark, before := filepath.Join(opt.RunDir, "refused"), time.Now().Add(-time.Second)
	if err := os.Chtimes(mark, before, before); err != nil {
		t.Fatal(err)
	}
	ended = rests()
	await.That(t, "it waits", func() bool {
		info, err := os.Stat(mark)
		return await.Seen(t, err) == nil && info.ModTime().After(before)
	})
	write(included, "cluster main {\n")
	select {
	case changed := <-ended:
		if !changed {
			t.Error("a change of a file is no reason to try again")
		}
	case <-time.After(refusalRest / 2):
		t.Error("it goes on waiting after a change of a file")
	}
	write(included, "cluster other {\n")
	begun := time.Now()
	if restAfterRefusal(opt.RunDir, opt.File, nil); time.Since(begun) > refusalRest/2 {
		t.Error("another error is not told at once")
	}
}
