package peering

import (
	"errors"

	"github.com/solovip/solovip/internal/adapter/s3store"
	"github.com/solovip/solovip/internal/bucket"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/node"
)

// AskBucket sends an operation to the bucket, beside the loop.
func (p *Cluster) AskBucket(op bucket.Operation) {
	p.bg.Go(func() { p.bg.Post(node.BucketDone{Result: p.store.Do(p.bg.Ctx, op)}) })
}

// tryBucket races the store until that has shown whether it lies.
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
