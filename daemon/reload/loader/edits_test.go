package loader

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/node/diagnose"
)

func TestWhatCountsAsAnEdit(t *testing.T) {
	const main = "include cluster.conf\ninclude d/*.conf\n"
	cluster := func(more string) string {
		return string(config.Keep([]byte("cluster edge {\nnode a 127.0.0.1\nnode b 192.0.2.2\n" + more + "insecure on\n}\n")))
	}
	for _, c := range []struct {
		name, file, text string
		reads, edited    bool
	}{
		{"a file beside it", "notes", "x", false, false},
		{"the same text again", "x.conf", main, true, false},
		{"a comment", "x.conf", main + "# x\n", true, true},
		{"a new file for a pattern", "d/new.conf", "# x\n", true, true},
		{"a node that solovip has written", "cluster.conf", cluster("node c 192.0.2.3\n"), true, false},
		{"another line in that file", "cluster.conf", cluster("mesh_port 7000\n"), true, true},
	} {
		dir := t.TempDir()
		write := func(name, text string) {
			path := filepath.Join(dir, name)
			err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path+"~", []byte(text), 0o600),
				os.Rename(path+"~", path))
			if err != nil {
				t.Fatal(err)
			}
		}
		write("x.conf", main)
		write("cluster.conf", cluster(""))
		w := editWatch{load: func(from fs.FS) (*config.Config, *config.Report) {
			return config.Load(filepath.Join(dir, "x.conf"), config.Options{FS: from})
		}}
		files := member.NewFiles()
		cfg, _ := w.load(files)
		w.found.Store(&diagnose.Edit{})
		w.loaded = digestsOf(files, cfg.Cluster)
		w.stamps = files.Stamps()

		write(c.file, c.text)
		reads := w.isDue()
		w.read()
		edited := w.found.Load().File == filepath.Join(dir, c.file)
		if reads != c.reads || edited != c.edited || w.isDue() {
			t.Errorf("%s: reads %v, and again %v; finds %+v", c.name, reads, w.isDue(), *w.found.Load())
		}
	}
}

// TestWatchWaitsForAReload: an edit is not read a second time beside a reload, but is found after one that was refused.
func TestWatchWaitsForAReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "x.conf")
		w := editWatch{reloads: new(atomic.Int32), load: func(from fs.FS) (*config.Config, *config.Report) {
			return config.Load(path, config.Options{FS: from})
		}}
		w.found.Store(&diagnose.Edit{})
		files := member.NewFiles()
		w.load(files)
		if err := os.WriteFile(path, []byte("cluster {\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		w.installed.refusal = new(atomic.Pointer[string])
		w.reloads.Add(1)
		go w.run(t.Context(), files, nil)
		<-time.After(5 * lookEvery)
		during := w.found.Load().File
		w.reloads.Add(-1)
		<-time.After(5 * lookEvery)
		if after := w.found.Load().File; during != "" || after != path {
			t.Errorf("found %q during the reload, and %q after it", during, after)
		}
	})
}
