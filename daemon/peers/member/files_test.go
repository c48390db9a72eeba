package member

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// TestCopyWithoutKeys: a file that was read can be left out of the copy.
func TestCopyWithoutKeys(t *testing.T) {
	dir, to, files := t.TempDir(), filepath.Join(t.TempDir(), "copy"), NewFiles()
	conf, key := filepath.Join(dir, "conf"), filepath.Join(dir, "key")
	for _, name := range []string{conf, key} {
		if err := os.WriteFile(name, []byte("text"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := fs.ReadFile(files, name[1:]); err != nil {
			t.Fatal(err)
		}
	}
	if err := files.Write(to, key); err != nil {
		t.Fatal(err)
	}
	if copied, err := os.ReadDir(filepath.Join(to, dir)); err != nil || len(copied) != 1 || copied[0].Name() != "conf" {
		t.Errorf("the copy has %v, %v", copied, err)
	}
}
