package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"testing/fstest"
)

func TestTagAndVersionHaveToAgree(t *testing.T) {
	const file = "cmd/solovip/version.go"
	top, err := root()
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(filepath.Join(top, file))
	if err != nil {
		t.Fatal(err)
	}
	number := regexp.MustCompile(`\d+\.\d+\.\d+(~dev)?`)
	for _, c := range []struct {
		tag, version string
		published    bool
	}{
		{"v1.2.0", "1.2.0", true},
		{"v1.2.1", "1.2.0", false},
		{"v1.2.0-rc1", "1.2.0", false},
		{"1.2.0", "1.2.0", false},
		{"v1.2.0", "1.2.0~dev", false},
		{"v1.2.0~dev", "1.2.0~dev", false},
		{"v", "", false},
		{"", "1.2.0", false},
	} {
		check := exec.Command(filepath.Join(top, ".ci/check-tag"), c.tag)
		check.Dir = t.TempDir()
		if err := os.CopyFS(check.Dir, fstest.MapFS{file: {Data: number.ReplaceAll(source, []byte(c.version))}}); err != nil {
			t.Fatal(err)
		}
		if out, err := check.CombinedOutput(); (err == nil) != c.published {
			t.Errorf("%+v: %v: %s", c, err, out)
		}
	}
}
