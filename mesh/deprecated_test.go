package mesh

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestLoadKeyReadsOneKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "mesh.key")
	if _, err := LoadKey(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a file: %v", err)
	}
	key := bytes.Repeat([]byte{7}, keyBytes)
	if err := WriteKey(path, key); err != nil {
		t.Fatal(err)
	}
	if got, err := LoadKey(path); err != nil || !bytes.Equal(got, key) {
		t.Errorf("got %x, %v", got, err)
	}
	keys := OneKey(key)
	for step := range 3 {
		var err error
		if keys, err = keys.Turn(rand.Reader); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, keys.Text(), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := LoadKey(path); err == nil {
			t.Errorf("after step %d of a change one key was returned", step+1)
		}
	}
}
