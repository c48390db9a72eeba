package unitname_test

import (
	"testing"

	"github.com/solovip/solovip/internal/host/unitname"
)

func TestRemedy(t *testing.T) {
	got := unitname.Remedy("solovip config check; solovip reload; systemctl restart solovip-witness; solovip reload --all")
	if want := "keepalived -t; systemctl reload keepalived; systemctl restart solovip-witness; solovip reload --all"; got != want {
		t.Errorf("got %s", got)
	}
}
