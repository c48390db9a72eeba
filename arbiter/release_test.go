package arbiter

import "testing"

func TestWhichReleaseIsTooOld(t *testing.T) {
	for _, c := range []struct {
		report Report
		want   bool
	}{
		{Report{Version: "0.7.0", Ranks: true}, true},
		{Report{Version: "0.4.0~dev"}, true},
		{Report{Version: "0.0.1869", Witness: true}, true},
		{Report{Version: "905f750c"}, true},
		{Report{}, false},
		{Report{Version: "452b2f6c", Ranks: true}, false},
		{Report{Version: "452b2f6c", Witness: true}, false},
		{Report{Version: OldestRelease}, false}, // a relay that is too old has dropped Ranks
		{Report{Version: "0.10.0~dev2", Ranks: true}, false},
		{Report{Version: "1.0.0", Ranks: true}, false},
	} {
		if got := ComesFromTooOld(&c.report); got != c.want {
			t.Errorf("version %q, witness %t, ranks %t: too old is %t", c.report.Version, c.report.Witness, c.report.Ranks, got)
		}
	}
}

func FuzzIsTooOld(f *testing.F) {
	f.Add("0.7.0")
	f.Fuzz(func(t *testing.T, version string) {
		if IsTooOld(version) && !ComesFromTooOld(&Report{Version: version, Ranks: true}) {
			t.Errorf("%q is too old, but a report with that version is not", version)
		}
	})
}
