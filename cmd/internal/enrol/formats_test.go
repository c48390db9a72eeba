package enrol

import (
	"net/netip"
	"testing"

	"github.com/solovip/solovip/internal/disk/format"
)

func TestTokenOfALaterFormat(t *testing.T) {
	token := Token{Server: netip.MustParseAddrPort("10.0.0.13:2381")}
	if got, err := ParseToken("format=3/" + token.String()); err != nil || got != token {
		t.Errorf("format 3: %v, %v", got, err)
	}
	if _, err := ParseToken("format=99/anything"); !format.Refused(err) {
		t.Errorf("format 99: %v", err)
	}
}
