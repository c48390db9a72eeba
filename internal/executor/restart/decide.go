package restart

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// Found is what a start knows of the previous run. The daemon learns it bit by bit, and decides again each time.
type Found struct {
	Now    time.Time        // on the boot clock
	Stored node.Restored    // what the disk says
	Listed map[string]Claim // what the run state lists
	Left   *Left            // what was left in place for a successor; nil: nothing
	// Damaged says that the run state could not be read, so the tokens of Listed are not known.
	Damaged bool
	// File is nil until the configuration has been read.
	File *File
	// On has the claims that still had an address on the host when they were cleaned up.
	On []string
	// Unstopped has the claims of which a guarded service could not be shown to be stopped.
	Unstopped []string
}

// File is what the present configuration would put on the host.
type File struct {
	Mode arbiter.Mode
	// Claims has the addresses and guards of each claim. It lacks those whose services run with other commands than they have now.
	Claims map[string]Claim
}

// Plan is what a start has to do.
type Plan struct {
	// Stay has the claims that stay on the host: they are adopted, or may be once the configuration is known.
	Stay []string
	// Clean has the claims whose addresses have to be removed, and whose services have to be killed.
	Clean []string
	// Restored is what the node starts with, when that has been done.
	Restored node.Restored
}

// Decide returns the plan. A claim is adopted if it was left in place, is not too old, and is unchanged in the configuration. Every other one
// is cleaned up. It is then released if its addresses were still on, unless one of its services may still run or its token is unknown.
func Decide(f Found) Plan {
	p := Plan{Restored: f.Stored}
	p.Restored.Kept, p.Restored.Former = map[string]node.Kept{}, map[string]node.Former{}
	if f.Left != nil {
		p.Restored.HandedOver = f.Left.HandedOver
	}
	for _, name := range slices.Sorted(maps.Keys(f.Listed)) {
		c := f.Listed[name]
		left, inPlace := f.inPlace(name)
		switch {
		case inPlace && f.File == nil:
			p.Stay = append(p.Stay, name)
		case inPlace && f.unchanged(name):
			p.Stay = append(p.Stay, name)
			p.Restored.Kept[name] = node.Kept{Token: c.Token, Leased: atBoot(left.Leased), Promised: atBoot(left.Promised), Lasts: left.Lasts}
		default:
			p.Clean = append(p.Clean, name)
			if slices.Contains(f.On, name) && !f.Damaged && !slices.Contains(f.Unstopped, name) {
				p.Restored.Former[name] = node.Former{Token: c.Token, Settled: c.Settled}
			}
		}
	}
	return p
}

// inPlace returns the permission with which a claim was left in place; false: it was not, or too long ago.
func (f Found) inPlace(name string) (LeftClaim, bool) {
	if f.Left == nil {
		return LeftClaim{}, false
	}
	left, there := f.Left.Claims[name]
	return left, there && f.Now.Before(atBoot(left.Until))
}

// unchanged reports whether the configuration has a claim as it is on the host.
func (f Found) unchanged(name string) bool {
	was := f.Listed[name]
	is, there := f.File.Claims[name]
	sameAddresses := slices.EqualFunc(was.Addresses, is.Addresses, func(stored, configured vip.Address) bool {
		stored.Preferred = configured.Preferred // it is not stored, and the next extension sets it
		return stored == configured
	})
	return there && f.Left.Mode == f.File.Mode.String() && sameAddresses && slices.Equal(was.Guards, is.Guards)
}
