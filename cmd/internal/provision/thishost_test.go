package provision

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/solovip/solovip/cmd/internal/preset"
)

func TestNoCertificateIsMadeBeforeTheClockIsSet(t *testing.T) {
	t.Parallel()
	for year, refused := range map[int]bool{1970: true, 2019: true, 2020: false} {
		if err := checkClock(time.Date(year, time.June, 1, 0, 0, 0, 0, time.UTC)); (err != nil) != refused {
			t.Errorf("in %d: %v", year, err)
		}
	}
}

func TestJoinLeavesTryVIPOutForAPortOnLoopback(t *testing.T) {
	t.Parallel()
	page, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer page.Close()
	j := joiner{Host: Host{Out: io.Discard}}
	j.got.Offer.Check = "http://" + page.Addr().String() + "/"
	if got := j.vipCheck(); got != preset.WithoutVIPCheck {
		t.Errorf("the first node decides %q", got)
	}
	j.got.Offer.VIPCheck = preset.WithVIPCheck
	if got := j.vipCheck(); got != preset.WithVIPCheck {
		t.Errorf("beside a node that has try_vip, the second one decides %q", got)
	}
}
