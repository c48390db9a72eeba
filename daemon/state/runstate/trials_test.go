package runstate

import (
	"testing"

	"github.com/solovip/solovip/node/damping"
)

func TestATrialLastsUntilTheNextBoot(t *testing.T) {
	dir := t.TempDir()
	first, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	trial := damping.Trial{Failed: "status 503", Spent: true}
	if err := first.StoreTrial("../web", trial); err != nil {
		t.Fatal(err)
	}
	next, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got := next.Trials()["../web"]; got != trial {
		t.Errorf("the next run finds %+v", got)
	}
	next.Data.Boot = "another"
	if got := next.Trials(); len(got) > 0 {
		t.Errorf("after a reboot it finds %+v", got)
	}
}
