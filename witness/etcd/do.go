package etcd

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/witness"
)

// roundPause is the pause before all endpoints are tried again, after none could be reached.
const roundPause = 50 * time.Millisecond

// Do sends one Swap and returns when it is answered or refused, but no later than the deadline of ctx, or without
// one Config.Timeout. An empty Swap only reads.
//
// If the error is ErrRefused, the Swap has not taken effect and will not. After any other error it may have
// taken effect, or may do so later.
//
// If an endpoint cannot be reached, is a learner or says that it is overloaded, the same call tries the next one. Any other Swap that
// was sent is never sent to another endpoint, because it might then take effect twice; the next call uses the next endpoint.
func (c *Client) Do(ctx context.Context, s witness.Swap) (witness.Outcome, error) {
	start := time.Now()
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.timeout)
		defer cancel()
	}
	req := c.request(s)
	var why error // why it was not sent; a timeout does not replace an earlier reason
	for tried := 1; ; tried++ {
		e, index, _ := c.endpoint()
		c.connect(ctx, e, tried)
		conn := e.line.present()
		resp, sent, err := send(ctx, e, req)
		if err == nil && !s.Writes() && c.migration.due(resp.Header.GetClusterId()) {
			if err := c.migration.run(ctx, e.client); err != nil {
				return witness.Outcome{}, fmt.Errorf("witness %s: cannot migrate the records to the current format: %w (%w)",
					e.url, namedDeadline(err, time.Since(start)), ErrRefused)
			}
			return c.Do(ctx, s)
		}
		if err == nil {
			return c.outcome(resp)
		}
		if tryNext(err) {
			c.leave(index)
			if e.line.dialer.Doubt() && sent && conn != nil {
				_ = conn.Close() // the next call uses another address of the name
			}
		}
		if status.Code(err) == codes.PermissionDenied {
			e.line.hangUp()
			e.client.ActiveConnection().WaitForStateChange(ctx, connectivity.Ready) // otherwise the next call could use the old connection
		}
		if says(err, rpctypes.ErrGRPCAuthOldRevision) {
			continue // the users of the etcd have just changed, and nothing was done
		}
		if sent && (!passedBy(err) || tried >= len(c.endpoints)) {
			return witness.Outcome{}, c.me.explain(e.url, err, true, time.Since(start))
		}
		if why == nil || status.Code(err) != codes.DeadlineExceeded {
			why = c.me.explain(e.url, err, false, 0)
		}
		if status.Code(err) == codes.Canceled || !c.pause(ctx, tried) {
			return witness.Outcome{}, why
		}
	}
}

// pause waits a little after every endpoint has been tried. It returns false when the time is up.
func (c *Client) pause(ctx context.Context, tried int) bool {
	if tried%len(c.endpoints) != 0 {
		return ctx.Err() == nil
	}
	return wait.Pause(ctx, roundPause)
}

// connect waits until the endpoint is connected or has failed. If other endpoints are left to try, it leaves
// them their share of the time.
func (c *Client) connect(ctx context.Context, e endpoint, tried int) {
	conn := e.client.ActiveConnection()
	if left := len(c.endpoints) - tried; left > 0 {
		deadline, _ := ctx.Deadline()
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/time.Duration(left+1))
		defer cancel()
	}
	for {
		state := conn.GetState()
		switch state {
		case connectivity.Idle:
			conn.Connect()
		case connectivity.Connecting:
		case connectivity.Ready, connectivity.TransientFailure, connectivity.Shutdown:
			return
		}
		if !conn.WaitForStateChange(ctx, state) {
			return
		}
	}
}

// send sends the transaction if the endpoint is connected. sent says that the witness may have received it.
func send(ctx context.Context, e endpoint, req *pb.TxnRequest) (resp *pb.TxnResponse, sent bool, err error) {
	conn := e.client.ActiveConnection()
	if conn.GetState() == connectivity.Connecting {
		return nil, false, status.Error(codes.Unavailable, "the connection attempt got no answer")
	}
	var to peer.Peer // set only if there was a connection to send on
	resp, err = pb.NewKVClient(conn).Txn(ctx, req, grpc.Peer(&to), grpc.WaitForReady(false))
	return resp, to.Addr != nil, err
}

// request builds the transaction: conditions and writes, sorted by key, and in both branches a read of all
// records as the last operation.
func (c *Client) request(s witness.Swap) *pb.TxnRequest {
	read := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{
		Key: []byte(c.prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(c.prefix)),
	}}}
	req := &pb.TxnRequest{Failure: []*pb.RequestOp{read}}
	unchanged := func(key string, version int64) {
		req.Compare = append(req.Compare, &pb.Compare{
			Result: pb.Compare_EQUAL, Target: pb.Compare_MOD,
			Key: []byte(c.prefix + key), TargetUnion: &pb.Compare_ModRevision{ModRevision: version},
		})
	}
	write := func(key string, value []byte) {
		req.Success = append(req.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{
			Key: []byte(c.prefix + key), Value: value,
		}}})
	}
	var members []byte
	if s.IfMembers != nil {
		members = c.values.at(c.prefix+witness.MembersKey, *s.IfMembers)
		unchanged(witness.MembersKey, *s.IfMembers)
	}
	for _, node := range slices.Sorted(maps.Keys(s.IfNodes)) {
		unchanged(witness.NodeKey(node), s.IfNodes[node])
	}
	for _, claim := range slices.Sorted(maps.Keys(s.IfClaims)) {
		unchanged(witness.ClaimKey(claim), s.IfClaims[claim])
	}
	if s.Members != nil {
		write(witness.MembersKey, encode(*s.Members, members, s.Format))
	}
	for _, r := range s.Nodes {
		key := witness.NodeKey(r.Node)
		write(key, encode(r, c.values.at(c.prefix+key, s.IfNodes[r.Node]), s.Format))
	}
	for _, r := range s.Claims {
		key := witness.ClaimKey(r.Claim)
		write(key, encode(r, c.values.at(c.prefix+key, s.IfClaims[r.Claim]), s.Format))
	}
	req.Success = append(req.Success, read)
	return req
}

