package adverts

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/speaker"
)

// signer returns the Signer that signs an instance's adverts and verifies those that arrive (auth_hmac). The Signer is kept when the
// instance's socket is closed, so that the sequence numbers continue on the next socket.
func (so *Sockets) signer(name string) *speaker.Signer {
	if so.signers[name] == nil {
		so.signers[name] = &speaker.Signer{Dropped: func(t vrrp.Trouble) {
			so.bg.Limited.Warn("advert discarded", "instance", name, "why", fmt.Sprintf("from %v: %s", t.Source, t.Why()))
		}}
	}
	return so.signers[name]
}

// useKeys gives each signer the keys of the current settings, and drops the signers of instances that are gone. A change of keys needs no
// new socket, so it moves no VIP.
func (so *Sockets) useKeys() {
	for name, s := range so.signers {
		if in, stays := so.claims.Settings().Instances[name]; stays {
			s.Use(in.Signing)
		} else if so.open[name] == nil {
			delete(so.signers, name)
		}
	}
}

// Sequences returns the sequence number of each instance's last signed advert. In a live upgrade, the next process passes them to
// [Sockets.Resume].
func (so *Sockets) Sequences() map[string]vrrp.Sequence {
	all := map[string]vrrp.Sequence{}
	for name, s := range so.signers {
		if sent := s.Sent(); sent != 0 {
			all[name] = sent
		}
	}
	return all
}

// Resume makes the signers continue from the sequence numbers that the previous process had reached.
func (so *Sockets) Resume(sequences map[string]vrrp.Sequence) {
	for name, sent := range sequences {
		so.signer(name).Resume(sent)
	}
}

// A sender of badly signed adverts is reported for three advert intervals after its last advert, which is as long as a backup waits for an
// advert. troubledFor is the minimum of that time.
const troubledFor = 5 * time.Second

// Troubles returns what is wrong with the signatures of recently received adverts, sorted by instance.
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
