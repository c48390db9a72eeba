package diagnose

import (
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/vrrp"
)

// With auth_hmac, VRRP adverts carry a signature and a timestamp. This file reports adverts that are discarded because the nodes' keys or
// clocks differ, or that soon will be. The texts are in table.go.

// Signature is what is wrong with the signatures of adverts that arrive for a claim.
type Signature struct {
	Claim string
	vrrp.Trouble
}

// signatures returns the problems with signed adverts. In mode vrrp (ByAdverts) discarded adverts are UNSAFE, because a backup that hears
// no master becomes master too.
func (h Host) signatures() (all problems) {
	for _, s := range h.Signatures[:min(len(h.Signatures), maxLocal)] {
		r := signatureDiffers
		dropped := true
		switch s.Flaw {
		// The nodes are configured differently for signing, for example with different keys. The defaults above apply.
		case vrrp.FlawUnsigned, vrrp.FlawSigned, vrrp.FlawAlgorithm, vrrp.FlawStranger, vrrp.FlawUnknownKey, vrrp.FlawWrongKey:
		case vrrp.FlawAhead, vrrp.FlawBehind: // the timestamp is too far from this host's clock
			r = clockDiffers
		case vrrp.FlawRepeated:
			r = clockDiffers.remedy(compareClocks + "; if the clock of {about} was set back, run on this node: solovip reload")
		case vrrp.FlawGains, vrrp.FlawLoses: // the clocks are drifting apart, but the adverts are still accepted
			r = clockDrifts
			dropped = false
		}
		if dropped && h.ByAdverts {
			r = r.at(health.Unsafe)
		}
		p := r.of(subject{claim: s.Claim, about: s.Source.String()}, s.Why())
		if dropped {
			p.Explains = health.Unheard // the adverts do arrive, so no firewall should be blamed for their absence
		}
		all = append(all, p)
	}
	return all
}
