package wording

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/tracking"
)

func TestEachSentenceFitsItsSubjects(t *testing.T) {
	codes := map[string]bool{}
	for _, e := range Catalog {
		if text := (Phrase{e, e.sample}).String(); strings.Contains(text, "%") {
			t.Errorf("%s reads %q", e.Code, text)
		}
		if codes[e.Code] {
			t.Errorf("two sentences have the code %s", e.Code)
		}
		codes[e.Code] = true
	}
}

func TestTextFromElsewhereStaysText(t *testing.T) {
	const text = "100%s of fe80::1%eth0"
	if got := ExpiredDuring(Verbatim(text)).String(); !strings.Contains(got, text) {
		t.Errorf("the phrase reads %q", got)
	}
	if why := Verbatim("").Reason(arbiter.ReasonOther); why != (arbiter.Reason{}) {
		t.Errorf("no text gives the reason %+v", why)
	}
}

func TestWhy(t *testing.T) {
	refuse, handover := arbiter.Verdict{Why: "the verdict"}, arbiter.Verdict{Do: arbiter.Handover, Why: "the verdict"}
	restraint, postponed := Verbatim("the restraint"), &Postponed{Verbatim("the delay")}
	for name, c := range map[string]struct {
		claim Claim
		want  string
	}{
		"restrained":    {Claim{Verdict: refuse, Restraint: restraint}, "the restraint"},
		"barred":        {Claim{Verdict: refuse, Restraint: restraint, Barred: InStandby.Reason(arbiter.ReasonManual)}, "the verdict"},
		"no adverts":    {Claim{Verdict: refuse}, "master down timer"},
		"a master":      {Claim{Verdict: refuse, Master: &Master{Name: "lb02"}}, "lb02"},
		"nopreempt":     {Claim{Verdict: refuse, Master: &Master{NoPreempt: true}}, "nopreempt"},
		"refused":       {Claim{Verdict: refuse, Wanted: true, Postponed: postponed}, "the verdict"},
		"leaving":       {Claim{Verdict: refuse, Stage: Leaving}, "the verdict"},
		"asking":        {Claim{Verdict: handover}, "the verdict"},
		"asking, later": {Claim{Verdict: handover, Postponed: postponed}, "the delay"},
	} {
		if got := c.claim.Why(); !strings.Contains(got, c.want) {
			t.Errorf("%s: %q lacks %q", name, got, c.want)
		}
	}
}

func TestNeeds(t *testing.T) {
	const take, removed = "solovip take", "still a member"
	consult := arbiter.Verdict{Do: arbiter.Consult}
	silent, restraint := []string{"lb02"}, Verbatim("the restraint")
	for name, c := range map[string]struct {
		claim      Claim
		has, lacks string
		manual     bool
	}{
		"leaving":               {Claim{Stage: Leaving}, "addresses", "services", false},
		"leaving with services": {Claim{Stage: Leaving, Guarded: true}, "services", take, false},
		"holding":               {Claim{Stage: Holding, Guarded: true, Mode: arbiter.ModeLease}, "permission", "services", false},
		"fenced":                {Claim{Name: "a b", Fenced: &Fenced{}}, "solovip fence clear 'a b'", take, true},
		"a backup":              {Claim{AllBackup: true}, "adverts", "repair", false},
		"impaired":              {Claim{AllBackup: true, Restraint: restraint}, "repair", take, false},
		"handed over":           {Claim{AllBackup: true, Restraint: restraint, HandedOver: true}, "hand over", "repair", false},
		"asking the holder":     {Claim{Verdict: arbiter.Verdict{Do: arbiter.Handover, Peer: "lb02"}}, "lb02", "postponed", false},
		"asking all":            {Claim{Verdict: consult, Postponed: &Postponed{}}, "answer", "postponed", false},
		"cut off":               {Claim{CutOff: &CutOff{Silent: silent}}, take, removed, true},
		"perhaps removed":       {Claim{CutOff: &CutOff{AllSilent: true}}, removed, "adverts from", true},
		"a store would tell":    {Claim{ThirdVoter: "bucket", CutOff: &CutOff{AllSilent: true}}, take, removed, true},
		"a host answers":        {Claim{CutOff: &CutOff{Station: "a host"}}, "a host", take, true},
		"another mesh key":      {Claim{CutOff: &CutOff{Silent: silent, Stranger: "lb02"}}, "solovip join", take, true},
	} {
		got := c.claim.Needs()
		rightWords := strings.Contains(got.Text, c.has) && !strings.Contains(got.Text, c.lacks)
		if !rightWords || got.Manual() != c.manual {
			t.Errorf("%s: %+v should have %q, and not %q", name, got, c.has, c.lacks)
		}
	}
}

func TestClassOfATrackerFault(t *testing.T) {
	own, other := tracking.ID{Kind: tracking.Interface, Name: "eth0"}, tracking.ID{Kind: tracking.Interface, Name: "eth1"}
	for fault, want := range map[tracking.Fault]arbiter.ReasonCode{
		{}:                                        "",
		{Cause: tracking.IsDown}:                  arbiter.ReasonOther,
		{Cause: tracking.NotLeader}:               arbiter.ReasonFollower,
		{Cause: tracking.IsDown, Tracker: own}:    arbiter.ReasonLinkDown,
		{Cause: tracking.Missing, Tracker: own}:   arbiter.ReasonInterface,
		{Cause: tracking.Missing, Tracker: other}: arbiter.ReasonOther,
	} {
		if got := TrackerFault(fault, "eth0").Code; got != want {
			t.Errorf("%+v has the code %q, want %q", fault, got, want)
		}
	}
}

func TestWeightsExplainThePriority(t *testing.T) {
	id := tracking.ID{Name: "a"}
	for _, c := range []struct {
		weight int
		values tracking.Values
		want   string
	}{
		{-2, tracking.Values{id: tracking.Down}, "(-2)"},
		{-2, tracking.Values{id: tracking.Up}, ""},
		{-2, nil, ""},
		{2, tracking.Values{id: tracking.Up}, "(+2)"},
		{2, tracking.Values{id: tracking.Down}, "not added"},
	} {
		got := strings.Join(Weights(c.values, tracking.Instance{Rules: []tracking.Rule{{ID: id, Weight: c.weight}}}), "")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("weight %d with %v reads %q, want %q", c.weight, c.values, got, c.want)
		}
	}
}

func TestAnEventNamesItsNodeAndHasABarOnce(t *testing.T) {
	bar := InStandby.Reason(arbiter.ReasonManual)
	release := OwnRelease("lb01", Verbatim(bar.Text), bar)
	if !strings.HasPrefix(release.String(), "lb01") {
		t.Errorf("the release reads %q", release)
	}
	if got := OwnRelease("lb01", OperatorHandsOver, bar); got != OperatorHandsOver {
		t.Errorf("a bar replaces another reason: %q", got)
	}
	for _, last := range []Phrase{release, OperatorHandsOver} {
		if got := WithBar(last, last, "lb01", bar).String(); strings.Count(got, release.String()) != 1 {
			t.Errorf("the vacancy reads %q", got)
		}
	}
}
