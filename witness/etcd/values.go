package etcd

import (
	"bytes"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/witness"
)

// values has the records as etcd has sent them, so that a write can keep the fields that a newer release has added.
type values struct {
	mu    sync.Mutex // guards byKey
	byKey map[string]witness.Versioned[[]byte]
}

// note keeps a record. The answer to a transaction is current, even if the store has gone back. A watch may be behind it.
func (v *values) note(kv *mvccpb.KeyValue, watched bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if known := v.byKey[string(kv.Key)].Version; kv.ModRevision > known || kv.ModRevision < known && !watched {
		v.byKey[string(kv.Key)] = witness.Versioned[[]byte]{Version: kv.ModRevision, Record: bytes.Clone(kv.Value)}
	}
}

// at returns the value that a key had in a version; nil: it is not known.
func (v *values) at(key string, version int64) []byte {
	v.mu.Lock()
	defer v.mu.Unlock()
	if known := v.byKey[key]; known.Version == version {
		return known.Record
	}
	return nil
}

// encode returns the value for a record that replaces a former value.
func encode[R any](record R, former []byte, in format.Version) []byte {
	return format.Number(format.Keep[R](former, witness.Encode(record)), in)
}
