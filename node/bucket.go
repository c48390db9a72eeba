package node

import (
	"github.com/solovip/solovip/internal/bucket"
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
