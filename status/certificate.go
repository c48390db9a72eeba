package status

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/health"
)

// Invalid returns the problem of a certificate that has ended or is not valid yet. then says what follows from that, and replace how to
// get another one.
func (c Certificate) Invalid(now time.Time, then, replace string) (p health.Problem, invalid bool) {
	p = health.Problem{Kind: health.Certificate, Level: health.Degraded, About: c.File, Next: replace, Explains: health.Witness}
	switch {
	case now.After(c.Ends):
		p.Text = fmt.Sprintf("the certificate %s expired on %s, so %s", c.File, c.Ends.UTC().Format(time.DateOnly), then)
		if c.Authority {
			p.Next = AnotherAuthority
		}
	case now.Before(c.Begins):
		p.Text = fmt.Sprintf("the certificate %s is not valid before %s, "+
			"which is in the future according to this host's clock", c.File, c.Begins.UTC().Format("2006-01-02 15:04 MST"))
		p.Next = "timedatectl; correct the clock, or if the clock is right: " + replace
	default:
		return health.Problem{}, false
	}
	return p, true
}
