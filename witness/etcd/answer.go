package etcd

import (
	"bytes"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// Each renewal is answered with all records, and those of the claims have hardly ever changed. With a thousand claims, to decode them
// would be a tenth of a standby's work. So they are cut out of the answer, and compared with the last ones as they came.

// answer is the answer to a transaction whose last operation reads all records.
type answer struct {
	prefix []byte // of the keys of claims
	before []byte // claims of the previous answer

	*pb.TxnResponse        // without the records of claims
	claims          []byte // those, as an encoded RangeResponse; before, if they are the same
}

// The numbers of the fields on the way to the key of a record: see rpc.proto and kv.proto in etcd's API.
const (
	txnResponses  protowire.Number = 3
	responseRange protowire.Number = 1
	rangeKvs      protowire.Number = 2
	kvKey         protowire.Number = 1
)

// codec is gRPC's codec for protocol buffers. It decodes into an answer, too.
type codec struct{ encoding.CodecV2 }

func newCodec() codec { return codec{encoding.GetCodecV2(proto.Name)} }

// buffers has memory for answers. gRPC's own pool would clear a megabyte for each.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }} //nolint:gochecknoglobals // a pool

// Unmarshal implements encoding.CodecV2.
func (c codec) Unmarshal(data mem.BufferSlice, into any) error {
	a, is := into.(*answer)
	if !is {
		return c.CodecV2.Unmarshal(data, into)
	}
	whole := buffers.Get().(*bytes.Buffer) //nolint:forcetypeassert // the pool has nothing else
	defer buffers.Put(whole)
	whole.Reset()
	for _, part := range data {
		whole.Write(part.ReadOnlyData())
	}
	rest, claims := a.cut(whole.Bytes(), txnResponses, responseRange)
	if a.claims = a.before; !bytes.Equal(claims, a.before) {
		a.claims = bytes.Clone(claims)
	}
	a.TxnResponse = &pb.TxnResponse{}
	return c.decode(rest, a.TxnResponse)
}

func (c codec) decode(b []byte, into any) error {
	return c.CodecV2.Unmarshal(mem.BufferSlice{mem.SliceBuffer(b)}, into)
}

// cut takes the records of claims out of an encoded message. The path leads to the RangeResponse; of a repeated field it means the last
// one. What cut does not understand stays in rest, for the decoder to judge.
func (a *answer) cut(message []byte, path ...protowire.Number) (rest, claims []byte) {
	from, to := 0, 0
	var inner []byte
	for at := 0; at < len(message); {
		number, value, size := field(message[at:])
		switch {
		case size < 0:
			return message, nil
		case len(path) > 0 && number == path[0]:
			from, to, inner = at, at+size, value
		case len(path) > 0 || number != rangeKvs || !a.ofClaim(value):
		case to == 0:
			from, to = at, at+size
		case to == at: // the records are sorted by key, so those of claims are in a row
			to += size
		}
		at += size
	}
	if to == 0 {
		return message, nil
	}
	rest, claims = bytes.Clone(message[:from]), message[from:to]
	if len(path) > 0 {
		inner, claims = a.cut(inner, path[1:]...)
		rest = protowire.AppendBytes(protowire.AppendTag(rest, path[0], protowire.BytesType), inner)
	}
	return append(rest, message[to:]...), claims
}

// ofClaim reports whether an encoded record begins with the key of a claim.
func (a *answer) ofClaim(kv []byte) bool {
	number, key, _ := field(kv)
	return number == kvKey && bytes.HasPrefix(key, a.prefix)
}

// field returns the size of the first field of an encoded message; negative: it is damaged. If the field has bytes or a message, it
// returns its number and its value, too.
func field(message []byte) (number protowire.Number, value []byte, size int) {
	number, kind, tag := protowire.ConsumeTag(message)
	if tag < 0 {
		return 0, nil, tag
	}
	if kind == protowire.BytesType {
		value, size = protowire.ConsumeBytes(message[tag:])
	} else {
		number, size = 0, protowire.ConsumeFieldValue(number, kind, message[tag:])
	}
	if size < 0 {
		return 0, nil, size
	}
	return number, value, tag + size
}
