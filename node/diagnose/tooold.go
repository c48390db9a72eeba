package diagnose

import (
	"fmt"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/status"
)

// RefuseTooOld returns an error if a node, or a member that it hears, runs a release that is not supported beside this one. Commands call
// it before they change the cluster.
func RefuseTooOld(s status.Snapshot) error {
	if err := RefuseRelease(s.Node, s.Version); err != nil {
		return err
	}
	for _, p := range s.Peers {
		if err := RefuseRelease(p.Name, p.Version); p.Heard && err != nil {
			return err
		}
	}
	return nil
}

// RefuseRelease returns an error if the version that a member runs is too old.
func RefuseRelease(member, version string) error {
	if !arbiter.IsTooOld(version) {
		return nil
	}
	return fmt.Errorf("nothing was changed, because %s is running solovip %s, which is too old for this release. To continue, %s",
		member, version, arbiter.UpgradeTooOld)
}
