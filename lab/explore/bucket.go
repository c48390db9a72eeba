package explore

import (
	"strconv"
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness/bucket"
)

// objectStore is the bucket of a pair in mode quorum.
type objectStore struct {
	world  *World
	off    bool
	object bucket.Object
}

func (s *objectStore) due() time.Time { return never }

func (s *objectStore) tick() {}

func (s *objectStore) poll() {}

func (s *objectStore) owes(*host) bool { return false }

func (s *objectStore) turns() []turn {
	if s.off {
		return []turn{{kind: start, a: w1}}
	}
	return []turn{{kind: crash, a: w1}, {kind: wipe, a: w1}}
}

func (s *objectStore) take(t turn) {
	if s.off = t.kind == crash; t.kind == wipe {
		s.world.check.Unrecorded(claimName, s.object.Record.Claims[claimName].Token)
		s.world.check.Forgot()
		s.object = bucket.Object{}
	}
}

// receive carries out a read or a swap.
func (s *objectStore) receive(m message) {
	op, ok := m.what.(bucket.Operation)
	if !ok || s.off {
		return
	}
	r := bucket.Result{ID: op.ID, Conflict: op.Write != nil && op.If != s.object.Version}
	if op.Write != nil && !r.Conflict {
		s.object = bucket.Object{Version: versionPrefix + strconv.FormatUint(op.Write.Stamp, 10), Record: *op.Write}
		s.world.note("the bucket has a record of %s: %s, %v", op.Write.Node, op.Write.Purpose, op.Write.Claims)
	}
	if !r.Conflict {
		r.Object = s.object
	}
	s.world.send(message{from: w1, to: m.from, run: m.run, what: node.BucketDone{Result: r}}, latency)
}

// versionPrefix stands before the stamp in a version of the object. The digest knows a version by it.
const versionPrefix = "version "
