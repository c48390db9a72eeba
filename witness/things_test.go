package witness_test

import "testing"

// elsewhere returns the claim of another name in which the witness shows the VIP to the node, and its holder.
func (b *bench) elsewhere(node, claim string) string {
	if r, is := b.leases[node].Elsewhere(b.now, claim, "10.0.0.100"); is {
		return r.Holder + " in " + r.Claim
	}
	return ""
}

// TestOneAddressUnderTwoNames: the files of two nodes have different names for the claim with the same address.
func TestOneAddressUnderTwoNames(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.leases["n1"].Consists("web", []string{"10.0.0.100"})
	b.leases["n2"].Consists("shop", []string{"10.0.0.100", "10.0.0.101"})
	b.take("n1", "web")
	b.round("n2")
	b.pass(b.timing.Renew, "n1", "n2")
	if got := b.elsewhere("n2", "shop"); got != "n1 in web" || !b.leases["n2"].Differ() {
		t.Errorf("n2 finds the address %q", got)
	}
	if got := b.elsewhere("n1", "web"); got != "" {
		t.Errorf("n1 has it itself, and finds it %q", got)
	}
	// n1 is frozen until its permission has expired. The node that then takes the address ends what n1 had
	// under the other name.
	b.pass(b.timing.Wait, "n2")
	if got := b.elsewhere("n2", "shop"); got != "" {
		t.Errorf("n1 is silent for long enough, and has it still: %q", got)
	}
	b.take("n2", "shop")
	if from, unreleased := b.leases["n2"].TakenFrom("shop"); !unreleased || from != "n1" {
		t.Errorf("taken from %q, unreleased %t: guarded services may still be stopping on n1", from, unreleased)
	}
	b.pass(b.timing.Renew, "n1", "n2")
	b.holdsNot("n1", "web")
	if got := b.elsewhere("n1", "web"); got != "n2 in shop" || !b.leases["n1"].Differ() {
		t.Errorf("n1 is back, and finds the address %q", got)
	}
	if b.leases["n2"].Differ() {
		t.Error("a record that is released counts as another file")
	}
	// n1 gets it back under its name.
	b.leases["n2"].Release("shop", "")
	b.pass(b.timing.Wait, "n2", "n1")
	b.take("n1", "web")
	b.round("n2")
	b.pass(b.timing.Renew, "n1", "n2")
	if !b.leases["n2"].Differ() {
		t.Error("a record that is held again does not count")
	}
}

// TestOtherNameCountsDuringARenaming renames n2's claim to the name under which n1 holds the address. Until its old claim has ended, n2
// has the address in both, and the old one must still leave it to n1.
func TestOtherNameCountsDuringARenaming(t *testing.T) {
	b := newBench(t, "n1", "n2")
	n2, address := b.leases["n2"], []string{"10.0.0.100"}
	b.leases["n1"].Consists("web", address)
	n2.Consists("shop", address)
	b.take("n1", "web")
	b.observe("n2")
	n2.Consists("web", address)
	if !n2.Differ() {
		t.Error("n1's record does not count for n2's old claim")
	}
	n2.Consists("shop", nil)
	if n2.Differ() {
		t.Error("the names still differ after n2's old claim has ended")
	}
}

// TestNoOtherNamesAtANewStore: the records that showed another name are gone with the old store.
func TestNoOtherNamesAtANewStore(t *testing.T) {
	b := newBench(t, "n1", "n2")
	n2 := b.leases["n2"]
	b.leases["n1"].Consists("web", []string{"10.0.0.100"})
	n2.Consists("shop", []string{"10.0.0.100"})
	b.take("n1", "web")
	if b.observe("n2"); !n2.Differ() {
		t.Fatal("n2 does not see the other name")
	}
	b.replaceStore(nil)
	b.observe("n2")
	if n2.Trust(b.now); n2.Differ() {
		t.Error("n2 sees the other name at an empty store")
	}
}

// TestOneAddressTakenAtOnce: two nodes take the address under two names at the same time. Exactly one of them gets it.
func TestOneAddressTakenAtOnce(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.pass(b.timing.Wait, "n1", "n2")
	names := map[string]string{"n1": "web", "n2": "shop"}
	for node, claim := range names {
		b.leases[node].Consists(claim, []string{"10.0.0.100"})
		b.leases[node].Take(claim, 0)
	}
	first, second := b.send("n1"), b.send("n2")
	b.reply("n1", first)
	b.reply("n2", second)
	b.pass(b.timing.Renew, "n1", "n2")
	if one, two := b.elsewhere("n1", "web"), b.elsewhere("n2", "shop"); one != "" || two != "n1 in web" {
		t.Errorf("n1 finds it %q, n2 %q", one, two)
	}
}

// TestWitnessHearsWhatIsHeld: a reload changes the contents of a held claim.
func TestWitnessHearsWhatIsHeld(t *testing.T) {
	b := newBench(t, "n1")
	l := b.leases["n1"]
	l.Consists("web", []string{"10.0.0.100"})
	b.take("n1", "web")
	token := b.holds("n1", "web")
	if !l.Has("web", []string{"10.0.0.100", "10.0.0.101"}) {
		t.Error("nobody is to be told")
	}
	l.Hasten(b.now)
	b.round("n1")
	if got := b.store.claim("web").Has; got != "10.0.0.100 10.0.0.101" {
		t.Errorf("the witness knows of %q", got)
	}
	if b.holds("n1", "web") != token {
		t.Error("it was taken anew")
	}
	b.now = b.now.Add(b.timing.Renew)
	if op := b.send("n1"); len(op.Swap.Claims) != 0 {
		t.Errorf("it is told again: %+v", op.Swap.Claims)
	}
}
