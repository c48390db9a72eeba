package etcd

import (
	"context"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/witness"
)

// watchPause is the pause between two attempts to watch.
const watchPause = 250 * time.Millisecond

// Watch delivers each change of a record as soon as etcd reports it, until ctx ends. It returns the error of
// ctx. The first Observation is complete, and so is the first one after each interruption, so nothing is
// missed. The others have only what changed; a deleted record has version 0.
//
// deliver is called from one goroutine and should be quick. An answer of Do may be newer than an Observation
// that is delivered after it: compare the versions.
func (c *Client) Watch(ctx context.Context, deliver func(witness.Observation)) error {
	for {
		if out, err := c.Do(ctx, witness.Swap{}); err == nil {
			deliver(out.Observation)
			c.follow(ctx, out.Observation, deliver)
		}
		// The reason need not be logged: Do reports the same trouble.
		if !wait.Pause(ctx, watchPause) {
			return ctx.Err()
		}
	}
}

// follow delivers changes after the given observation, until the stream breaks, the client changes to another
// endpoint, or ctx ends.
func (c *Client) follow(ctx context.Context, from witness.Observation, deliver func(witness.Observation)) {
	// Without this, an etcd member that has lost its leader would stay silent for ever.
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	e, _, moved := c.endpoint()
	go func() {
		select {
		case <-moved:
			cancel()
		case <-ctx.Done():
		}
	}()
	stream, err := pb.NewWatchClient(e.client.ActiveConnection()).Watch(ctx)
	if err != nil {
		return
	}
	err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: []byte(c.prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(c.prefix)), StartRevision: from.Revision + 1,
	}}})
	for err == nil {
		var resp *pb.WatchResponse
		if resp, err = stream.Recv(); err != nil {
			return
		}
		if resp.Canceled || resp.Header.GetClusterId()^c.id != from.ClusterID {
			return
		}
		if len(resp.Events) > 0 {
			deliver(c.changes(resp))
		}
	}
}

// changes converts the events of a watch to an Observation. It leaves out records that cannot be read: Do logs them.
func (c *Client) changes(resp *pb.WatchResponse) witness.Observation {
	o := witness.Observation{
		ClusterID: resp.Header.GetClusterId() ^ c.id, Revision: resp.Header.GetRevision(),
		Nodes:  map[string]witness.Versioned[witness.NodeRecord]{},
		Claims: map[string]witness.Versioned[witness.ClaimRecord]{},
	}
	for _, e := range resp.Events {
		if e.Type != mvccpb.Event_DELETE {
			c.values.note(e.Kv, true)
			_ = c.add(&o, e.Kv)
			continue
		}
		key := strings.TrimPrefix(string(e.Kv.Key), c.prefix)
		if node, ok := strings.CutPrefix(key, witness.NodeKey("")); ok {
			o.Nodes[node] = witness.Versioned[witness.NodeRecord]{}
		} else if claim, ok := strings.CutPrefix(key, witness.ClaimKey("")); ok {
			o.Claims[claim] = witness.Versioned[witness.ClaimRecord]{}
		}
	}
	return o
}
