package diagnose

import (
	"strings"

	"github.com/solovip/solovip/health"
)

// Disabled names the units of a member that would not start at boot. Empty: it is enabled, or not needed.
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
