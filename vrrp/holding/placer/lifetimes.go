package placer

import (
	"time"

	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// Lifetimes says which lifetimes the addresses get.
type Lifetimes uint8

const (
	// Exact gives each address the lifetime that is asked for, each time.
	Exact Lifetimes = iota
	// InTurns is Exact for a claim with up to PerTurn addresses. Of more, each extension serves the next PerTurn, and lifetimes are as many
	// times as long as there are turns. For each address the kernel walks all those of its interface, so the cost would grow with the square.
	InTurns
	// Permanent gives no lifetimes. So the kernel reports nothing while nothing changes.
	Permanent
)

// PerTurn is how many addresses of a claim are extended at a time with InTurns.
const PerTurn = 500

// turns returns how many extensions it takes to serve so many addresses.
func (l Lifetimes) turns(addresses int) int {
	if l != InTurns {
		return 1
	}
	return max(1, (addresses+PerTurn-1)/PerTurn)
}

// of returns the lifetime of each of so many addresses, for the one that is asked for. 0 stays.
func (l Lifetimes) of(asked time.Duration, addresses int) time.Duration {
	if l == Permanent && asked > 0 {
		return vip.Forever
	}
	return asked + time.Duration(l.turns(addresses)-1)*min(asked, perTurn)
}

// perTurn is how long a turn may take. The node asks for an extension each second.
const perTurn = 2 * time.Second

// due returns those of a claim's addresses whose turn it is, if all are on.
func (l Lifetimes) due(h *held) []holding.Address {
	switch turns := l.turns(len(h.addresses)); {
	case l == Permanent:
		return nil
	case turns > 1:
		from := h.turn % turns * PerTurn
		return h.addresses[from:min(from+PerTurn, len(h.addresses))]
	}
	return h.addresses
}
