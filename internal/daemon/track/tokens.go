package track

import (
	"sync"

	"github.com/solovip/solovip/arbiter"
)

// Tokens has the token of this node's last holding of each claim since the start. The store cannot tell it: a promise stores
// the token of the node that it is for. The zero value is ready to use, by several goroutines.
type Tokens struct {
	tokens sync.Map
	noted  []arbiter.ClaimReport // only for note
}

// Note takes in what this node reports about its claims. Only one goroutine may call it.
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

// token returns the token; 0: this node has not held the claim.
func (h *Tokens) token(claim string) arbiter.Token {
	token, _ := h.tokens.Load(claim)
	t, _ := token.(arbiter.Token)
	return t
}
