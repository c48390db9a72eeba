package node

import "testing"

// The holder reports that it has released the claim, but its last advert and its release message are lost. The backup must not wait for
// them.
func TestBackupAsksWhenNobodyHolds(t *testing.T) {
	const lapse = "\nadvert n2 off\npeer n2 state=BACKUP holds=no\nrun 500ms"
	for _, before := range []string{
		"node mode=quorum peers=n2 witnesses=w1\npeer w1\n" + backupScene,
		"node mode=lease peers=n2\n" + leasedScene,
	} {
		if got := scene(t, before+lapse); got.Claims[0].Holder != "n1" {
			t.Errorf("%s: %q holds after half a second, want n1", got.Mode, got.Claims[0].Holder)
		}
	}
}