// outcome converts the answer.
func (c *Client) outcome(resp *pb.TxnResponse) (witness.Outcome, error) {
	if len(resp.Responses) == 0 || resp.Responses[len(resp.Responses)-1].GetResponseRange() == nil {
		return witness.Outcome{}, fmt.Errorf("the witness's answer (%d parts) does not contain the requested records: the server "+
			"is not an etcd that solovip supports", len(resp.Responses))
	}
	out := witness.Outcome{Done: resp.Succeeded, Observation: witness.Observation{
		ClusterID: resp.Header.GetClusterId() ^ c.id, Revision: resp.Header.GetRevision(), Term: resp.Header.GetRaftTerm(), Complete: true,
		FormerID: c.migration.formerID(resp.Header.GetClusterId()),
	}}
	var claims, kvs []*mvccpb.KeyValue
	prefix := []byte(c.prefix + witness.ClaimKey(""))
	for _, kv := range resp.Responses[len(resp.Responses)-1].GetResponseRange().Kvs {
		if bytes.HasPrefix(kv.GetKey(), prefix) {
			claims = append(claims, kv)
		} else {
			kvs = append(kvs, kv)
		}
	}
	c.mu.Lock()
	last := c.last
	c.mu.Unlock()
	if slices.EqualFunc(claims, last.records, sameRecord) {
		out.Claims = last.claims
	} else {
		var changed []*mvccpb.KeyValue
		out.Claims, changed = last.reuse(claims, len(prefix))
		kvs = slices.Concat(changed, kvs)
	}
	bad := map[string]bool{}
	var newer error
	for _, kv := range kvs {
		c.values.note(kv, false)
		if err := c.add(&out.Observation, kv); err != nil {
			if newer == nil && format.Refused(err) {
				newer = err
			}
			c.complain(string(kv.Key), err, bad)
		}
	}
	if last = (reading{claims, out.Claims}); len(bad) > 0 {
		last = reading{}
	}
	c.mu.Lock()
	c.bad, c.newer, c.last = bad, newer, last
	c.mu.Unlock()
	return out, nil
}

// Newer returns the error for a record of a newer format in the last answer; nil: there was none. The Client leaves such a record out of
// its observations, and never replaces it.
func (c *Client) Newer() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.newer
}

// reading has the records of the claims in an answer, as they came and as they were parsed. Each renewal is answered with all
// records, and those of claims rarely change, so they are parsed only when they have.
type reading struct {
	records []*mvccpb.KeyValue
	claims  map[string]witness.Versioned[witness.ClaimRecord]
}

// reuse returns what was parsed of the records that are the same as in this reading, and the other records. etcd sorts them by their keys,
// in which the claim's name begins at nameAt.
func (r reading) reuse(records []*mvccpb.KeyValue, nameAt int) (map[string]witness.Versioned[witness.ClaimRecord], []*mvccpb.KeyValue) {
	if len(r.records) == 0 || len(records) == 0 {
		return nil, records
	}
	same := make(map[string]witness.Versioned[witness.ClaimRecord], len(records))
	var changed []*mvccpb.KeyValue
	old := r.records
	for _, kv := range records {
		for len(old) > 1 && bytes.Compare(old[0].Key, kv.Key) < 0 {
			old = old[1:]
		}
		parsed, known := r.claims[string(kv.Key[nameAt:])]
		if known && sameRecord(old[0], kv) {
			same[parsed.Record.Claim] = parsed
		} else {
			changed = append(changed, kv)
		}
	}
	return same, changed
}

// sameRecord compares the values, too: a store that was restored from a backup uses its revisions again.
func sameRecord(a, b *mvccpb.KeyValue) bool {
	return a.ModRevision == b.ModRevision && bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
}

func (c *Client) add(o *witness.Observation, kv *mvccpb.KeyValue) error {
	return o.Add(strings.TrimPrefix(string(kv.Key), c.prefix), kv.Value, kv.ModRevision)
}

// complain logs a record that cannot be read, once until it can be read again. Such a record is left out of the
// observation. What it describes can be neither taken nor renewed, because a Swap then requires that there is
// no such record. Other records are not affected.
func (c *Client) complain(key string, err error, bad map[string]bool) {
	bad[key] = true
	c.mu.Lock()
	known := c.bad[key]
	c.mu.Unlock()
	switch {
	case known:
	case format.Refused(err):
		c.log.Error("a record on the witness was written by a newer release of solovip: this node cannot take part in the resource "+
			"group or cluster that is named in the key", "key", key, "err", err)
	default:
		c.log.Error("a record on the witness is unreadable: the resource group or node that is named in the key cannot take part "+
			"until the record is deleted", "key", key, "err", err)
	}
}
