package diagnose

import (
	"strconv"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/node/loss"
)

// This file reports a member whose network port seems to lose packets. The level OK makes the problem a warning.

//nolint:gochecknoglobals // a table
var portLoses = Row{
	health.Loss, health.OK,
	"this node's network port seems to lose packets: within a minute its best path had {1} gaps, and a path between other members had {2}",
	"ip -s link; check this host's cable and switch port, and whether its link is full",
}

// OfWitnessPort returns the problem of a witness's port, if the verdict shows one. It stays a warning, because no client uses that port.
func OfWitnessPort(witness string, v loss.Verdict) []health.Problem {
	v.Lasting = false
	return ofPort(witness, v)
}

func ofPort(member string, v loss.Verdict) []health.Problem {
	if !v.Doubted {
		return nil
	}
	row := portLoses
	if v.Lasting {
		row = row.at(health.Degraded)
	}
	var all hostProblems
	all.add(health.WorsensTakeover, row, subject{member: member, about: "port"}, strconv.Itoa(v.Own), strconv.Itoa(v.Others))
	return all.list
}
