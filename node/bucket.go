package node

import (
	"time"

	"github.com/solovip/solovip/internal/bucket"
	"github.com/solovip/solovip/permission"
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
