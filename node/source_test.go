package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/status"
)

// keySwitch is a source of permission that the product does not have: a key on the rack that points to one node at most.
type keySwitch struct {
	grant.Passive
	points string
	until  time.Time
}

const (
	theKey = "key switch"
	byKey  = arbiter.By(100)
)

func (k *keySwitch) Begin(string) grant.Permit { return k }

func (k *keySwitch) State(time.Time) grant.State { return grant.State{Name: theKey} }

func (k *keySwitch) Could(_ time.Time, o grant.Outlook) grant.Chance {
	if k.points != o.Node || slices.Contains(o.Lost, theKey) {
		return grant.Chance{Text: "the key does not point to " + o.Node}
	}
	return grant.Chance{By: byKey, Text: "by the key", After: grant.Window{Soonest: time.Second, Latest: 2 * time.Second}}
}

func (k *keySwitch) Obtain(now time.Time, _ grant.Wish) (enough bool) {
	if k.points == "n1" {
		k.until = now.Add(2 * time.Second)
	}
	return k.points == "n1"
}

func (k *keySwitch) Take(now time.Time, _ grant.Wish, next arbiter.Token) (arbiter.Token, bool) {
	return next, k.until.After(now)
}

func (k *keySwitch) Renew(now time.Time, h grant.Holding) grant.Holding {
	h.Enough = k.Obtain(now, grant.Wish{})
	return h
}

func (k *keySwitch) Grant(time.Time) grant.Grant { return grant.Grant{Until: k.until, By: byKey} }

func (k *keySwitch) GiveBack(time.Time, string) { k.until = time.Time{} }

func (k *keySwitch) Evidence(time.Time, arbiter.By) []fencing.Evidence {
	return []fencing.Evidence{{Source: theKey, Says: "points to " + k.points}}
}

// A pair in mode quorum cannot fail over by itself. With an additional source of permission it can, and the status says so.
func TestAnotherSource(t *testing.T) {
	key, cfg := &keySwitch{points: "nobody"}, defaultConfig()
	cfg.source = key
	if err := settings(&cfg, []string{"mode=quorum", "peers=n2"}); err != nil {
		t.Fatal(err)
	}
	w, err := newWorld(cfg)
	if err != nil {
		t.Fatal(err)
	}
	run := scriptRun{w: w}
	after := func(commands string) status.Claim {
		t.Helper()
		for line := range strings.Lines(commands) {
			if err := run.Command(line); err != nil {
				t.Fatal(err)
			}
		}
		return w.node.Snapshot(w.now).Claims[0]
	}
	want := func(what, got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %q, want %q", what, got, want)
		}
	}

	c := after(backupScene)
	want("the backup is blocked by", c.Next[0].Blocked, "the key does not point to n1, and the vote of n2 would be missing")
	key.points = "n1"
	c = after("run 1s")
	want("the backup is blocked by", c.Next[0].Blocked, "")
	want("if n2 is lost", c.IfLost[1].Follows, "n1 takes the VIP after 1.0 s to 2.0 s")

	c = after("peer n2 silent\nadvert n2 off\nrun 10s")
	want("after the loss of n2 the holder is", c.Holder, "n1")
	want("the evidence", c.Evidence[0].Says, "points to n1")
	want("if the peers are lost", c.PeersLost, "this node keeps the VIP by the key")
	want("the last loss is that of", c.IfLost[2].Member, theKey)
	want("if that is lost", c.IfLost[2].Follows,
		"n1 releases the VIP within 2.8 s: the key does not point to n1, and the vote of n2 would be missing")

	key.points = "nobody"
	want("without the key the holder is", after("run 3s").Holder, "")
}
