package ledger

import (
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"

	"github.com/solovip/solovip/fencing"
)

// A newer release has banned this node from one claim with a further field, and from another one in a later format.
func TestLinesOfANewerRelease(t *testing.T) {
	var newer string
	for _, object := range []string{
		`{"id":"1-1","claim":"VI_1","cause":"operator","result":"done","later":true,"format":3}`,
		`{"id":"1-2","claim":["VI_2"],"format":99}`,
	} {
		newer += fmt.Sprintf("%s,\"crc\":\"%08x\"}\n", strings.TrimSuffix(object, "}"), crc32.ChecksumIEEE([]byte(object)))
	}
	dir := t.TempDir()
	if err := os.WriteFile(Path(dir), []byte(newer), 0o600); err != nil {
		t.Fatal(err)
	}
	h := mustRead(t, dir)
	const refusal = ":2: cannot read this record of the fencing history: the data has format 99"
	if ids(h.Records) != "1-1" || len(h.Damaged) != 0 || len(h.Refused) != 1 || !strings.Contains(h.Refused[0], refusal) {
		t.Fatalf("records %s, damaged %v, refused %v", ids(h.Records), h.Damaged, h.Refused)
	}
	cleared := h.Records[0]
	cleared.Cleared = &fencing.Clearing{By: "operator"}
	l := New(Config{Dir: dir}, h)
	defer l.Close()
	appendAll(t, l, cleared)
	text, err := os.ReadFile(Path(dir))
	if added, kept := strings.CutPrefix(string(text), newer); err != nil || !kept || !strings.Contains(added, `"later":true,"format":3,"crc"`) {
		t.Errorf("%v:\n%s", err, text)
	}
	if open := mustRead(t, dir).Open(); len(open) != 0 {
		t.Errorf("still open: %v", open)
	}
}
