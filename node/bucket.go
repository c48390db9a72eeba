package node

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/bucket"
	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/permission"
	"github.com/solovip/solovip/status"
)

type (
	// AskBucket reads or swaps the object in the bucket. BucketDone follows.
	AskBucket struct{ Operation bucket.Operation }
	// BucketDone is the result.
	BucketDone struct{ Result bucket.Result }
	// BucketTried is the result of the race by which the daemon tests the store at its start. Without an error the store has passed.
	BucketTried struct {
		Err  error
		Lies bool // with Err: the store has ignored a condition
	}
)

func (AskBucket) action()  {}
func (BucketDone) event()  {}
func (BucketTried) event() {}

// applyBucket hands an event to the bucket, if there is one.
func applyBucket(now time.Time, b *permission.Bucket, ev Event) {
	if done, is := ev.(BucketDone); is && b != nil {
		b.Done(now, done.Result)
	} else if tried, is := ev.(BucketTried); is && b != nil {
		b.Tried(tried.Err, tried.Lies)
	}
}

// bucketStatus returns the state of the bucket for the status; nil: there is none.
func bucketStatus(v view) *status.Bucket {
	b := v.n.keeper.Bucket
	if b == nil {
		return nil
	}
	f := bucketFacts(b)
	return &status.Bucket{AnsweredMS: age(v.now, b.Answered()), Votes: f.Why == "", Slow: f.Slow, Why: f.Why}
}

// bucketFacts returns what may be wrong with the bucket; nil: there is none.
func bucketFacts(b *permission.Bucket) *diagnose.Bucket {
	if b == nil {
		return nil
	}
	f := &diagnose.Bucket{Slow: b.Slow()}
	if err := b.Trouble(); err != nil {
		known, _ := errors.AsType[bucket.Trouble](err)
		f.Why, f.Next = err.Error(), cmp.Or(known.Next, "solovip witness setup, which tests the store")
	}
	return f
}

// bucketSays returns the bucket's part of the evidence about a claim.
func bucketSays(s sight, by arbiter.By) fencing.Evidence {
	b := s.n.keeper.Bucket
	e := fencing.Evidence{Source: "bucket", AgeMS: age(s.now, b.Answered()), Says: "it would vote if the other node fell silent"}
	switch holder, renewed := s.permission.Holder(s.now); {
	case b.Trouble() != nil:
		e.Says = "it has no vote, because " + b.Trouble().Error()
	case by == arbiter.ByBucket:
		e.Says = "this node holds the claim by its vote"
	case holder != "" && s.now.Sub(renewed) < bucket.Wait:
		e.Says = holder + " holds the claim by its vote"
	}
	return e
}

// ifBucketLost says what would happen if the bucket failed now.
func ifBucketLost(s sight) string {
	switch alone := len(s.n.peers.unheard(s.now, s.n.keeper.Fresh())) > 0; {
	case s.is(Held) && s.permission.Vouched(s.now):
		return onWord
	case !alone:
		return "nothing changes while both nodes hear each other; nobody holds the claim if one of them fails"
	case s.is(Held):
		return fmt.Sprintf("this node lets go within %v: the other node is not heard and cannot promise", bucket.Hold)
	}
	return "nobody could take the claim: the other node is not heard and cannot promise"
}
