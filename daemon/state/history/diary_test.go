package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestDiary: what lasts is noted once, with the time at which it began. A handover is neither an outage nor two holders.
func TestDiary(t *testing.T) {
	d := Diary{}
	var got []string
	for s, holders := range []string{"a", "a", "a", "", "b", "b", "a b", "a", "a", "", "", "", "a b", "a b"} {
		if e, news := d.Look(night.Add(time.Duration(s)*time.Second), "web", strings.Fields(holders)); news {
			got = append(got, fmt.Sprintf("%v %s [%s] [%s]", e.Time.Sub(night), e.What, e.Member, e.Former))
		}
	}
	want := []string{"0s holds [a] []", "4s holds [b] [a]", "7s holds [a] [b]", "9s nobody [] [a]", "12s two holders [a] [b]"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
