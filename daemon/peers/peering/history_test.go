package peering

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/witness/etcd"
)

// longHistory is an etcd that is going to fill up.
type longHistory struct {
	silent, refuses error
	compacted       bool
}

func (l *longHistory) History(context.Context) (etcd.History, error) {
	return etcd.History{Revision: 600_000, Whole: !l.compacted, Long: !l.compacted}, l.silent
}

func (l *longHistory) Compact(context.Context, etcd.History) error {
	l.compacted = l.refuses == nil
	return l.refuses
}

func TestHistoryIsCompactedOnlyWhenTold(t *testing.T) {
	var h History
	witness, log := &longHistory{}, &await.Log{}
	says := func(when, want string) {
		t.Helper()
		h.look(t.Context(), witness, log.Logger())
		got := ""
		for _, p := range h.Problems() {
			got += p.Text + "; " + p.Next
		}
		if !strings.Contains(got, want) || (got == "") != (want == "") || witness.compacted != (want == "") {
			t.Errorf("%s: the problem is %q, want %q; compacted: %t", when, got, want, witness.compacted)
		}
	}
	says("by default", "--auto-compaction-retention")
	witness.silent = errors.New("no answer")
	says("while the etcd is silent", "is not being compacted")
	h.compacts.Store(true)
	witness.silent, witness.refuses = nil, errors.New("permission denied")
	says("if the etcd refuses", "cannot compact etcd's history (permission denied)")
	witness.refuses = nil
	says("with compact on", "")
	if n := strings.Count(log.String(), "keeps growing"); n != 1 {
		t.Errorf("the log tells it %d times: %s", n, log)
	}
}
