package etcd_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/etcd"
)

// store is an etcd, as a program of another release uses it.
type store struct {
	t   *testing.T
	url string
	kv  *clientv3.Client
}

func storeAt(t *testing.T, url string) store {
	t.Helper()
	return store{t, url, raw(t, clientv3.Config{Endpoints: []string{url}})}
}

// put writes a key, and returns the plain ID of the etcd cluster.
func (s store) put(key, value string) uint64 {
	s.t.Helper()
	answer, err := s.kv.Put(within(s.t), key, value)
	if err != nil {
		s.t.Fatal(err)
	}
	return answer.Header.ClusterId
}

func (s store) get(key string) string {
	s.t.Helper()
	answer, err := s.kv.Get(within(s.t), key)
	if err != nil || len(answer.Kvs) != 1 {
		s.t.Fatalf("%s: %v, %v", key, answer, err)
	}
	return string(answer.Kvs[0].Value)
}

// ofFormat1 writes the records of a cluster in which lb02 has had that many claims, and returns the plain ID of the etcd cluster.
func (s store) ofFormat1(claims int, released bool, hold time.Duration) (id uint64) {
	s.t.Helper()
	for i := range claims {
		s.put(fmt.Sprintf("/solovip/edge/claims/VI_%d", i), fmt.Sprintf(`{"claim":"VI_%d","holder":"lb02","incarnation":5,"token":6,"released":%t}`, i, released))
	}
	return s.put("/solovip/edge/nodes/lb02", fmt.Sprintf(`{"node":"lb02","incarnation":5,"beat":9,"hold_ms":%d,"late_ms":0,"taken":0}`, hold.Milliseconds()))
}

func (s store) node(name string, trusted uint64) *etcd.Client {
	return client(s.t, etcd.Config{Endpoints: []string{s.url}, ClusterID: "1f", Node: name, Trusted: trusted})
}

// The etcd of the distribution allows 128 operations in a transaction, and the cluster has more records.
func TestRecordsOfFormat1AreMigrated(t *testing.T) {
	const claims = 150
	s := storeAt(t, distribution(t, 1)[0].url)
	recovered(t, s.node("lb01", 0))
	id := s.ofFormat1(claims, true, time.Hour)
	for _, name := range []string{"lb01", "lb02"} { // the second one finds it done
		out := do(t, s.node(name, id), witness.Swap{})
		if out.FormerID != id || len(out.Claims) != claims || out.Claims["VI_149"].Record.Token != 6 || out.Nodes["lb02"].Record.Beat != 9 {
			t.Errorf("%s sees the former ID %x, %d claims, and the nodes %v", name, out.FormerID, len(out.Claims), out.Nodes)
		}
	}
	for _, key := range []string{"nodes/lb02", "claims/VI_0"} {
		var seen witness.Observation
		if left := s.get("/solovip/edge/" + key); seen.Add(key, []byte(left), 1) == nil || !strings.Contains(left, `"incarnation":5`) {
			t.Errorf("in the place of %s is %s: it has to be unreadable, and still say what was there", key, left)
		}
	}
}

func TestMigrationWaitsForAHolder(t *testing.T) {
	url, _ := serveNew(t)
	s := storeAt(t, url)
	id := s.ofFormat1(1, false, time.Hour)
	c := s.node("lb01", id)
	_, err := c.Do(t.Context(), witness.Swap{})
	if held, is := errors.AsType[*witness.FormerHolderError](err); !is || held.Node != "lb02" || !errors.Is(err, etcd.ErrRefused) {
		t.Fatalf("while lb02 holds: %v", err)
	}
	s.ofFormat1(1, false, 50*time.Millisecond) // its last renewal
	await.That(t, "the records are migrated", func() bool {
		out, err := c.Do(t.Context(), witness.Swap{})
		return await.Seen(t, err) == nil && await.Seen(t, out.Claims["VI_0"].Record.Holder) == "lb02"
	})
}

// Another cluster may have the same name on this etcd.
func TestRecordsOfOthersAreNotMigrated(t *testing.T) {
	url, _ := serveNew(t)
	s := storeAt(t, url)
	id := s.ofFormat1(1, true, time.Second)
	before := s.get("/solovip/edge/claims/VI_0")
	untouched := func(what string, trusted uint64) {
		out := do(t, s.node("lb01", trusted), witness.Swap{})
		if after := s.get("/solovip/edge/claims/VI_0"); after != before || out.FormerID != 0 || len(out.Claims) != 0 {
			t.Errorf("%s: the record is %s, and the node sees %+v", what, after, out)
		}
	}
	untouched("a new node", 0)
	untouched("a node of another etcd", id+1)
	s.put("/solovip/edge/members", `{"epoch":1,"mode":"lease","list":[{"name":"lb02","address":"10.0.0.12"}]}`)
	untouched("a later cluster without a key", id)
}

func TestRecordsKeepUnknownFields(t *testing.T) {
	url, _ := serveNew(t)
	s := storeAt(t, url)
	const key = "/solovip/edge:1f/nodes/lb02"
	s.put(key, `{"node":"lb02","incarnation":7,"beat":1,"hold_ms":600,"late_ms":100,"taken":0,"later":[1]}`)
	c := s.node("lb01", 0)
	for _, step := range []struct {
		in   format.Version
		ends string
	}{{format.Current, `"later":[1],"format":3}`}, {format.Unnumbered, `"later":[1]}`}} {
		swap := renew("lb02", do(t, c, witness.Swap{}).Nodes["lb02"].Version, 2)
		swap.Format = step.in
		if out := do(t, c, swap); !out.Done || !strings.HasSuffix(s.get(key), step.ends) {
			t.Errorf("in format %d: done %t, %s", step.in, out.Done, s.get(key))
		}
	}
}

func TestNewerRecordIsRefused(t *testing.T) {
	url, _ := serveNew(t)
	s := storeAt(t, url)
	const key, newer = "/solovip/edge:1f/nodes/lb01", `{"node":"lb01","format":99}`
	s.put(key, newer)
	c := s.node("lb01", 0)
	out := do(t, c, renew("lb01", do(t, c, witness.Swap{}).Nodes["lb01"].Version, 1))
	const refusal = "nodes/lb01: the data has format 99"
	if err := c.Newer(); out.Done || s.get(key) != newer || err == nil || !strings.Contains(err.Error(), refusal) {
		t.Errorf("done %t, the record is %s, the error %v", out.Done, s.get(key), err)
	}
}
