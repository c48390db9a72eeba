package diagnose

import (
	"cmp"
	"strconv"
	"strings"
)

// The ports that remedies name if a program that embeds a node has given none.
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
