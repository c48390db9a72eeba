package witness_test

import (
	"fmt"
	"testing"

	"github.com/solovip/solovip/witness"
)

// etcd allows 128 operations in a transaction. More claims are taken, changed, adopted and released all the same, and without a pause.
func TestManyClaimsFitIntoTransactions(t *testing.T) {
	b := newBench(t, "n1", "n2")
	each := func(do func(claim string)) {
		for i := range 500 {
			do(fmt.Sprint("VI_", i))
		}
	}
	takeAll := func(node string) {
		b.pass(2*b.timing.Wait, node)
		each(func(claim string) { b.leases[node].Take(claim, 0) })
		b.round(node)
		each(func(claim string) { b.holds(node, claim) })
	}
	takeAll("n1")
	takeAll("n2") // n1 has fallen silent
	b.pass(b.timing.Wait, "n1", "n2")
	each(func(claim string) { b.holdsNot("n1", claim) })

	each(func(claim string) { b.leases["n2"].Has(claim, []string{"address-of-" + claim}) })
	b.leases["n2"].Hasten(b.now)
	b.round("n2")
	held := map[string]witness.Grant{}
	each(func(claim string) {
		if has := b.store.claim(claim).Has; has != "address-of-"+claim {
			t.Fatalf("the record of %s lists %q", claim, has)
		}
		token, until, _ := b.leases["n2"].Permission(claim)
		held[claim] = witness.Grant{Token: token, Until: until}
	})

	b.leases["n2"] = witness.NewLease(witness.Config{Node: "n2", Incarnation: 2, Timing: b.timing, Held: held})
	b.round("n2")
	each(func(claim string) {
		if r := b.store.claim(claim); r.Incarnation != 2 {
			t.Fatalf("after a live upgrade the record is %+v", r)
		}
		b.leases["n2"].Release(claim, "")
	})
	b.round("n2")
	each(func(claim string) { b.record(claim, "n2 2 released") })
}

// A group takes the addresses of more expired claims than fit into a transaction. It is taken only when all of them are ended, and its
// services wait for those of their holder. With 123 the take is alone in its transaction.
func TestGroupOvertakesManyClaims(t *testing.T) {
	for _, claims := range []int{122, 123, 124, 300} {
		overtakes(t, claims)
	}
}

func overtakes(t *testing.T, claims int) {
	t.Helper()
	b := newBench(t, "n1", "n2")
	b.take("n1", "group")
	b.leases["n1"].Settle("group")
	b.leases["n1"].Release("group", "")
	b.pass(b.timing.Wait, "n1")
	var addresses []string
	for i := range claims {
		claim := fmt.Sprint("VI_", i)
		addresses = append(addresses, "address-of-"+claim)
		b.leases["n1"].Has(claim, addresses[i:])
		b.leases["n1"].Take(claim, 0)
	}
	b.round("n1")
	b.pass(3*b.timing.Wait, "n2")
	b.leases["n2"].Has("group", addresses)
	b.leases["n2"].Take("group", 0)
	b.round("n2")
	b.holds("n2", "group")
	if from, unreleased := b.leases["n2"].TakenFrom("group"); from != "n1" || !unreleased {
		t.Errorf("%d claims: the group was taken from %q, unreleased: %t", claims, from, unreleased)
	}
	for i := range addresses {
		b.record(fmt.Sprint("VI_", i), "n1 1 released")
	}
}
