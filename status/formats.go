package status

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/disk/format"
)

// Formats says which formats the members understand. They use a new one between them only when all of them do.
type Formats struct {
	InUse   format.Version `json:"in_use"`            // the newest one that all members understand
	Newest  format.Version `json:"newest"`            // the newest one that any member understands
	Lagging []string       `json:"lagging,omitempty"` // the members that are known not to understand Newest
}

// AgreeOnFormat compares what this member, self, and all others understand. A member that was never heard may be of any release that
// speaks this mesh.
func AgreeOnFormat(self string, others []Heard) Formats {
	f := Formats{InUse: format.Current, Newest: format.Current}
	for _, h := range others {
		f.InUse, f.Newest = min(f.InUse, h.understands()), max(f.Newest, h.understands())
	}
	if format.Current < f.Newest {
		f.Lagging = append(f.Lagging, self)
	}
	for _, h := range others {
		if h.Report.Incarnation != 0 && h.understands() < f.Newest {
			f.Lagging = append(f.Lagging, h.Report.Node)
		}
	}
	return f
}

func (h Heard) understands() format.Version { return cmp.Or(h.Report.Format, format.Unnumbered) }

// Note says who lags, for people; empty: nobody does. That is no problem: the members still take over from each other.
func (f Formats) Note() string {
	if len(f.Lagging) == 0 {
		return ""
	}
	return fmt.Sprintf("not upgraded yet: %s. The members keep using data format %d until all of them support format %d",
		strings.Join(f.Lagging, ", "), f.InUse, f.Newest)
}

// Mismatch says that a member runs a release which cannot talk to this one. It rests on packets that anybody on the link can forge.
type Mismatch uint8

// The mismatches.
const (
	NoMismatch Mismatch = iota
	TooOld
	TooNew
)

// MismatchForMS is how long a Mismatch counts after the last packet that showed it, in milliseconds. The mesh reports it twice a second.
const MismatchForMS = 2000

// MismatchOf returns TooNew or TooOld.
func MismatchOf(newer bool) Mismatch {
	if newer {
		return TooNew
	}
	return TooOld
}

// UpgradeAll is what to do while members cannot talk to each other because of their releases.
const UpgradeAll = "install the newer release and restart solovip, on all hosts within seconds: see upgrading.md"

// Problem returns the mismatch of a member as a problem.
func (m Mismatch) Problem(member string) health.Problem {
	p := health.Problem{Kind: health.Version, Level: health.Degraded, Member: member, Text: "it runs a release of solovip that is " +
		"too old for the release on this host", Next: UpgradeAll}
	if m == TooNew {
		p.Text = "it runs a release of solovip that is too new for the release on this host"
		p.Next = "reinstall the previous release, or install the newer one on all other hosts: see upgrading.md"
	}
	p.Text += ", so the two cannot communicate"
	return p
}

// tooOld returns the problem of a member that is heard, but runs a release that is not supported beside this one.
func tooOld(r *arbiter.Report) health.Problem {
	return health.Problem{
		Kind: health.Version, Level: health.Degraded, Member: r.Node, About: arbiter.AboutRelease, Next: arbiter.UpgradeTooOld,
		Text: "it runs a release of solovip that is too old: this release supports only members with " +
			arbiter.OldestRelease + " or later",
	}
}

// excludesByRelease reports whether the problem says that a member's release keeps it from taking part. A member that is merely too old
// still votes and takes VIPs, so it explains no outage.
func excludesByRelease(p health.Problem) bool {
	return p.Kind == health.Version && p.About != arbiter.AboutRelease
}

// OtherRelease returns the first problem which says that a member's release keeps it from taking part.
func OtherRelease(problems []health.Problem) (p health.Problem, found bool) {
	for _, p := range problems {
		if excludesByRelease(p) {
			return p, true
		}
	}
	return p, false
}
