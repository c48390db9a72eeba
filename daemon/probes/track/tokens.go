package track

import (
	"sync"

	"github.com/solovip/solovip/arbiter"
)

// Tokens remembers, for each claim, the fencing token with which this node has last held the claim since the daemon started. A fencing
// token is a number that grows with each new holder, and tracked scripts get it in SOLOVIP_TOKEN. The token in the state directory cannot
// be used for that, because a node that votes for a peer stores the peer's token there.
//
// The zero value is ready to use, and is safe for concurrent use.
type Tokens struct {
	tokens sync.Map
	noted  []arbiter.ClaimReport // the claims of the last report; only Note uses it
}

// Note records the tokens in this node's latest report. Only one goroutine may call it.
func (h *Tokens) Note(r arbiter.Report) {
	if arbiter.SameClaims(h.noted, r.Claims) {
		return
	}
	h.noted = r.Claims
	for _, c := range r.Claims {
		if c.Holds && h.token(c.Claim) != c.Token {
			h.tokens.Store(c.Claim, c.Token)
		}
	}
}

// token returns the claim's token, or 0 if this node has not held the claim.
func (h *Tokens) token(claim string) arbiter.Token {
	token, _ := h.tokens.Load(claim)
	t, _ := token.(arbiter.Token)
	return t
}
