package provision

import (
	"testing"

	"github.com/solovip/solovip/control"
)

func TestNobodyJoinsBesideAMemberThatIsTooOld(t *testing.T) {
	for member, refused := range map[*control.WitnessMember]bool{
		{Name: "lb01", Version: "0.7.0", Alive: true}: true,
		{Name: "lb01", Version: "0.7.0"}:              false, // it has been stopped, perhaps to be installed anew
		{Name: "lb01", Version: "0.8.0", Alive: true}: false,
	} {
		err := refuseTooOld(&control.WitnessCluster{Members: []control.WitnessMember{*member}})
		if (err != nil) != refused {
			t.Errorf("beside %+v: %v", *member, err)
		}
	}
}
