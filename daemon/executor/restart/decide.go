package restart

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// Found is what a starting daemon knows about the previous run. The daemon cleans up before it reads the configuration, because that may be
// broken by now. So it fills Found in step by step, and calls [Decide] again after each step.
type Found struct {
	Now    time.Time        // on the boot clock
	Stored node.Restored    // the state from [Disk]
	Listed map[string]Claim // the claims that the run state lists
	Left   *Left            // what the previous run has left in place for a live upgrade; nil if nothing
	// Damaged says that the run state could not be read, so the fencing tokens of the claims in Listed are not known.
	Damaged bool
	// File is nil until the configuration has been read.
	File *File
	// On has the claims that still had an address on the host when they were cleaned up.
	On []string
	// Unstopped has the claims of which a guarded service could not be shown to be stopped.
	Unstopped []string
}

// File is what the current configuration file would put on the host.
type File struct {
	Mode arbiter.Mode
	// Claims has the addresses and guards of each claim. The caller leaves out a claim whose services were started with different commands
	// than the file has now, so that this claim is not adopted.
	Claims map[string]Claim
}

// Plan is what a starting daemon has to do about the claims of the previous run.
type Plan struct {
	// Stay has the claims that stay on the host, because they are adopted, or may be adopted once the configuration has been read.
	Stay []string
	// Clean has the claims whose addresses have to be removed, and whose services have to be killed.
	Clean []string
	// Restored is the state with which the node starts after the clean-up. Restored.Kept has the claims to adopt, and Restored.Former those
	// to release.
	Restored node.Restored
}

// Decide returns the plan for what has been found so far.
//
// A claim is adopted if the previous run has left it in place, the deadline for adopting it ([LeftClaim.Until]) has not passed, and the
// configuration has not changed it. Every other claim is cleaned up. Such a claim is then released too, unless one of the following
// applies:
//   - None of its addresses was still on the host. Another node may then have held the claim for a long time.
//   - The run state was damaged, so the token to release is not known.
//   - One of its services may still be running. The next holder would take the release as proof that the services have stopped.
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

// inPlace returns the permission with which a claim was left in place. It returns false if the claim was not left, or its time has run out.
func (f Found) inPlace(name string) (LeftClaim, bool) {
	if f.Left == nil {
		return LeftClaim{}, false
	}
	left, there := f.Left.Claims[name]
	return left, there && f.Now.Before(atBoot(left.Until))
}

// unchanged reports whether the configuration still has the claim with the same mode, addresses and guards as the previous run had.
func (f Found) unchanged(name string) bool {
	was := f.Listed[name]
	is, there := f.File.Claims[name]
	sameAddresses := slices.EqualFunc(was.Addresses, is.Addresses, func(stored, configured vip.Address) bool {
		stored.Preferred = configured.Preferred // the run state lacks this field, and the next extension applies it anyway
		return stored == configured
	})
	return there && f.Left.Mode == f.File.Mode.String() && sameAddresses && slices.Equal(was.Guards, is.Guards)
}
