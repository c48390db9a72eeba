package arbiter

import (
	"fmt"
	"slices"
)

// OldestRelease is the oldest release of solovip that is supported in one cluster with this one. A member of an older release is still
// heard, and its reports and votes count. If it looked dead, another node could take a VIP that it holds.
const OldestRelease = "0.8.0"

// AboutRelease is the About of the problem of a member that is heard, although its release is too old.
const AboutRelease = "release"

// IsTooOld reports whether a version, such as "0.7.0" or "0.4.0~dev", belongs to a release before [OldestRelease]. A version that is no
// release number, such as a commit, is not known to be too old.
func IsTooOld(version string) bool {
	got, isNumber := parseRelease(version)
	oldest, _ := parseRelease(OldestRelease)
	return isNumber && slices.Compare(got, oldest) < 0
}

// ComesFromTooOld reports whether the sender of a report runs a release before [OldestRelease]. If the first releases were built from
// source, their version is a commit. Their nodes are recognised because they do not set Ranks.
func ComesFromTooOld(r *Report) bool {
	if _, isNumber := parseRelease(r.Version); isNumber {
		return IsTooOld(r.Version)
	}
	return r.Version != "" && !r.Witness && !r.Ranks
}

// parseRelease returns the major and the minor number of a version.
func parseRelease(version string) (numbers []int, ok bool) {
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d.", &major, &minor)
	return []int{major, minor}, err == nil
}

// UpgradeTooOld says how to upgrade a cluster that has a member of a release before [OldestRelease].
const UpgradeTooOld = "install release " + OldestRelease + " on all members first, even where a later one is already installed. " +
	"If the VIPs may go down, you can instead stop solovip on all members, upgrade them, and start them again. " +
	"See /usr/share/doc/solovip/docs/reference/releases.md"
