package adverts

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/speaker"
)

// signer returns the signer of an instance. It outlasts the instance's socket, so that the sequence goes on.
func (so *Sockets) signer(name string) *speaker.Signer {
	if so.signers[name] == nil {
		so.signers[name] = &speaker.Signer{Dropped: func(t vrrp.Trouble) {
			so.bg.Limited.Warn("advert discarded", "instance", name, "why", fmt.Sprintf("from %v: %s", t.Source, t.Why()))
		}}
	}
	return so.signers[name]
}

// useKeys gives the instances their present keys. They need no new sockets for that, so no address moves.
func (so *Sockets) useKeys() {
	for name, s := range so.signers {
		if in, stays := so.claims.Settings().Instances[name]; stays {
			s.Use(in.Signing)
		} else if so.open[name] == nil {
			delete(so.signers, name)
		}
	}
}

// Sequences returns the sequence of each instance's last signed advert, for a successor.
func (so *Sockets) Sequences() map[string]vrrp.Sequence {
	all := map[string]vrrp.Sequence{}
	for name, s := range so.signers {
		if sent := s.Sent(); sent != 0 {
			all[name] = sent
		}
	}
	return all
}

// Resume goes on with the sequences of the previous run.
func (so *Sockets) Resume(sequences map[string]vrrp.Sequence) {
	for name, sent := range sequences {
		so.signer(name).Resume(sent)
	}
}

// troubledFor is how long a source counts after its last advert, at least. Otherwise it is as long as backups wait for one.
const troubledFor = 5 * time.Second

// Troubles returns what is wrong with the signatures of the adverts that arrive, by instance.
func (so *Sockets) Troubles() (all []diagnose.Signature) {
	found := map[string][]vrrp.Trouble{}
	for name, s := range so.signers {
		if t := s.Troubles(max(troubledFor, 3*so.claims.Instance(name).Interval)); len(t) > 0 {
			found[name] = t
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		for _, t := range found[name] {
			all = append(all, diagnose.Signature{Claim: so.claims.Instance(name).Claim, Trouble: t})
		}
	}
	return all
}
