package permission

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// TestTokensGoOnUnderAnotherName: a renamed instance gets a higher token than before, after a restart and after
// a reload.
func TestTokensGoOnUnderAnotherName(t *testing.T) {
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeVeto}, Restored{Tokens: map[string]arbiter.Token{"VI_1": 3}}, func(Action) {})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1000, 0)
	k.Start(now)
	take := func(c *Claim, want arbiter.Token) {
		t.Helper()
		if token, ok := c.Take(now, Wish{}); !ok || token != want {
			t.Errorf("%s is taken with token %d (%t), want %d", c.name, token, ok, want)
		}
		k.Learn(c.name, want)
	}
	web := k.Begin("VI_WEB")
	take(web, 4)
	take(k.Begin("VI_2"), 4) // configured claims have their own tokens
	k.Learn("VI_1", 7)       // another node still uses the old name
	take(web, 8)
	k.End("VI_WEB")
	take(k.Begin("VI_1"), 9)
}
