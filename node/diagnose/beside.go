package diagnose

import (
	"strconv"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
)

// This file reports two things on the host that interfere with solovip: a keepalived that is still running, and a drill, in which `solovip
// split` drops traffic on purpose to test a network split. A Row (row.go) is the template of a problem: its kind, severity, text and
// remedy. A row with the severity health.OK is only a warning.

// Keepalived is a keepalived that runs in the node's network namespace.
type Keepalived struct {
	PID       int
	InUnit    bool // it runs under keepalived.service
	SharesVIP bool // it has, or may have, one of this node's VIPs in its configuration
}

//nolint:gochecknoglobals // a table
var (
	keepalivedSharesVIP = Row{
		health.Program, health.Degraded,
		"keepalived is running alongside solovip (process {1}), and may take the same VIP without asking for permission",
		"{2}",
	}
	keepalivedRuns = Row{
		health.Program, health.OK,
		"keepalived is running alongside solovip (process {1}), with different VIPs",
		"if that is not intended: {2}",
	}
	drillRuns = Row{
		health.Network, health.OK,
		"a split-brain drill is dropping traffic on this host for another {1}",
		"wait, or end the drill now: solovip split --end",
	}
)

func (k Keepalived) problem() health.Problem {
	pid := strconv.Itoa(k.PID)
	stop := "kill " + pid + "; then make sure that keepalived is not started at boot"
	if k.InUnit {
		stop = "systemctl disable --now keepalived"
	}
	row := keepalivedRuns
	if k.SharesVIP {
		row = keepalivedSharesVIP
	}
	return row.of(subject{about: "keepalived"}, pid, stop)
}

// Drill returns the warning that a drill on the member will go on dropping traffic for this long.
func Drill(member string, left time.Duration) health.Problem {
	return drillRuns.of(subject{member: member, about: "drill"}, quote.Duration(max(left.Round(time.Second), time.Second)))
}
