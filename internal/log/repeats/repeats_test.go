package repeats_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/internal/log/repeats"
	"github.com/solovip/solovip/internal/testing/await"
)

// TestAgainAndAgain: one host is refused each second for 15 minutes, and another one once.
func TestAgainAndAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &await.Log{}
		log := repeats.New(l.Logger(), "host")
		refuse := func(host string, n int) { log.Warn("refused", "host", host, "err", n) }
		begin := time.Now()
		for n := range 900 {
			refuse("a", n)
			if n == 0 {
				refuse("b", n)
			}
			<-time.After(1001 * time.Millisecond) // in virtual time; never at the instant of a sum
		}
		<-time.After(time.Hour)
		refuse("a", 900) // it is news again
		var got []string
		for line := range strings.Lines(l.String()) {
			stamp, text, _ := strings.Cut(line, " ")
			at, err := time.Parse(time.RFC3339, strings.TrimPrefix(stamp, "time="))
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, at.Sub(begin).Round(time.Minute).String()+" "+strings.TrimPrefix(text, "level=WARN msg=refused "))
		}
		want := "0s host=a err=0\n" +
			"0s host=b err=0\n" +
			"10m0s host=a err=599 again=\"599 more times in the last 10 minutes\"\n" +
			"20m0s host=a err=899 again=\"300 more times in the last 10 minutes\"\n" +
			"1h15m0s host=a err=900\n"
		if got := strings.Join(got, ""); got != want {
			t.Errorf("logged\n%swant\n%s", got, want)
		}
	})
}

// TestManyThings: however many senders are forged, the log stays short.
func TestManyThings(t *testing.T) {
	t.Parallel()
	l := &await.Log{}
	log := repeats.New(l.Logger(), "host")
	for n := range 10 * repeats.Limit {
		log.Warn("refused", "host", n)
	}
	log.LogAttrs(t.Context(), slog.LevelError, "another message")
	if lines := strings.Count(l.String(), "\n"); lines > repeats.Limit+2 || !strings.Contains(l.String(), "another message") {
		t.Errorf("%d lines", lines)
	}
}
