package notify

import (
	"io/fs"
	"testing"
	"time"

	"github.com/solovip/solovip/config/reading"
)

func queueFor(r *Runs, state string) *run {
	r.enter("lane", state)
	return r.queue(time.Time{}, "lane", "VI_1", reading.Command{Text: "/bin/" + state})
}

func TestHowLongAFailureCounts(t *testing.T) {
	for name, tt := range map[string]struct {
		then func(*Runs, *run)
		want int
	}{
		"the state is told again": {func(r *Runs, _ *run) { r.enter("lane", "MASTER") }, 1},
		"it fails again":          {func(r *Runs, _ *run) { r.ended(queueFor(r, "MASTER"), fs.ErrNotExist) }, 1},
		"it succeeds":             {func(r *Runs, _ *run) { r.ended(queueFor(r, "MASTER"), nil) }, 0},
		"the instance is removed": {func(r *Runs, _ *run) { r.remove("lane") }, 0},
		"it ends in the next state": {func(r *Runs, first *run) {
			r.enter("lane", "BACKUP")
			r.ended(first, fs.ErrNotExist)
		}, 0},
	} {
		r := newRuns()
		first := queueFor(r, "MASTER")
		r.ended(first, fs.ErrNotExist)
		tt.then(r, first)
		if got := r.Failed(); len(got) != tt.want {
			t.Errorf("%s: %v, want %d", name, got, tt.want)
		}
	}
}

func TestWhichWaitIsReported(t *testing.T) {
	for _, tt := range []struct {
		states []string
		after  time.Duration
		want   int
	}{
		{[]string{"MASTER", "BACKUP"}, usualWait, 1},
		{[]string{"MASTER", "MASTER", "FAULT", "BACKUP"}, usualWait, 1},
		{[]string{"MASTER", "BACKUP"}, usualWait / 2, 0},
		{[]string{"MASTER", "MASTER"}, time.Hour, 0},
		{[]string{"BACKUP", "FAULT"}, time.Hour, 0},
	} {
		r := newRuns()
		for _, state := range tt.states {
			queueFor(r, state)
		}
		if got := r.Delayed(time.Time{}.Add(tt.after)); len(got) != tt.want {
			t.Errorf("%v after %v: %v, want %d", tt.states, tt.after, got, tt.want)
		}
	}
}
