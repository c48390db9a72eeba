package unitname_test

import (
	"testing"

	"github.com/solovip/solovip/internal/host/unitname"
)

func TestRemedy(t *testing.T) {
	got := unitname.Remedy("solovip config check; systemctl reload solovip; systemctl restart solovip-witness; solovip status")
	if want := "keepalived -t; systemctl reload keepalived; systemctl restart solovip-witness; solovip status"; got != want {
		t.Errorf("got %s", got)
	}
}
