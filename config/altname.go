package config

import (
	"cmp"
	"sync"

	"github.com/solovip/solovip/internal/host/altname"
)

// lookAltnames returns the default of Options.InterfaceName, which lists the interfaces once.
func lookAltnames() func(name string) string {
	list := sync.OnceValues(altname.List)
	return func(name string) string {
		names, _ := list() // after an error an altname counts as an interface that is missing, which the status tells
		return cmp.Or(names[name], name)
	}
}
