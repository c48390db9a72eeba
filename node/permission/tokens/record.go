package tokens

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// Record is what this member knows about the fencing tokens of one claim. Each holding (one period in which one node has the claim) gets a
// higher token than the last, so that storage can reject writes from an earlier holder.
//
// Each token field is the highest token that fits its comment. A run is one start of the daemon.
type Record struct {
	known    arbiter.Token // of any holding that was heard of, or from the disk
	reserved arbiter.Token // may be in use without this member knowing: it was in a request for votes, or was skipped
	held     arbiter.Token // seen in use by a holder during this run; a token on disk may only be from a failed attempt
	spent    arbiter.Token // of a holding of this node that has ended
	writing  arbiter.Token // whose write to disk has begun; a failed write resets it to 0
	stored   arbiter.Token // on disk

	configured bool                     // this member has the claim at present
	stopTimes  map[string]time.Duration // how long the claim's services take to stop, by who has reported it
}

// Known returns the highest token of any holding that was heard of.
func (r *Record) Known() arbiter.Token { return r.known }

// Reserved returns the highest token with which somebody may hold unseen.
func (r *Record) Reserved() arbiter.Token { return r.reserved }

// Held returns the highest token with which a node was seen to hold in this run.
func (r *Record) Held() arbiter.Token { return r.held }

// Stored returns the highest token on disk.
func (r *Record) Stored() arbiter.Token { return r.stored }

// Highest returns the highest token with which anybody may hold.
func (r *Record) Highest() arbiter.Token { return max(r.known, r.reserved) }

// Reserve notes that somebody may hold with the token, so that no new holding gets it.
func (r *Record) Reserve(token arbiter.Token) { r.reserved = max(r.reserved, token) }

// Hold notes that a node holds with the token.
func (r *Record) Hold(token arbiter.Token) { r.held = max(r.held, token) }

// Adopt notes the token of a holding that this node continues from its previous run.
func (r *Record) Adopt(token arbiter.Token) { r.known = max(r.known, token) }

// Spend notes that this node's holding with the token has ended.
func (r *Record) Spend(token arbiter.Token) { r.spent = max(r.spent, token) }

// Superseded reports whether a later holding was seen. A host that wakes from a pause must not go on with such a token.
func (r *Record) Superseded(token arbiter.Token) bool { return token < r.held }

// HasSuccessor reports whether a holding is known that is later than this node's last one.
func (r *Record) HasSuccessor() bool { return r.known > r.spent }

// Outdated reports whether a new holding with this token would repeat a token or go backwards, so that storage could not tell it from an
// earlier holding. leased says that the witness has granted the token.
func (r *Record) Outdated(token arbiter.Token, leased bool) bool {
	if token <= r.spent {
		return true // a late grant: this node has already ended a holding with this token or a higher one
	}
	if leased {
		return token < r.Highest() // equal is fine: the witness's grant has itself raised Highest to this token
	}
	return token <= r.Highest()
}

// Next returns the lowest token that is above floor, and above those of this node's earlier holdings.
func (r *Record) Next(floor arbiter.Token) arbiter.Token { return max(floor, r.spent) + 1 }

// Gap is how many tokens Skip leaves out at least.
const Gap = 1000

// Skip returns a multiple of Gap that is far above floor and above this node's own tokens. It is for a forced takeover: nodes that
// are off may have held with the tokens in between, and nobody who knows can be asked.
func (r *Record) Skip(floor arbiter.Token) arbiter.Token { return (max(floor, r.spent)/Gap + 2) * Gap }

// BeginWrite notes that the token is given to the disk.
func (r *Record) BeginWrite(token arbiter.Token) { r.writing = max(r.writing, token) }

// Written notes that the token is on disk.
func (r *Record) Written(token arbiter.Token) { r.stored = max(r.stored, token) }

// WriteFailed forgets the writes that were begun, so that they are due again.
func (r *Record) WriteFailed() { r.writing = 0 }

// Unwritten reports whether this run has yet to begin writing the known token to disk. An earlier run may have stored it.
func (r *Record) Unwritten() bool { return r.known > r.writing }

// Volatile reports whether a restart would forget the known token: it is neither on disk nor on its way there.
func (r *Record) Volatile() bool { return r.known > max(r.stored, r.writing) }

// Used reports whether this member has stored a token or held with one, and so has done more than hear of the claim.
func (r *Record) Used() bool { return max(r.stored, r.writing, r.spent) > 0 }
