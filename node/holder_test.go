package node

import (
	"testing"
	"time"
)

// A restarted node finds a record in the bucket. The holder in that record may have died since, so the history shows it only once the
// record has been renewed.
func TestRecordCountsWhenItIsRenewed(t *testing.T) {
	w, err := newWorld(defaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	c, last := w.node.claims["VI_1"], &tenure{holder: "n1", gone: w.now}
	seen := holderSign{name: "n2", token: 2, sign: w.now.Add(time.Minute), by: byRecord}
	for range 2 {
		if last.confirm(c, seen) {
			t.Error("a record counts that was not renewed")
		}
	}
	seen.sign = seen.sign.Add(time.Second)
	if !last.confirm(c, seen) {
		t.Error("a record that was renewed does not count")
	}
}
