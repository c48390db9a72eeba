package durable

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/solovip/solovip/internal/disk/format"
)

type counter struct {
	Count int `json:"count"`
}

func TestJSONOfANewerRelease(t *testing.T) {
	path := filepath.Join(t.TempDir(), "counter.json")
	put := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	has := func(want string) {
		t.Helper()
		if text, err := os.ReadFile(path); err != nil || string(text) != want {
			t.Errorf("the file has %s, %v; want %s", text, err, want)
		}
	}
	put(`{"count":1,"later":true}`)
	if err := ReplaceJSON(path, counter{2}, 0o600); err != nil {
		t.Fatal(err)
	}
	has(`{"count":2,"later":true,"format":3}`)

	const newer = `{"count":1,"format":99}`
	put(newer)
	for i, err := range []error{ReadJSON(path, &counter{}), WriteJSON(path, counter{}, 0o600), ReplaceJSON(path, []counter{}, 0o600), RemoveJSON(path)} {
		if !format.Refused(err) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	has(newer)
}
