package enrol

import (
	"net/netip"
	"path/filepath"
	"testing"
	"time"
)

func TestRenewalByAWrongClockStaysValid(t *testing.T) {
	now := time.Now()
	a, err := NewAuthority(filepath.Join(t.TempDir(), "enrolment"), "edge", now)
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := a.Issue("w1", netip.MustParseAddr("192.0.2.13"), now)
	if err != nil {
		t.Fatal(err)
	}
	for _, clock := range []time.Time{now.AddDate(2, 0, 0), now.AddDate(-3, 0, 0)} {
		next, err := a.Renew(Identity{Cert: cert, Key: key}, clock)
		if err != nil {
			t.Fatal(err)
		}
		from, until, err := Validity(next)
		for _, at := range []time.Time{now, clock} {
			if err != nil || at.Before(from) || at.After(until) {
				t.Errorf("renewed at %v, it is not valid at %v: %v", clock, at, err)
			}
		}
	}
}
