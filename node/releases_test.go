package node

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// A cluster whose members use different message formats works, so the status names the older ones and stays OK.
func TestFormatsOfMembers(t *testing.T) {
	for peers, want := range map[string]status.Formats{
		"peer n2 format=3\npeer n3 format=3": {InUse: 3, Newest: 3},
		"peer n2 format=0\npeer n3":          {InUse: 2, Newest: 3, Lagging: []string{"n2"}},
		"peer n2 format=4\npeer n3 format=0": {InUse: 2, Newest: 4, Lagging: []string{"n1", "n3"}},
		"peer n2 format=4\npeer n3 format=4": {InUse: 3, Newest: 4, Lagging: []string{"n1"}},
	} {
		s := scene(t, "node mode=quorum peers=n2,n3\nstart\n"+peers+"\nrun 8s")
		if diff := cmp.Diff(want, s.Formats); diff != "" || s.Verdict != health.OK {
			t.Errorf("%q: %s; -want +got:\n%s", peers, s.Why, diff)
		}
	}
	unheard := scene(t, "node mode=quorum peers=n2,n3\nstart\npeer n2 format=3\nrun 8s").Formats
	if diff := cmp.Diff(status.Formats{InUse: 2, Newest: 3}, unheard); diff != "" {
		t.Errorf("with a member that was never heard, -want +got:\n%s", diff)
	}
}

// A member with an incompatible release is reported as such. The advice must not send the operator to a firewall or a power switch.
func TestMemberOfAnotherRelease(t *testing.T) {
	for _, node := range []string{"mode=lease peers=n2", "mode=quorum peers=n2 witnesses=w1", "mode=quorum peers=n2 witnesses=w1 disk=new"} {
		for word, want := range map[string]string{"older": "too old", "newer": "too new"} {
			s := scene(t, "node "+node+"\nwitness down\nstart\nrun 8s\npeer n2 "+word+"\nrun 1s")
			p, named := status.OtherRelease(s.Problems)
			if !named || p.Member != "n2" || !strings.Contains(p.Text, want) || !strings.Contains(s.Why, want) {
				t.Errorf("%s, %s: the verdict is %q, with the problems %v", node, word, s.Why, s.Problems)
			}
			for _, p := range s.Problems {
				if p.Member == "n2" && p.Kind != health.Version || strings.Contains(p.Next, "solovip take") {
					t.Errorf("%s, %s: %v; next: %s", node, word, p, p.Next)
				}
			}
		}
	}
}

// Packets of an incompatible release can be forged. So they count only briefly, and not at all while valid reports arrive from that
// member.
func TestOtherReleaseEnds(t *testing.T) {
	for _, story := range []string{"peer n2 older\nrun 3s", "peer n2\nrun 1s\npeer n2 newer\nrun 100ms"} {
		if p, named := status.OtherRelease(scene(t, "node mode=lease peers=n2\nstart\nrun 8s\n"+story).Problems); named {
			t.Errorf("%q: %v", story, p)
		}
	}
}

// A backup that has just started takes nothing at the witness for a whole wait. Stopping the holder then would cause an outage of that
// length.
func TestStandbyThatHasJustStarted(t *testing.T) {
	const story = "node mode=lease peers=n2\nstart\npeer n2 holds token=4\nrun "
	if s := scene(t, story+"2500ms"); s.Verdict != health.Degraded || !strings.Contains(s.Why, "could not take over at once") {
		t.Errorf("within the wait: %v: %s", s.Verdict, s.Why)
	}
	if s := scene(t, story+"3100ms"); s.Verdict != health.OK {
		t.Errorf("after the wait: %v: %s", s.Verdict, s.Why)
	}
}
