package peering

import (
	"errors"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness/bucket"
	"github.com/solovip/solovip/witness/s3store"
)

// AskBucket sends an operation to the bucket in the background, and posts the result.
func (p *Cluster) AskBucket(op bucket.Operation) {
	p.bg.Go(func() { p.bg.Post(node.BucketDone{Result: p.store.Do(p.bg.Ctx, op)}) })
}

// tryBucket tests whether the object store really enforces conditional writes. The bucket's vote depends on that, because otherwise both
// nodes could write and win the vote (rule S31 in docs/internals/safety.md). A store that ignores the conditions is said to "lie". The test
// is repeated until it has a clear result, and each outcome is posted to the node.
func (p *Cluster) tryBucket(self string) {
	for {
		err := p.store.Race(p.bg.Ctx, self)
		_, lies := errors.AsType[s3store.Lie](err)
		p.bg.Post(node.BucketTried{Err: err, Lies: lies})
		if err == nil || lies || !wait.Pause(p.bg.Ctx, bucket.ReadEvery) {
			return
		}
	}
}
