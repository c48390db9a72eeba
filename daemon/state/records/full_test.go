package records

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/eventlog"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
)

// On a full disk a node starts again, and stores the tokens of all claims time after time. The status says that the disk is full.
func TestTakeNeedsNoFreeBlock(t *testing.T) {
	t.Parallel()
	needs.Namespaces(t)
	dir, log := t.TempDir(), (&await.Log{}).Logger()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	member.OpenStore(dir, member.Owner{}, log)
	fill := filepath.Join(dir, "fill")
	for token := arbiter.Token(1); token <= 3; token++ {
		if err := os.WriteFile(fill, make([]byte, 2<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
			t.Fatal(err)
		}
		var all []permission.StoreToken
		for i := range arbiter.MaxClaims {
			all = append(all, permission.StoreToken{Claim: fmt.Sprint("a_claim_with_a_long_name_", i), Token: token})
		}
		if err := member.OpenStore(dir, member.Owner{}, log).SetToken(all...); err != nil {
			t.Fatal(err)
		}
		if got, err := member.ReadStored(filepath.Join(dir, "node.json")); err != nil || got.Tokens[all[0].Claim] != token {
			t.Fatalf("the file has token %d, %v; want %d", got.Tokens[all[0].Claim], err, token)
		}
	}
	rec := New(background.New(t.Context(), log, nil), dir)
	rec.Shared = eventlog.New("lb01", dir, log)
	rec.Store = member.OpenStore(dir, member.Owner{}, log)
	rec.Watch(arbiter.ModeLease, t.TempDir())
	told := func(what string, failed bool) {
		await.That(t, what, func() bool {
			written, is := (<-rec.bg.Events).(node.FencingWritten)
			return is && await.Seen(t, (written.Err != nil)) == failed
		})
	}
	told("a warning", true)
	if err := os.Remove(fill); err != nil {
		t.Fatal(err)
	}
	rec.noteRoom()
	told("its end", false)
}
