package scenario

import (
	"slices"
	"strings"
	"testing"
)

func TestEverydayFaults(t *testing.T) {
	var taken []string
	for _, s := range Shipped() {
		taken = append(taken, s.Name)
	}
	for _, s := range Everyday() {
		if slices.Contains(taken, s.Name) {
			t.Errorf("%s is there twice, or among the shipped scenarios", s.Name)
		}
		taken = append(taken, s.Name)
		others := slices.DeleteFunc(slices.Clone(s.Settings), func(set Setting) bool { return set.Block == ClusterBlock })
		if !s.Plain || len(others)+len(s.Files) > 0 || !s.On(Keepalived) {
			t.Errorf("%s is not played on keepalived with the same file", s.Name)
		}
		for _, system := range []System{Lease, Quorum, Bucket} {
			if !s.On(system) || s.Expect[system].TwoAtMost != 0 {
				t.Errorf("%s does not forbid two holders on %s", s.Name, system)
			}
		}
		if want := strings.Contains(s.Name, "-mgmt-"); s.Managed() != want {
			t.Errorf("%s has a management network: %v, want %v", s.Name, !want, want)
		}
	}
	if _, ok := Find("everyday-blips"); !ok {
		t.Error("an everyday fault is not found by its name")
	}
}
