package permission

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// TestRestartWaitsForASlowerNode: the disk says that another node may go on for a minute after its last renewal. The witness may
// have lost the record that says so, too.
func TestRestartWaitsForASlowerNode(t *testing.T) {
	members := cluster(arbiter.ModeLease, "n1", "n2")
	members.Epoch = 3
	k := leaseKeeper(t, Restored{Incarnation: 2, Before: 1, Enrolled: Enrolled{Members: members, File: members, Settled: true, Outlast: time.Minute}}, "n1", "n2")
	k.Start(tableNow)
	for after, waits := range map[time.Duration]bool{time.Minute - time.Millisecond: true, time.Minute: false} {
		if why := k.Bar(tableNow.Add(after), false).Text; strings.Contains(why, "has restarted, and has to wait") != waits {
			t.Errorf("%v after the start: %q", after, why)
		}
	}
}

// TestAdoptedLeaseEndsByTheNewTiming: a program with a faster timing takes over a lease. Its first record tells the others to wait
// less, so the lease must not last as long as it was granted for.
func TestAdoptedLeaseEndsByTheNewTiming(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 2, Before: 1, Held: map[string]witness.Grant{"web": {Token: 4, Until: tableNow.Add(time.Minute)}}}, "n1", "n2")
	k.Start(tableNow)
	if _, until, held := k.lease.Permission("web"); !held || !until.Equal(tableNow.Add(k.Timing().Hold)) {
		t.Errorf("held: %t, for %v; want %v", held, until.Sub(tableNow), k.Timing().Hold)
	}
}

// TestTokensOfARemovedMemberAreStored: the member that goes may be the only one that has a token on its disk.
func TestTokensOfARemovedMemberAreStored(t *testing.T) {
	var stored arbiter.Token
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "n3"), Timing: fast()},
		Restored{Incarnation: 2, Before: 1}, func(a Action) {
			if s, is := a.(StoreToken); is {
				stored = s.Token
			}
		})
	if err != nil {
		t.Fatal(err)
	}
	k.Start(tableNow)
	k.Begin("web")
	k.Learn("web", 7)
	next := cluster(arbiter.ModeQuorum, "n1", "n2")
	next.Epoch = 2
	if k.MembersStored(tableNow, Enrolled{Members: next, Revision: 5}, nil); stored != 7 {
		t.Errorf("token %d is stored, want 7", stored)
	}
}
