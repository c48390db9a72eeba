package node

import (
	"github.com/solovip/solovip/witness/bucket"
)

// This file has the action and the events by which a node talks to a bucket: an object store that serves a two-node cluster as its third
// voter. The node only passes them between package permission, which decides, and the daemon, which does the I/O.

type (
	// AskBucket tells the daemon to read the object in the bucket, or to replace it by a conditional write. BucketDone follows.
	AskBucket struct{ Operation bucket.Operation }
	// BucketDone reports the result of an AskBucket.
	BucketDone struct{ Result bucket.Result }
	// BucketTried reports the daemon's start-up test of the store, in which conditional writes race each other. A store that lets more
	// than one win could let both nodes hold a VIP. Err is nil if the store has passed.
	BucketTried struct {
		Err  error
		Lies bool // with Err: the store has ignored a condition
	}
)

func (AskBucket) action()  {}
func (BucketDone) event()  {}
func (BucketTried) event() {}
