package hostcheck

import (
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/virtual"
)

// Thin saves memory by dropping everything about the real servers that [Causes] does not need: all their checks, and most servers of a
// large table.
func Thin(all []virtual.Server) {
	wanted := map[realServer]bool{}
	for _, s := range sample(all) {
		wanted[s] = true
	}
	seen := seenPrograms{}
	for i, v := range all {
		var kept []virtual.RealServer
		for _, r := range v.RealServers {
			thin := virtual.RealServer{Addr: r.Addr, Forwarding: r.Forwarding}
			thin.NotifyUp = seen.keepFirst(r.NotifyUp)
			thin.NotifyDown = seen.keepFirst(r.NotifyDown)
			hasNewProgram := len(thin.NotifyUp.Args)+len(thin.NotifyDown.Args) > 0
			if hasNewProgram || wanted[realServer{r.Addr.Addr(), r.Forwarding.Method, r.Pos}] {
				kept = append(kept, thin)
			}
		}
		all[i].RealServers = kept
	}
}

type program struct{ name, user string }

type seenPrograms map[program]bool

// keepFirst returns a copy of the command without its arguments the first time that its program is seen, and an empty command after that.
func (all seenPrograms) keepFirst(c reading.Command) reading.Command {
	if len(c.Args) == 0 || all[program{c.Args[0], c.User}] {
		return reading.Command{}
	}
	all[program{c.Args[0], c.User}] = true
	return reading.Command{Args: []string{strings.Clone(c.Args[0])}, User: strings.Clone(c.User)}
}
