package diagnose

import (
	"fmt"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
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
	for _, p := range s.Problems { // these also name the nodes whose version is a commit
		if p.Kind == health.Version && p.About == arbiter.AboutRelease {
			return tooOldError(p.Member, "an old build of solovip")
		}
	}
	return nil
}

// RefuseRelease returns an error if the version that a member runs is too old.
func RefuseRelease(member, version string) error {
	if !arbiter.IsTooOld(version) {
		return nil
	}
	return tooOldError(member, "solovip "+version)
}

func tooOldError(member, runs string) error {
	return fmt.Errorf("nothing was changed, because %s is running %s, which is too old for the new release. To continue, %s",
		member, runs, arbiter.UpgradeTooOld)
}
