package peering

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
)

// TestBlockFollows: a node writes who belongs to the cluster into the block that solovip keeps, and into no other one.
func TestBlockFollows(t *testing.T) {
	t.Parallel()
	const block = "cluster edge {\n    node lb01 10.0.0.11\n    node lb02 10.0.0.12\n    witness w1 10.0.0.13\n    insecure on\n}\n"
	at := func(name, addr string) arbiter.Member {
		return arbiter.Member{Name: name, Address: netip.MustParseAddr(addr), Witness: name == "w1"}
	}
	agreed := arbiter.NewMembers(arbiter.ModeQuorum, []arbiter.Member{at("lb01", "10.0.0.11"), at("lb03", "10.0.0.14"), at("w1", "10.0.0.13")})
	for _, kept := range []bool{true, false} {
		file := filepath.Join(t.TempDir(), "solovip.conf")
		text, want := []byte(block), block
		if kept {
			text, want = config.Keep(text), string(config.Keep([]byte(strings.Replace(block, "lb02 10.0.0.12", "lb03 10.0.0.14", 1))))
		}
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second time it is right already
			if written, err := writeNodes(member.Options{File: file}, agreed); err != nil || written != kept {
				t.Errorf("kept %v: written %v, %v", kept, written, err)
			}
		}
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("others may read the file now: %v", err)
		}
		if got, err := os.ReadFile(file); err != nil || string(got) != want {
			t.Errorf("%v: the file is now\n%s\nwant\n%s", err, got, want)
		}
	}
}
