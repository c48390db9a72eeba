package launch

import (
	"fmt"
	"io/fs"
	"testing"
)

func TestOrdinaryUsersLearnWhoMay(t *testing.T) {
	for _, c := range []struct {
		err  error
		uid  int
		want string
	}{
		{fs.ErrPermission, 1000, ": run this as root"},
		{fmt.Errorf("read it: %w: only root may", fs.ErrPermission), 1000, ""},
		{fs.ErrPermission, 0, ""},
		{fs.ErrNotExist, 1000, ""},
	} {
		if got := asRoot(c.err, c.uid); got != c.want {
			t.Errorf("%v, user %d: %q, want %q", c.err, c.uid, got, c.want)
		}
	}
}
