package enrol

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestTheLikeliestSourceComesFirst(t *testing.T) {
	var own []netip.Prefix
	for text := range strings.FieldsSeq("127.0.0.1/8 ::1/128 fe80::1/64 10.0.0.11/24 fd07::11/64 fd00::100/64 fd00::101/64 fd00::11/64") {
		own = append(own, netip.MustParsePrefix(text))
	}
	c := Client{VIPs: []netip.Addr{netip.MustParseAddr("fd00::100"), netip.MustParseAddr("fd00::101")}}
	for _, row := range []struct{ preferred, server, want string }{ // an invalid IP is the kernel's choice
		{"fd00::100", "fd09::13", "[[fd00::11 fd07::11] [invalid IP]]"},
		{"fd07::11", "fd00::13", "[[invalid IP] [fd00::11]]"},
		{"10.0.0.11", "10.0.0.13", "[[invalid IP]]"},
	} {
		got := fmt.Sprint(c.rounds(netip.MustParseAddr(row.preferred), netip.MustParseAddr(row.server), own))
		if got != row.want {
			t.Errorf("from %s to %s: the rounds are %s, want %s", row.preferred, row.server, got, row.want)
		}
	}
}

func TestWhichAttemptCounts(t *testing.T) {
	first, second, third := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2"), netip.MustParseAddr("192.0.2.3")
	expired := finalError{errors.New("the token has expired")}
	for name, row := range map[string]struct {
		results map[netip.Addr]error // the others are refused with their address
		want    string
	}{
		"the last one is accepted":         {map[netip.Addr]error{third: nil}, "accepted 192.0.2.3"},
		"all are refused":                  {nil, "refused 192.0.2.1"},
		"a later one shows the real cause": {map[netip.Addr]error{third: expired}, "the token has expired"},
		"no other address would help":      {map[netip.Addr]error{first: expired, second: nil}, "the token has expired"},
	} {
		host, err := firstAccepted([][]netip.Addr{{first}, {second, third}}, func(from netip.Addr) (Host, error) {
			if result, has := row.results[from]; has {
				return Host{Name: "accepted " + from.String()}, result
			}
			return Host{}, fmt.Errorf("refused %v", from)
		})
		got := host.Name
		if err != nil {
			got = err.Error()
		}
		if got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

// A host whose only usable address is a VIP sends its request from there.
func TestTheServiceDoesNotAdviseAVIP(t *testing.T) {
	s := newStage(t)
	s.before = []Cluster{{VIPs: []netip.Addr{s.members[0].Addr}}}
	s.members = nil
	_, err := Client{}.Join(t.Context(), s.invite(t, time.Minute))
	if err == nil || !strings.Contains(err.Error(), "is a VIP") || strings.Contains(err.Error(), "member replace") {
		t.Errorf("a request from a VIP: %v", err)
	}
}

func TestATimeoutDoesNotBlameAnOpenPort(t *testing.T) {
	err := unanswered(netip.MustParseAddrPort("192.0.2.13:7947"), context.DeadlineExceeded, true)
	if !strings.Contains(err.Error(), "accepted the connection") {
		t.Error(err)
	}
}
