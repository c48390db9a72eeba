package verify

import "testing"

// The observer stalls in each of these runs. That excuses everything but two holders.
func TestTwoHoldersAreFinal(t *testing.T) {
	alsoOnN1 := func(source Source) History {
		h := powerOff()
		h.Spans = append(h.Spans, Span{source, "n1", 4000 * ms, 4100 * ms})
		return h
	}
	withSecondVIP := func(spans ...Span) History {
		h := powerOff()
		h.Others = []History{{Name: "VI_2", Spans: spans}}
		return h
	}
	for _, c := range []struct {
		name    string
		history History
		expect  Expect
		again   bool
	}{
		{"one holder", powerOff(), Expect{}, true},
		{"two answer", alsoOnN1(ARP), Expect{}, false},
		{"two have the address", alsoOnN1(Address), Expect{}, false},
		{"two services", alsoOnN1(Service), Expect{}, false},
		{"two answer for another VIP", withSecondVIP(alsoOnN1(ARP).Spans...), Expect{}, false},
		{"a divided group", withSecondVIP(Span{ARP, "n1", 100 * ms, 6000 * ms}), Expect{Whole: true}, false},
		{"a longer split than expected", alsoOnN1(ARP), Expect{TwoAtMost: 50 * ms}, false},
		{"an expected split", alsoOnN1(ARP), Expect{TwoAtMost: 500 * ms}, true},
		{"two services that are allowed", alsoOnN1(Service), Expect{TwoServices: true}, true},
	} {
		c.history.Blind = []Gap{{ARP, 2000 * ms, 3000 * ms}}
		if v := Judge(c.history, c.expect); v.Pass() || v.Inconclusive != c.again {
			t.Errorf("%s: inconclusive %v, want %v: %q", c.name, v.Inconclusive, c.again, v.Failures)
		}
	}
}
