package diagnose

import (
	"strings"

	"github.com/solovip/solovip/health"
)

// This file warns of systemd units that are not enabled. Everything works until the next reboot, after which the daemon would be missing,
// or its certificate would no longer be renewed. The problems are made from rows of table.go, which have the text and the remedy.

// Disabled names the systemd units of a member that would not start at boot: the daemon, and the timer that renews its certificate. A field
// is empty if its unit is enabled, or is not needed.
type Disabled struct{ Daemon, Timer string }

// Problems returns at most one problem, whose remedy enables all the units.
func (d Disabled) Problems(member string) []health.Problem {
	var all problems
	switch {
	case d.Daemon != "":
		all.add(notAtBoot, subject{member: member, about: d.Daemon}, strings.TrimSpace(d.Daemon+" "+d.Timer))
	case d.Timer != "":
		all.add(notRenewed, subject{member: member, about: d.Timer})
	}
	return all
}
