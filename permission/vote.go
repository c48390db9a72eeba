package permission

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// A mesh witness runs a Keeper that holds nothing. It promises claims of which it knows only the names and
// tokens, and votes on who belongs to the cluster.

// Vote answers any request of a node on behalf of a member that holds nothing.
func (k *Keeper) Vote(now time.Time, r arbiter.Request) {
	a := arbiter.Answer{ID: r.ID, From: k.set.Name, To: r.From, Claim: r.Claim}
	switch r.Kind {
	case arbiter.RequestMembers:
		k.AskedMembers(now, r)
		return
	case arbiter.RequestRuns:
		k.Runs.Asked(r)
		return
	case arbiter.RequestPromise:
		c := k.claims[r.Claim]
		if c == nil && len(k.claims) >= maxNames {
			a.Why = "too many claim names: the token of this one could not be stored"
			break
		}
		if c == nil {
			c = k.Begin(r.Claim)
		}
		c.Promise(now, r, 0)
		return
	case arbiter.RequestReleased:
		k.Learn(r.Claim, r.Token)
		ReleasedFormer(k, r)
		a.Yes = true
	case arbiter.RequestHolds, arbiter.RequestHandover:
		a.Token, a.Why = k.tokensOf(r.Claim).known, "a witness holds nothing"
	default:
		a.Why = "this version does not know the request"
	}
	k.emit(Reply{a})
}

// Stored handles the result of a StoreToken.
func (k *Keeper) Stored(now time.Time, s StoreToken, err error) {
	t := k.tokensOf(s.Claim)
	if err != nil {
		t.storing = 0
	}
	if c := k.claims[s.Claim]; c != nil {
		c.Stored(now, s, err)
	} else if err == nil {
		t.stored = max(t.stored, s.Token)
	}
}

// Remember writes tokens to disk that this member has heard of, so that a node that was away can learn them here.
func (k *Keeper) Remember() {
	for _, name := range slices.Sorted(maps.Keys(k.tokens)) {
		if t := k.tokens[name]; t.known > max(t.stored, t.storing) {
			t.storing = t.known
			k.emit(StoreToken{Claim: name, Token: t.known, Bind: k.bound})
		}
	}
}

// Abstains reports whether this member's vote is needed for majorities, and it promises nothing yet: a promise of its previous run may
// still bind it.
func (k *Keeper) Abstains(now time.Time) bool {
	return k.Voting() && k.promises != nil && now.Before(k.promises.freeAt())
}
