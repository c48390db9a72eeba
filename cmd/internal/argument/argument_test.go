package argument_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/cmd/internal/argument"
)

func TestDuration(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"0": 0, "30": 30 * time.Second, "1h30m": 90 * time.Minute, "30min": 30 * time.Minute, "1d": 24 * time.Hour,
		"1 day 2 hours": 26 * time.Hour, "1.5d": 36 * time.Hour, "250us": 250 * time.Microsecond,
	} {
		if got, err := argument.Duration(text); err != nil || got != want {
			t.Errorf("%q is read as %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "soon", "1M", "1,5h", "1h x", "999999d", "-1d"} {
		if got, err := argument.Duration(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func TestPastTimeReadsWhatJournalctlDoes(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 3, 12, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{
		"90m": "2027-01-03 10:30:00", "-1h": "2027-01-03 11:00:00", "1 hour ago": "2027-01-03 11:00:00", "7d": "2026-12-27 12:00:00",
		"now": "2027-01-03 12:00:00", "today": "2027-01-03 00:00:00", "yesterday": "2027-01-02 00:00:00",
		"03:00": "2027-01-03 03:00:00", "3:00:07": "2027-01-03 03:00:07", "2027-01-02": "2027-01-02 00:00:00",
		"2027-01-02 03:00": "2027-01-02 03:00:00", "2027-01-02T03:00:00": "2027-01-02 03:00:00",
		"2027-01-02T03:00:00Z": "2027-01-02 04:00:00", "2027-01-02 03:00 UTC": "2027-01-02 04:00:00", "@0": "1970-01-01 01:00:00",
	} {
		got, err := argument.PastTime(text, now)
		if shown := got.In(now.Location()).Format(time.DateTime); err != nil || shown != want {
			t.Errorf("%q is read as %s, %v; want %s", text, shown, err, want)
		}
	}
	for _, text := range []string{"2027", "last tuesday", "25:00", "--1h"} {
		if got, err := argument.PastTime(text, now); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func TestLeadingZerosAreNotOctal(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]uint64{"051": 51, "09": 9, "0": 0, "0x33": 51, "+7": 7} {
		if got, err := argument.Number(text); err != nil || got != want {
			t.Errorf("%q is read as %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestMemberIsRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	for text, reason := range map[string]string{
		"lb01=10.0.0.11/24":               "prefix length",
		"lb01=10.0.0.11:7946":             "includes a port",
		"lb01=lb01.example.com":           "host name",
		"lb01=10.0.0.311":                 "not an IP address",
		"10.0.0.11":                       "not NAME=ADDRESS",
		"a 10.0.0.9\nnode lb01=10.0.0.11": "configuration file",
		"lb#1=10.0.0.11":                  "configuration file",
	} {
		if _, _, err := argument.Member(text); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%q gives the error %v, want one with %q", text, err, reason)
		}
	}
}

func FuzzReaders(f *testing.F) {
	for _, seed := range []string{"1d 2h", "-1h", "03:00 UTC", "lb01=[::1]", "["} {
		f.Add(seed)
	}
	now := time.Date(2027, 1, 3, 12, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, text string) {
		length, err := argument.Duration(text)
		if err == nil && length < 0 && !strings.HasPrefix(text, "-") {
			t.Errorf("%q has overflowed to %v", text, length)
		}
		if at, err := argument.PastTime(text, now); err != nil && !at.IsZero() {
			t.Errorf("%q gives both a time and an error", text)
		}
		if name, addr, err := argument.Member(text); err == nil && (!addr.IsValid() || len(strings.Fields(name)) != 1) {
			t.Errorf("%q gives the member %q at %v", text, name, addr)
		}
	})
}
