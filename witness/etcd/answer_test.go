package etcd

import (
	"bytes"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

// encodedAnswer returns the answer to a put and a read of records with these keys.
func encodedAnswer(tb testing.TB, keys ...string) []byte {
	tb.Helper()
	read := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 7}, Count: int64(len(keys))}
	for _, key := range keys {
		read.Kvs = append(read.Kvs, &mvccpb.KeyValue{Key: []byte(key), Value: []byte("of " + key), ModRevision: 5})
	}
	b, err := proto.Marshal(&pb.TxnResponse{Header: read.Header, Succeeded: true, Responses: []*pb.ResponseOp{
		{Response: &pb.ResponseOp_ResponsePut{ResponsePut: &pb.PutResponse{}}},
		{Response: &pb.ResponseOp_ResponseRange{ResponseRange: read}},
	}})
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

// decodeAnswer decodes an answer that arrives in two parts.
func decodeAnswer(b, before []byte) (*answer, error) {
	a := &answer{prefix: []byte("claim/"), before: before}
	return a, newCodec().Unmarshal(mem.BufferSlice{mem.SliceBuffer(b[:len(b)/2]), mem.SliceBuffer(b[len(b)/2:])}, a)
}

// takeRecords removes the records from the last part of an answer, and returns them as sorted texts.
func takeRecords(resp *pb.TxnResponse, more []*mvccpb.KeyValue) (texts []string) {
	if n := len(resp.Responses); n > 0 && resp.Responses[n-1].GetResponseRange() != nil {
		read := resp.Responses[n-1].GetResponseRange()
		more, read.Kvs = append(more, read.Kvs...), nil
	}
	for _, kv := range more {
		texts = append(texts, kv.String())
	}
	slices.Sort(texts)
	return texts
}

// Whatever the library decodes, the answer and its claims say the same together.
func FuzzAnswer(f *testing.F) {
	f.Add(encodedAnswer(f))
	f.Add(encodedAnswer(f, "members", "node/n1"))
	f.Add(encodedAnswer(f, "a", "claim/1", "claim/2", "members", "node/n1"))
	f.Add(encodedAnswer(f, "claim/1", "members", "claim/2"))
	f.Add(encodedAnswer(f, "claim/1", "claim/2")[:40])
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := decodeAnswer(b, nil)
		var claims pb.RangeResponse
		if err == nil {
			err = proto.Unmarshal(got.claims, &claims)
		}
		want := &pb.TxnResponse{}
		if wrong := proto.Unmarshal(b, want); (wrong == nil) != (err == nil) {
			t.Fatalf("the error is %v, and the library's %v", err, wrong)
		}
		if err != nil || len(want.Responses) == 0 || want.Responses[len(want.Responses)-1].GetResponseRange() == nil {
			return // the client refuses it
		}
		if is, wanted := takeRecords(got.TxnResponse, claims.Kvs), takeRecords(want, nil); !slices.Equal(is, wanted) || !proto.Equal(got.TxnResponse, want) {
			t.Fatalf("decoded %v with %q, want %v with %q", got.TxnResponse, is, want, wanted)
		}
	})
}

func TestUnchangedClaimsAreNotDecoded(t *testing.T) {
	first, err := decodeAnswer(encodedAnswer(t, "claim/1", "claim/2", "node/n1"), nil)
	if err != nil || len(takeRecords(first.TxnResponse, nil)) != 1 {
		t.Fatalf("the answer still has records of claims: %v (%v)", first.TxnResponse, err)
	}
	for _, c := range []struct {
		keys []string
		same bool
	}{
		{[]string{"claim/1", "claim/2", "node/n1", "node/n2"}, true},
		{[]string{"claim/1", "claim/3", "node/n1"}, false},
		{[]string{"claim/1", "node/n1"}, false},
		{[]string{"node/n1"}, false},
	} {
		next, err := decodeAnswer(encodedAnswer(t, c.keys...), first.claims)
		if err != nil || bytes.Equal(next.claims, first.claims) != c.same {
			t.Errorf("%v: the claims are %q after %q (%v)", c.keys, next.claims, first.claims, err)
		}
	}
}
