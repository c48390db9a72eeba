package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/node"
)

func TestFindingsFollowTheUnits(t *testing.T) {
	var load string
	var posted []string
	test := unitTest{
		ask: func(context.Context, []string) ([]unitState, error) {
			if load == "" {
				return nil, errors.New("no answer")
			}
			return []unitState{{"db", "loaded"}, {"web", load}}, nil
		},
		post: func(ev node.Event) {
			if result, is := ev.(node.Rehearsed); is {
				posted = append(posted, fmt.Sprint(result.Err == nil))
			} else {
				posted = append(posted, fmt.Sprint(ev))
			}
		},
	}
	both := map[string][]string{"db": {"A"}, "web": {"B"}}
	for _, step := range []struct {
		what, load string
		units      map[string][]string
		want       string
	}{
		{"masked", "masked", both, "{unit-masked map[B:web]} false"},
		{"systemd is mute", "", both, "false"},
		{"unmasked", "loaded", both, "{unit-masked map[]} true"},
		{"deleted", "not-found", both, "{unit-not-loaded map[B:web]} false"},
		{"no longer guarded", "", nil, "{unit-not-loaded map[]}"},
	} {
		load, posted = step.load, nil
		test.round(t.Context(), &plan{units: step.units})
		if got := strings.Join(posted, " "); got != step.want {
			t.Errorf("%s: posted %q, want %q", step.what, got, step.want)
		}
	}
}
