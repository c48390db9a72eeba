package mesh

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestKeyFileRoundTrip(t *testing.T) {
	path := filepath.Join(t.TempDir(), "mesh.key")
	key, err := NewKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Umask(unix.Umask(0)) // the file's mode must not depend on the umask
	if err := WriteKey(path, key); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v; want 0600", info.Mode(), err)
	}
	got, err := LoadKeys(path)
	if err != nil || !reflect.DeepEqual(got, OneKey(key)) {
		t.Errorf("LoadKeys: %v; the key came back: %v", err, bytes.Equal(got.Seal, key))
	}

	if err := WriteKey(path, make([]byte, keyBytes)); err == nil || !strings.Contains(err.Error(), "will not be overwritten") {
		t.Errorf("WriteKey over a key: %v", err)
	}
	if got, err := LoadKeys(path); err != nil || !bytes.Equal(got.Seal, key) {
		t.Errorf("the key did not survive: %v", err)
	}
}

func TestNewKeyNeedsRandomness(t *testing.T) {
	if _, err := NewKey(strings.NewReader("short")); err == nil {
		t.Error("a key from five bytes")
	}
}

func TestLoadKeyRefuses(t *testing.T) {
	good := base64.StdEncoding.EncodeToString(make([]byte, keyBytes)) + "\n"
	for _, row := range []struct {
		name, text string
		mode       os.FileMode
		want       string
	}{
		{"readable by the group", good, 0o640, "chmod 600"},
		{"readable by all", good, 0o604, "chmod 600"},
		{"empty", "", 0o600, "the file contains no key"},
		{"only comments", "# a key\n\n", 0o600, "the file contains no key"},
		{"not base64", "# a key\nsecret!\n", 0o600, "line 2: the key is not valid base64"},
		{"too short", "c2VjcmV0\n", 0o600, "line 1: the key is 6 bytes long"},
		{"two keys", good + good, 0o600, "line 2: an earlier line already defines this key"},
		{"two next keys", good + "next " + good + "next " + good, 0o600, "line 3: an earlier line already defines this key"},
		{"another word", good + "old " + good, 0o600, "line 2: unexpected text next to the key"},
		{"a step that is no number", good + "step two", 0o600, `line 2: the value after "step"`},
		{"no key in use", "next " + good, 0o600, "the file contains no key"},
	} {
		t.Run(row.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "mesh.key")
			if err := os.WriteFile(path, []byte(row.text), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Chmod(path, row.mode); err != nil {
				t.Fatal(err)
			}
			_, err := LoadKeys(path)
			if err == nil || !strings.Contains(err.Error(), row.want) || !strings.Contains(err.Error(), path) {
				t.Errorf("got %v, want an error with the path and %q", err, row.want)
			}
			if err != nil && (strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "c2Vj")) {
				t.Errorf("the error shows the file's text: %v", err)
			}
		})
	}
	t.Run("missing", func(t *testing.T) {
		if _, err := LoadKeys("/nonexistent/mesh.key"); err == nil || !strings.Contains(err.Error(), "solovip keygen") {
			t.Errorf("got %v, want the remedy", err)
		}
	})
	t.Run("a pipe", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "pipe")
		if err := unix.Mkfifo(path, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := LoadKeys(path); err == nil || !strings.Contains(err.Error(), "regular file") {
			t.Errorf("got %v", err)
		}
	})
}

// TestKeyChangesWhileMembersTalk: the members get the keys of each step one after the other, and hear each other all the time. In
// the end the first key opens nothing.
func TestKeyChangesWhileMembersTalk(t *testing.T) {
	all := startAll(t, "lb01", "lb02", "w1")
	first := OneKey(testKey)
	keys, before := first, all[0].seal.close(envelope{contents: word})
	for keys.Turning() || keys.Fingerprint() == first.Fingerprint() {
		next, err := keys.Turn(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		read, err := ParseKeys(next.Text())
		if err != nil || !reflect.DeepEqual(read, next) {
			t.Fatalf("the keys do not come back from their file: %v", err)
		}
		keys = next
		for _, changed := range all {
			if err := changed.Use(keys); err != nil {
				t.Fatal(err)
			}
			for _, m := range all {
				mark := m.mark()
				for _, p := range m.cfg.Peers {
					m.await(t, mark, m.cfg.Name+" hears "+p.Name, report(p.Name, ""))
				}
			}
		}
	}
	for _, m := range all {
		if n := m.Counts().WrongKey; n != 0 {
			t.Errorf("%s could not read %d messages", m.cfg.Name, n)
		}
		_, _, sealed, err := readAddress(before)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.seal.open(sealed); !errors.Is(err, errWrongKey) {
			t.Errorf("%s still understands the first key: %v", m.cfg.Name, err)
		}
		if err := m.Use(OneKey(make([]byte, keyBytes))); err == nil {
			t.Errorf("%s takes the key of another cluster", m.cfg.Name)
		}
	}
}

func FuzzParseKeys(f *testing.F) {
	f.Add(OneKey(make([]byte, keyBytes)).Text())
	f.Add([]byte("\r\n#"))
	f.Add([]byte("next\nformer x\nfirst first first"))
	f.Fuzz(func(t *testing.T, b []byte) {
		keys, err := ParseKeys(b)
		if (err == nil) != (len(keys.Seal) == keyBytes && len(keys.First) == keyBytes) {
			t.Fatalf("a key of %d bytes, error %v", len(keys.Seal), err)
		}
		if err == nil {
			if again, err := ParseKeys(keys.Text()); err != nil || !reflect.DeepEqual(again, keys) {
				t.Errorf("written and read again they are others: %v", err)
			}
		}
	})
}
