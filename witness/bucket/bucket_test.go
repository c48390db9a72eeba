package bucket_test

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/solovip/solovip/witness/bucket"
)

// run is a Pacer with a store that answers after 50 ms.
type run struct {
	bucket.Pacer
	now    time.Time
	object bucket.Object
	ids    uint64
}

// next carries out the next operation.
func (r *run) next(need bucket.Need) bucket.Outcome {
	step, at := r.Next(r.now, need)
	if at.After(r.now) {
		r.now = at
	}
	r.ids++
	var write *bucket.Record
	if step == bucket.Write {
		write = &bucket.Record{Node: r.Node, Stamp: r.ids}
	}
	op := r.Send(r.now, r.ids, write)
	result := bucket.Result{ID: op.ID, Conflict: write != nil && op.If != r.object.Version}
	if write != nil && !result.Conflict {
		r.object = bucket.Object{Version: strconv.FormatUint(r.ids, 10), Record: *write}
	}
	result.Object, r.now = r.object, r.now.Add(50*time.Millisecond)
	out, _ := r.Done(r.now, result)
	return out
}

// untilAlone returns how long it takes until a write lets the node take.
func (r *run) untilAlone() time.Duration {
	begin := r.now
	for r.now.Sub(begin) < time.Minute && !r.next(bucket.Need{Take: true}).Alone {
		continue
	}
	return r.now.Sub(begin)
}

// Whatever happens to the object between two writes of a node, the wait begins anew.
func TestAnotherWriteEndsTheChain(t *testing.T) {
	for name, other := range map[string]bucket.Object{"a write": {Version: "x", Record: bucket.Record{Node: "n2", Stamp: 99}}, "a deletion": {}} {
		r := run{Pacer: bucket.Pacer{Node: "n1"}, now: time.Unix(100, 0)}
		if took := r.untilAlone(); took < bucket.Wait || took > bucket.Wait+200*time.Millisecond {
			t.Fatalf("the first take comes after %v", took)
		}
		r.object = other
		if took := r.untilAlone(); took < bucket.Wait || took > 2*bucket.Wait {
			t.Errorf("after %s the next take comes after %v", name, took)
		}
	}
}

func TestRecordOfALaterRelease(t *testing.T) {
	if _, err := bucket.Decode([]byte(`{"format":99,"needs":99,"node":"n1","stamp":1}`)); err == nil || errors.Is(err, bucket.ErrForeign) {
		t.Errorf("got %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{"node":"n1","stamp":1,"purpose":"holds","claims":{"VI_1":{"token":2,"held":true}}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		r, err := bucket.Decode(text)
		if err != nil {
			return
		}
		again, err := r.Encode()
		if back, backErr := bucket.Decode(again); err != nil || backErr != nil || back.Stamp != r.Stamp {
			t.Errorf("%s becomes %s: %v, %v", text, again, err, backErr)
		}
	})
}

// A write that has arrived without an answer is the node's own. A read shows that, also if a second swap has failed on it.
func TestOwnLateWriteContinuesTheChain(t *testing.T) {
	for _, c := range []struct {
		name     string
		silence  time.Duration
		conflict bool
		goesOn   bool
	}{{"read at once", 0, false, true}, {"after a conflict", 0, true, true}, {"too late to rule out a restored backup", 2 * bucket.Wait, false, false}} {
		r := run{Pacer: bucket.Pacer{Node: "n1"}, now: time.Unix(100, 0)}
		r.untilAlone()
		r.ids++
		write := bucket.Record{Node: "n1", Stamp: r.ids}
		r.Send(r.now, r.ids, &write)
		r.Done(r.now.Add(bucket.Timeout), bucket.Result{ID: r.ids, Err: errors.New("no answer")})
		if r.now = r.now.Add(bucket.Timeout + c.silence); c.conflict {
			r.next(bucket.Need{Take: true}) // it reads the old version
		}
		r.object = bucket.Object{Version: "late", Record: write}
		if took := r.untilAlone(); took < bucket.Wait != c.goesOn {
			t.Errorf("%s: the next take comes after %v", c.name, took)
		}
	}
}
