package etcd

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// etcd keeps each revision until somebody compacts, and by default nobody does. A renewal takes 226 bytes, so one pair of nodes fills the
// default quota of 2 GiB with 9.5 million revisions, in 39 days. etcd then refuses the writes of all its clients.
const (
	// neverCompacted is how many revisions show that nobody compacts, if the first one is still there: two days of a pair.
	neverCompacted = 500_000
	// tooLong is the same for an etcd that was compacted once: 16 days of a pair.
	tooLong = 4_000_000
	// keptRevisions is what Compact leaves for those who watch the etcd: ten hours of a pair, and 23 MB.
	keptRevisions = 100_000
)

// History says how much of its past an etcd keeps.
type History struct {
	Revision int64 // the present one
	Whole    bool  // it has never been compacted
	Long     bool  // it keeps so many revisions that it is going to fill up
}

// History finds out how much of its past the etcd keeps. It only reads this cluster's records.
func (c *Client) History(ctx context.Context) (History, error) {
	e, _, _ := c.endpoint()
	h, err := historyOf(ctx, e.client.ActiveConnection(), c.prefix)
	if err != nil {
		return h, fmt.Errorf("witness %s: cannot read etcd's revision history: %s", e.url, plain(err))
	}
	return h, nil
}

func historyOf(ctx context.Context, conn *grpc.ClientConn, prefix string) (h History, err error) {
	keeps := func(revision int64) (bool, error) {
		resp, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte(prefix), Revision: revision, CountOnly: true}, grpc.WaitForReady(true))
		if says(err, rpctypes.ErrGRPCCompacted) {
			return false, nil
		}
		h.Revision = max(h.Revision, resp.GetHeader().GetRevision())
		return err == nil, err
	}
	if _, err := keeps(0); err != nil { // 0 is the present one
		return h, err
	}
	if h.Whole, err = keeps(1); err != nil || h.Whole {
		h.Long = h.Whole && h.Revision > neverCompacted
		return h, err
	}
	if h.Revision > tooLong {
		h.Long, err = keeps(h.Revision - tooLong)
	}
	return h, err
}

// Compact drops the old revisions of an etcd with this history. That concerns all its clients, so it needs an operator's word.
func (c *Client) Compact(ctx context.Context, h History) error {
	oldest := h.Revision - keptRevisions
	if oldest <= 1 {
		return nil
	}
	e, _, _ := c.endpoint()
	kv := pb.NewKVClient(e.client.ActiveConnection())
	// Look first: solovip's own witness compacts by itself, and would log the request as an intrusion.
	_, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte(c.prefix), Revision: oldest - 1, CountOnly: true}, grpc.WaitForReady(true))
	if err == nil {
		_, err = kv.Compact(ctx, &pb.CompactionRequest{Revision: oldest})
	}
	if err != nil && !says(err, rpctypes.ErrGRPCCompacted) { // somebody else has done it
		return fmt.Errorf("witness %s: cannot compact etcd's revision history: %s", e.url, plain(err))
	}
	return nil
}
