package permission

import (
	"testing"

	"github.com/solovip/solovip/arbiter"
)

// TestOneAddressIsPromisedOnce: an address is promised once, in whatever claim it is, and again after the
// promise has ended.
func TestOneAddressIsPromisedOnce(t *testing.T) {
	p, now, id := NewPromises(tableNow), tableNow, uint64(0)
	refused := func(from, claim string) bool {
		id++
		return p.Grant(now, arbiter.Request{ID: id, From: from, Claim: claim, Bind: waitFor, Has: "10.0.0.99 10.0.0.100"}) != ""
	}
	for range 3 {
		if refused("n1", "web") || !refused("n2", "shop") || refused("n1", "web") {
			t.Fatal("n1 was to have it, and n2 was not")
		}
		now = now.Add(waitFor)
		if refused("n2", "shop") || !refused("n1", "web") {
			t.Fatal("n2 was to have it, and n1 was not")
		}
		now = now.Add(waitFor)
	}
}

// TestHandoverInVain: a node that asks for a claim could not take it while another node has a service of it in another
// claim. So the holder does not let go.
func TestHandoverInVain(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 7}, "n1", "n2", "n3")
	shop := k.Begin("shop")
	k.Begin("web")
	k.Start(tableNow)
	for _, c := range []struct {
		from string
		free bool
	}{{"n2", true}, {"n3", false}} { // n2 has the service
		if why := k.promises.Grant(tableNow, arbiter.Request{ID: 1, From: "n2", Claim: "web", Bind: waitFor, Has: "service:nginx"}); why != "" {
			t.Fatal(why)
		}
		r := arbiter.Request{ID: 2, Kind: arbiter.RequestHandover, From: c.from, Claim: "shop", Has: "10.0.0.99 service:nginx"}
		if why := shop.Unavailable(tableNow, r); (why == "") != c.free {
			t.Errorf("%s asks for it: %q", c.from, why)
		}
		if why := shop.Unavailable(tableNow.Add(waitFor), r); why != "" {
			t.Errorf("after the promise has expired: %s", why)
		}
	}
}
