package permission

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// This file connects the fencing tokens, which package tokens keeps (S10), to the Keeper and its claims.

// Learn notes the token of a holding that was heard of.
func (k *Keeper) Learn(claim string, token arbiter.Token) { k.tokens.Learn(claim, token) }

// learnAll notes the tokens and limits in the witness's records, even if the records count for nothing else. known says that the
// claims in it are known already.
func (k *Keeper) learnAll(o witness.Observation, known bool) {
	for name, v := range o.Nodes {
		k.starts[name] = v.Record.Incarnation
		k.Runs.learnFrom(k.Runs.recorded, name, v.Record.Runs)
	}
	if known {
		return
	}
	for name, v := range o.Claims {
		k.Learn(name, v.Record.Token)
		if v.Record.Holder != k.set.Name {
			k.learnLimit(name, "the witness", time.Duration(v.Record.GuardMS)*time.Millisecond)
		}
	}
}

// LastStart returns the newest incarnation of a node that the witness has shown; 0: none.
func LastStart(k *Keeper, node string) uint64 { return k.starts[node] }

// Known returns the highest token of any holding that was ever heard of.
func (c *Claim) Known() arbiter.Token { return c.tokens.Known() }

// Highest returns the highest token that was heard of or that somebody may hold with.
func (c *Claim) Highest() arbiter.Token { return c.tokens.Highest() }

// floor returns the token that the next holding must exceed. It includes the tokens of claims that are not
// configured here: one of them may be this claim under an earlier name, and a storage that checks tokens
// refuses a lower one.
func (c *Claim) floor() arbiter.Token {
	k := c.k
	floor := max(c.Highest(), k.tokens.HighestUnconfigured())
	for _, thing := range c.things {
		for _, other := range k.in[thing] { // while a reload moves it, its old claim is still there
			floor = max(floor, other.Highest())
		}
	}
	return floor
}

// Durable returns the highest token on this node's disk.
func (c *Claim) Durable() arbiter.Token { return c.tokens.Stored() }

// Spend says that the holding with the token has ended.
func (c *Claim) Spend(token arbiter.Token) { c.tokens.Spend(token) }

// Outdated reports whether this node must not start a holding with the token, because one at least as high is known.
func (c *Claim) Outdated(now time.Time, token arbiter.Token) bool {
	return c.tokens.Outdated(token, c.leased(now))
}

// Store writes the token to disk. Stored has to be called with the result.
func (c *Claim) Store(token arbiter.Token) {
	c.tokens.BeginWrite(token)
	c.k.emit(StoreToken{Claim: c.name, Token: token, Bind: c.k.bindToStore()})
}

// reply is an answer that may be sent when its token and the time that it binds are on disk.
type reply struct {
	answer arbiter.Answer
	token  arbiter.Token
}

// Stored handles the result of a StoreToken and sends the answers that waited for it. It drops answers to nodes
// that have given the promise back in the meantime.
func (c *Claim) Stored(now time.Time, s StoreToken, err error) {
	if err != nil {
		c.tokens.WriteFailed()
		c.k.ahead.next = now.Add(aheadRetry)
	} else {
		c.tokens.Written(s.Token)
		c.k.storedThisRun = max(c.k.storedThisRun, s.Bind)
		c.k.storedAnyRun = max(c.k.storedAnyRun, c.k.storedThisRun)
	}
	waiting := c.replies[:0]
	for _, r := range c.replies {
		switch {
		case c.k.promises.To(now, c.name).Node != r.answer.To:
		case err != nil && r.token == s.Token:
			r.answer.Yes, r.answer.Bind, r.answer.Why = false, 0, fmt.Sprintf("the fencing token cannot be stored: %v", err)
			c.k.emit(Reply{r.answer})
		case r.token <= c.tokens.Stored() && r.answer.Bind <= c.k.storedThisRun:
			c.k.emit(Reply{r.answer})
		default:
			waiting = append(waiting, r)
		}
	}
	c.replies = waiting
}
