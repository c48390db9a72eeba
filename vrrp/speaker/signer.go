package speaker

import (
	"sync"
	"time"

	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/rawip"
)

// Signer is a [vrrp.Signer] on this host's clock, for concurrent use. It may serve one Speaker after another.
type Signer struct {
	// Dropped is called with each advert that does not count, like Config.Heard. It may be nil.
	Dropped func(vrrp.Trouble)

	mu     sync.Mutex // guards signer
	signer vrrp.Signer
}

// Use changes the settings; nil: adverts are not signed.
func (s *Signer) Use(signing *vrrp.Signing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.signer.Use(signing)
}

// Sent returns the sequence of the last advert; 0: none was signed.
func (s *Signer) Sent() vrrp.Sequence {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.signer.Sent
}

// Resume goes on after the sequence that Sent has returned in a previous process.
func (s *Signer) Resume(sent vrrp.Sequence) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.signer.Sent = sent
}

// Troubles returns what is wrong with the sources that were heard within that time.
func (s *Signer) Troubles(within time.Duration) []vrrp.Trouble {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.signer.Troubles(time.Now().Add(-within))
}

func (s *Signer) sign() vrrp.Seal {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.signer.Sign(time.Now())
}

// accepts reports whether an advert that could be parsed counts.
func (s *Signer) accepts(dg rawip.Datagram) bool {
	s.mu.Lock()
	trouble, ok := s.signer.Verify(time.Now(), dg.Payload, dg.Source)
	s.mu.Unlock()
	if !ok && s.Dropped != nil {
		s.Dropped(trouble)
	}
	return ok
}
