package settings

import (
	"net/url"
	"slices"
	"strconv"

	"github.com/solovip/solovip/config"
)

// witnessPorts returns each port of the endpoints once. w may be nil.
func witnessPorts(w *config.Witness) (ports []uint16) {
	if w == nil {
		return nil
	}
	for _, endpoint := range w.Endpoints {
		u, err := url.Parse(endpoint)
		if err != nil {
			continue // the configuration has an error then
		}
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if err == nil && !slices.Contains(ports, uint16(port)) {
			ports = append(ports, uint16(port))
		}
	}
	return ports
}
