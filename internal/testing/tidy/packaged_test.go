package tidy

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestPackagedDocumentsHaveNoBrokenLink checks the copy of the manual that the packages and the tar files contain. A link that works in the
// repository is broken there if its target is not copied too.
func TestPackagedDocumentsHaveNoBrokenLink(t *testing.T) {
	dir := t.TempDir()
	script := exec.CommandContext(t.Context(), "sh", "deploy/package/documents.sh", dir)
	script.Dir = "../../.."
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	tree, err := Load(os.DirFS(dir))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range linksLeadSomewhere(tree) {
		t.Errorf("%s; add the file to deploy/package/documents.sh, or name it without a link", f)
	}
	// The check of the links takes these files for granted.
	for _, name := range otherFiles {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Errorf("%v; add the file to deploy/package/documents.sh", err)
		}
	}
}
