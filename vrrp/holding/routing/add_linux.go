package routing

import (
	"errors"

	"github.com/solovip/solovip/vrrp/holding"
)

// addAddress adds a static address. If another interface has got the name of its former one, it removes the address from that one.
func (k *Keeper) addAddress(a holding.Address) (undo func() error, err error) {
	undo, err = k.kernel.addAddress(a)
	if former := k.moved(a.String(), holding.Hop{Interface: a.Interface}, err); former != 0 {
		if err := k.kernel.removeAddressFrom(former, a); err != nil {
			k.Log.Error("removing a static address failed", "what", a.String(), "err", err)
		}
	}
	return undo, err
}

// addRoute adds a route. If it leads through another interface than before, it removes the former route: the kernel keeps both.
// It replaces a route that has lost its source.
func (k *Keeper) addRoute(h *kept, r holding.Route) (undo func() error, err error) {
	text := r.String()
	undo, err = k.kernel.addRoute(r)
	if h.sourceless[text] && errors.Is(err, errThere) && !k.host[text] && undo() == nil {
		undo, err = k.kernel.addRoute(r)
	}
	if err == nil {
		delete(h.sourceless, text)
	}
	if len(r.Hops) != 1 {
		return undo, err
	}
	if former := k.moved(text, r.Hops[0], err); former != 0 {
		if err := deleteRoute(r, []int{former}); err != nil {
			k.Log.Error("removing a virtual route or rule failed", "what", text, "err", err)
		}
	}
	return undo, err
}

// moved notes on which interface an item is. added is the result of adding it. moved returns the index of another interface on
// which this program had added the item before; 0: there is none.
func (k *Keeper) moved(text string, to holding.Hop, added error) int {
	former, known := k.links[text]
	if added != nil && (known || !errors.Is(added, errThere)) {
		return 0
	}
	now := k.kernel.linkOf(to)
	k.links[text] = now
	if now == 0 || now == former || k.host[text] {
		return 0
	}
	return former
}
