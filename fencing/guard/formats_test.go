package guard

import (
	"os"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/disk/format"
)

func TestRunFileOfANewerRelease(t *testing.T) {
	p := newPlace(t)
	file := p.path("guard-web.json")
	boot, err := bootID()
	check(t, err)
	check(t, os.WriteFile(file, []byte(`{"name":"web","boot":"`+boot+`","later":1}`), 0o600))
	rec, err := loadRecord(file)
	check(t, err)
	check(t, rec.save(file))
	if text, _ := os.ReadFile(file); !strings.Contains(string(text), `"later": 1`) || strings.Contains(string(text), "format") {
		t.Errorf("it has to keep the field, and stay without a number: %s", text)
	}

	const newer = `{"name":"web","format":99}`
	check(t, os.WriteFile(file, []byte(newer), 0o600))
	guards, err := Adopt(p.dir, nil, nil, nil)
	saveErr := rec.save(file)
	if text, _ := os.ReadFile(file); len(guards) != 0 || !format.Refused(err) || !format.Refused(saveErr) || string(text) != newer {
		t.Errorf("%d guards, the errors %v and %v, and the file %s", len(guards), err, saveErr, text)
	}
}
