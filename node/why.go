package node

import (
	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

// inWords returns all evidence about a claim in words, for people and for the ledger. Ages are in a field of their
// own, so that the words change only when the facts do.
func (s sight) inWords() []fencing.Evidence {
	in := s.evidence()
	all := s.permission.Evidence(s.now)
	for _, p := range in.Peers {
		e := fencing.Evidence{Source: "mesh", Who: p.Name, Path: p.Path.String(), AgeMS: -1, Says: peerSays(p).String()}
		if seen := s.n.peers.by[p.Name].seen; !seen.IsZero() || p.Age > 0 {
			e.AgeMS = p.Age.Milliseconds()
		}
		all = append(all, e)
	}
	if s.n.cfg.Isolation == arbiter.IsolationFence {
		for _, p := range in.Peers {
			shot := s.shot(p)
			all = append(all, fencing.Evidence{Source: "agent", Who: p.Name, AgeMS: status.Age(s.now, shot.Last()), Says: shot.String()})
		}
	}
	for _, in := range s.instances {
		if at := in.machine.MasterHeard(); !at.IsZero() {
			all = append(all, fencing.Evidence{
				Source: "vrrp", Who: in.machine.MasterAddr().String(), Path: in.name(), AgeMS: status.Age(s.now, at),
				Says: wording.LastAdvert(in.machine.MasterPriority()).String(),
			})
		}
	}
	for _, a := range s.link.Answers() {
		all = append(all, fencing.Evidence{
			Source: "arp", Who: a.MAC, Path: "direct", AgeMS: status.Age(s.now, s.link.Answered()),
			Says: wording.AnswersFor(a.Address.String()).String(),
		})
	}
	if s.n.cfg.Reference {
		all = append(all, fencing.Evidence{
			Source: "reference", AgeMS: status.Age(s.now, s.n.reference.at),
			Says: wording.ReferenceAnswers(in.Reference.String()).String(),
		})
	}
	return all
}

func peerSays(p arbiter.Peer) wording.Phrase {
	switch p.Holds {
	case arbiter.Yes:
		return wording.PeerHolds(p.Token, p.Priority)
	case arbiter.No:
		return wording.PeerDoesNotHold(p.Token, p.Priority)
	case arbiter.Unknown:
	}
	if p.Alive == arbiter.No {
		return wording.PeerUnreachable
	}
	return wording.PeerUnreported
}
