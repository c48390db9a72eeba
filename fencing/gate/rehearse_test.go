package gate

import "testing"

func TestRehearsalChangesNothing(t *testing.T) {
	newUntimedLink(t)
	g := open(t)
	check(t, g.Guard(vipsFrom(2)))
	before := nft(t, "list", "ruleset")
	check(t, g.Rehearse())
	if after := nft(t, "list", "ruleset"); after != before {
		t.Errorf("the rules were\n%s\nand are\n%s", before, after)
	}
	nft(t, "flush", "ruleset")
	if g.Rehearse() == nil {
		t.Error("a gate without tables passes")
	}
}
