package diagnose

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/status"
)

// TestRemediesQuoteNames: a remedy is pasted into root's shell.
func TestRemediesQuoteNames(t *testing.T) {
	const name, word = "`a b`", "'`a b`'"
	for want, c := range map[string]Claim{
		"solovip fence clear " + word:                     {Fencing: &fencing.Record{Result: fencing.Done}, Manual: true},
		"solovip guard resume " + word:                    {Services: Services{Problem: ServicePaused}},
		"only if n2 is powered off: solovip take " + word: {Services: Services{Problem: ServiceWaiting, Unheard: []string{"n2"}}},
		`systemctl status 'a\x2db.service'`:               {Services: Services{Problem: ServiceDown, IDs: []string{`a\x2db.service`}}},
		`journalctl -u solovip --grep chk_web`: {Instances: []Instance{{
			Name:  "VI_1",
			Fault: arbiter.Reason{Code: arbiter.ReasonOther, Subject: "chk_web", Text: "script chk_web is down"},
		}}},
		`journalctl -u solovip --grep 'c\+\+'`: {Instances: []Instance{{Checks: []Check{{Name: "c++"}}}}},

		"ip address show dev 'a;b'; if that name is wrong, correct it, then: solovip reload": {
			Instances: []Instance{{Fault: arbiter.Reason{Code: arbiter.ReasonInterface, Subject: "a;b"}}},
		},
	} {
		c.Name = name
		if all := Local(&Node{Claims: []Claim{c}}); len(all) != 1 || all[0].Next != want || all[0].Claim != name {
			t.Errorf("%#v, want the remedy %s", all, want)
		}
	}
	if got, want := withoutMarks("run `solovip take "+word+"`", name), "run solovip take "+word; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestRemedyForAFencing: the status offers to clear a fencing only if that helps, and says if waiting helps, too.
func TestRemedyForAFencing(t *testing.T) {
	done := &fencing.Record{Result: fencing.Done}
	for _, c := range []struct {
		claim      Claim
		says, next string
	}{
		{
			Claim{Fencing: done},
			"clear automatically",
			"wait for the fencing to clear by itself (clear_after), or clear it now: solovip fence clear web",
		},
		{Claim{Fencing: done, Manual: true}, "until an operator clears it", "solovip fence clear web"},
		{Claim{Fencing: done, CutOff: true}, "while it cannot get permission", "solovip fence why web"},
		{Claim{Fencing: &fencing.Record{}}, "has not finished releasing", "solovip fence why web"},
	} {
		c.claim.Name = "web"
		all := Local(&Node{Claims: []Claim{c.claim}})
		if len(all) != 1 || !strings.Contains(all[0].String(), c.says) || all[0].Next != c.next {
			t.Errorf("%#v, want %q with the remedy %q", all, c.says, c.next)
		}
	}
}

// TestRenamedNode: the members have agreed on the new name, so the first advice must not be to undo that.
func TestRenamedNode(t *testing.T) {
	n := Node{Name: "lb02", Mode: arbiter.ModeLease, Excluded: arbiter.Reason{Code: arbiter.ReasonRenamed, Subject: "lb05"}}
	n.Agreed = arbiter.NewMembers(n.Mode, []arbiter.Member{{Name: "lb05", Address: netip.MustParseAddr("192.0.2.12")}})
	const want = "to take the name lb05: " + status.Join + "; to keep the name lb02, on another node: solovip member replace lb05 lb02 192.0.2.12"
	if all := n.membership(); len(all) != 1 || all[0].Next != want {
		t.Errorf("%#v, want the remedy %s", all, want)
	}
}

// TestSafeRemedyComesFirst: a node that is alone names the stopped witness or the firewall before it offers a forced takeover.
func TestSafeRemedyComesFirst(t *testing.T) {
	for stopped, want := range map[bool]string{true: "on w1: systemctl start solovip-witness", false: "nft list ruleset"} {
		n := Node{Name: "lb02", Mode: arbiter.ModeLease, Uptime: startupGrace, Peers: []Peer{{Name: "lb01"}, {Name: "w1", Witness: true}}}
		n.Peers[1].Report.Leaving = stopped
		n.Holdings = []Holding{{Name: "web", Vacancy: &Vacancy{Rescuable: true}}}
		next := n.vacancies(false, nil)[0].Next
		if first, _, forces := strings.Cut(next, "solovip take web"); !forces || !strings.Contains(first, want) {
			t.Errorf("the remedy is %q, want %q before the takeover", next, want)
		}
	}
}

// TestNoChainOfColons: what is added to a problem continues its sentence.
func TestNoChainOfColons(t *testing.T) {
	spare := problems{fault.of(subject{member: "lb02"}, "VI_1 is", "script chk is down"), status.Absent("lb03", false, false, false)}
	status.WithoutSpare(spare, "web", "lb01", []string{"lb02", "lb03"})
	twice := problems{timingDiffers.of(subject{"lb02", "", "lb01"}, "3s", "6s")}
	status.WithoutSpare(twice, "web", "lb01", []string{"lb02"})
	if text := twice[0].Text; strings.Count(text, ", so ") != 1 || !strings.HasSuffix(text, ", and nobody would take over from lb01") {
		t.Errorf("a second consequence reads: %s", text)
	}
	vacant := noHolder.of(subject{claim: "web"}, "")
	for want, p := range map[string]health.Problem{
		"lb02: VI_1 is in FAULT because script chk is down, so nobody would take over " +
			"from lb01": spare[0],
		"lb03 is unreachable, so nobody would take over " +
			"from lb01": spare[1],
		"web: no node is known to hold the VIP, because lb01 is in standby mode, and " +
			"takes no VIP": vacant.Because(standby.of(subject{member: "lb01"})),
		"web: no node is known to hold the VIP, because lb01's configuration sets mode veto, but the members have agreed " +
			"on mode lease": vacant.Because(otherMode.of(subject{member: "lb01"}, "veto", "lease")),
		"web: no node is known to hold the VIP, because on lb01 the cluster has only two voters, so the VIPs go down if either " +
			"one fails": vacant.Because(twoVoters.of(subject{member: "lb01"})),
	} {
		if got := p.String(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// TestStrictHolder: a VIP that vrrp_strict silences does not send the operator to the firewall.
func TestStrictHolder(t *testing.T) {
	holder := Peer{Name: "lb01"}
	holder.Report.Problems = Host{Causes: Causes{StrictClaims: []string{"web"}}}.Problems()
	failed := FailedHealth{Failure: healthcheck.Failure{Cause: healthcheck.Unanswered}}
	for claim, want := range map[string]Row{"web": vipDropped, "mail": vipUnanswered} {
		if got := failed.rowOfVIP(holder.isStrict(claim)); got != want {
			t.Errorf("%s: %v, want %v", claim, got, want)
		}
	}
}

// TestOwnKeyIsOutOfStep: a node that gets packets of the others is not told to force a takeover, and its verdict stays.
func TestOwnKeyIsOutOfStep(t *testing.T) {
	var j status.Judgement
	j.Judge(problems{noHolder.of(subject{claim: "web"}, "solovip take web"), status.Absent("lb01", false, false, false)}, "")
	j = Contacts{Self: "lb02", Peers: []Contact{{Name: "lb01", WrongKey: true}}}.Explain(j)
	if j.Verdict != health.Down || !strings.Contains(j.Problems[0].Next, "from lb01 to lb02") || !j.Problems[1].Secondary {
		t.Errorf("%#v", j)
	}
}
