package diagnose

import (
	"cmp"
	"strconv"
	"strings"
)

// Some remedies tell the operator which port to open in a firewall. This file formats those port numbers: that of the mesh, over which
// members exchange reports, and those of the witness's etcd.

// These default ports are named if the caller has not said which ones are in use.
const (
	usualMeshPort    = 7946
	usualWitnessPort = 2379
)

func meshPort(port uint16) string { return strconv.Itoa(int(cmp.Or(port, usualMeshPort))) }

func witnessPorts(ports []uint16) string {
	if len(ports) == 0 {
		return strconv.Itoa(usualWitnessPort)
	}
	var words []string
	for _, port := range ports {
		words = append(words, strconv.Itoa(int(port)))
	}
	return strings.Join(words, " or ")
}
