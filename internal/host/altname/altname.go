package altname

import (
	"errors"
	"fmt"

	"github.com/vishvananda/netlink"
)

// List returns the names of this host's interfaces by their altnames.
func List() (map[string]string, error) {
	links, err := netlink.LinkList()
	for tries := 1; errors.Is(err, netlink.ErrDumpInterrupted) && tries < mostTries; tries++ {
		links, err = netlink.LinkList()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list interfaces: %w", err)
	}
	names := map[string]string{}
	for _, link := range links {
		for _, alt := range link.Attrs().AltNames {
			names[alt] = link.Attrs().Name
		}
	}
	return names, nil
}

// mostTries is how often List asks while interfaces keep changing. After that it returns an error.
const mostTries = 10
