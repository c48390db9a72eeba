package etcd

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/solovip/solovip/witness"
)

// movedAtOnce is how many records one transaction moves. Each needs two of the 128 operations that etcd allows by default.
const movedAtOnce = 64

// migration moves a cluster's records of format 1 below its present prefix.
//
// Only a node that has used this very etcd with format 1 does so: to any other one the records may be those of another cluster with the
// same name. Each record is copied, and replaced in the same transaction by one that format 1 cannot read. So a node that still runs that
// release can neither renew nor take any more, and the copies say how long to wait for it. Several nodes may migrate at once, and each
// goes on where another one has stopped.
type migration struct {
	etcd     uint64 // the ID by which this node's disk knows the witness. In format 1 that is the plain ID of the etcd cluster
	from, to string // the prefixes
	node     string
	log      *slog.Logger

	over  atomic.Bool // nothing is left to try
	moved atomic.Bool // and the records are below to

	mu      sync.Mutex         // held while migrating; guards renewed
	renewed map[string]renewal // by holder
}

// renewal says since when a node's record has had a version.
type renewal struct {
	version int64
	since   time.Time
}

// due reports whether the records at the etcd cluster with this plain ID may have to be moved.
func (m *migration) due(etcd uint64) bool { return m.etcd != 0 && m.etcd == etcd && !m.over.Load() }

// formerID returns Observation.FormerID for an answer of the etcd cluster with this plain ID.
func (m *migration) formerID(etcd uint64) uint64 {
	if m.etcd == etcd && m.moved.Load() {
		return etcd
	}
	return 0
}

// run moves what is left. After an error it can be called again.
func (m *migration) run(ctx context.Context, kv clientv3.KV) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for !m.over.Load() {
		err := m.step(ctx, kv)
		if rpctypes.Error(err) == rpctypes.ErrPermissionDenied || status.Code(err) == codes.PermissionDenied { //nolint:errorlint // Error returns the value itself
			m.log.Warn("cannot migrate the witness's records from the old format 1: this node has no access to them", "prefix", m.from)
			m.over.Store(true)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// step makes one transaction of the migration, or finds that it is over.
func (m *migration) step(ctx context.Context, kv clientv3.KV) error {
	present, err := kv.Get(ctx, m.to, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return err
	}
	has := map[string]bool{}
	for _, record := range present.Kvs {
		has[strings.TrimPrefix(string(record.Key), m.to)] = true
	}
	if has[witness.MigratedKey] {
		m.end(true)
		return nil
	}
	if m.from == m.to { // a cluster without a mesh key: both formats use the same records, and exclude each other by them
		return m.mark(ctx, kv)
	}
	former, err := kv.Get(ctx, m.from, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	left, seen := m.readable(former.Kvs)
	switch holder := m.liveHolder(time.Now(), seen); {
	case slices.ContainsFunc(former.Kvs, func(r *mvccpb.KeyValue) bool { return string(r.Key) == m.from+witness.MembersKey }):
		// A cluster of a later format without a key has the prefix now.
		m.end(false)
		return nil
	case holder != "":
		return &witness.FormerHolderError{Node: holder}
	case len(left) > 0:
		return m.move(ctx, kv, left[:min(len(left), movedAtOnce)], has)
	}
	return m.mark(ctx, kv)
}

// mark tells the other nodes and the witness that nothing is left to move.
func (m *migration) mark(ctx context.Context, kv clientv3.KV) error {
	if _, err := kv.Put(ctx, m.to+witness.MigratedKey, m.from); err != nil {
		return err
	}
	m.log.Info("the witness's records of format 1 have been migrated", "from", m.from, "to", m.to)
	m.end(true)
	return nil
}

func (m *migration) end(moved bool) {
	m.moved.Store(moved)
	m.over.Store(true)
}

// readable returns the records that are not moved yet, and what they say. Those of the nodes come first: without them nobody writes.
func (m *migration) readable(all []*mvccpb.KeyValue) (left []*mvccpb.KeyValue, seen witness.Observation) {
	var claims []*mvccpb.KeyValue
	for _, record := range all {
		switch key := strings.TrimPrefix(string(record.Key), m.from); {
		case seen.Add(key, record.Value, record.ModRevision) != nil:
		case strings.HasPrefix(key, witness.NodeKey("")):
			left = append(left, record)
		case strings.HasPrefix(key, witness.ClaimKey("")):
			claims = append(claims, record)
		}
	}
	return slices.Concat(left, claims), seen
}

// liveHolder returns another node that holds a claim, and has renewed within its wait; empty: there is none. To move its records would be
// safe, but would fence it.
func (m *migration) liveHolder(now time.Time, seen witness.Observation) (name string) {
	for _, claim := range seen.Claims {
		holder := claim.Record.Holder
		n := seen.Nodes[holder]
		if claim.Record.Released || holder == m.node || n.Version == 0 {
			continue
		}
		if m.renewed[holder].version != n.Version {
			m.renewed[holder] = renewal{n.Version, now}
		}
		if now.Sub(m.renewed[holder].since) < n.Record.Wait(0) {
			name = max(name, holder) // the same one each time
		}
	}
	return name
}

// move copies the records, except for those that the new prefix has, and replaces them. It does nothing if one has changed.
func (m *migration) move(ctx context.Context, kv clientv3.KV, records []*mvccpb.KeyValue, has map[string]bool) error {
	var unchanged []clientv3.Cmp
	var writes []clientv3.Op
	for _, record := range records {
		key := strings.TrimPrefix(string(record.Key), m.from)
		// Format 1 refuses a record that has another name than its key, and logs that name.
		name := "a record that has moved to " + m.to + ": upgrade solovip here"
		mark, err := json.Marshal(movedRecord{Node: name, Claim: name, Was: record.Value})
		if err != nil {
			return fmt.Errorf("cannot migrate record %s: %w", record.Key, err)
		}
		unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(m.from+key), "=", record.ModRevision))
		writes = append(writes, clientv3.OpPut(m.from+key, string(mark)))
		if !has[key] {
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(m.to+key), "=", 0))
			writes = append(writes, clientv3.OpPut(m.to+key, string(record.Value)))
		}
	}
	_, err := kv.Txn(ctx).If(unchanged...).Then(writes...).Commit()
	return err
}

// movedRecord stands in the place of a record that was moved.
type movedRecord struct {
	Node  string          `json:"node"`
	Claim string          `json:"claim"`
	Was   json.RawMessage `json:"was"`
}
