package vrrp

import (
	"crypto/hmac"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// Signer signs the adverts of one instance, and verifies those of others. Its times are those of the wall clock. The zero Signer
// signs nothing, and accepts only unsigned adverts. It is not safe for concurrent use.
type Signer struct {
	// Sent is the sequence of the last advert; 0: there was none. A successor that goes on with it is not taken for a replay after
	// the clock was set back.
	Sent Sequence

	signing  *Signing
	verified map[netip.Addr]verified
	refused  map[netip.Addr]refusal // apart from verified, so that forged sources cannot push a sequence out
}

// verified is the last advert of a source that had a good signature.
type verified struct {
	at       time.Time
	sequence Sequence
	ahead    time.Duration // of our clock
}

// refusal is the last advert of a source that was dropped.
type refusal struct {
	at      time.Time
	trouble Trouble
}

// How many sources are remembered. The one that was heard first is forgotten for another one.
const (
	mostVerified = 64
	mostRefused  = 8
)

// Use changes the settings; nil: adverts are not signed. With Monotonic it forgets the sequences of others, as keepalived does at a
// reload: nothing else would let a node in again that has started with its clock set back.
func (s *Signer) Use(signing *Signing) {
	if s.signing = signing; signing == nil || signing.Monotonic {
		s.verified = nil
	}
}

// Sign returns the seal for the next advert.
func (s *Signer) Sign(now time.Time) Seal {
	with := s.signing
	if with == nil || with.Mode == ReceiveOnly {
		return Seal{}
	}
	if clock := sequenceOf(now); s.Sent == 0 || clock.after(s.Sent) || s.outside(now, s.Sent) {
		s.Sent = clock
	} else {
		s.Sent++
	}
	return Seal{with.Active, with.Keys[with.Active], s.Sent}
}

// outside reports whether a sequence is outside the window.
func (s *Signer) outside(now time.Time, sequence Sequence) bool {
	return !s.signing.Monotonic && sequence.secondsAhead(now).Abs() > s.signing.Window
}

// Verify reports whether an advert counts, and otherwise why not. b is a payload that ParseSigned has accepted.
func (s *Signer) Verify(now time.Time, b []byte, src netip.Addr) (Trouble, bool) {
	t := Trouble{Source: src}
	switch trailer := trailerOf(b, src); {
	case trailer == nil && (s.signing == nil || s.signing.Mode != Enforce):
	case trailer == nil:
		t.Flaw = FlawUnsigned
	case s.signing == nil:
		t.Flaw = FlawSigned
	default:
		if t.Key, t.Flaw = trailer[1], s.forged(b, trailer, src); t.Flaw == 0 {
			t.Flaw = s.admit(now, Sequence(binary.BigEndian.Uint64(trailer[sequenceAt:])), src)
		}
	}
	if t.Flaw == 0 {
		delete(s.refused, src)
		return Trouble{}, true
	}
	s.refused = remember(s.refused, src, refusal{now, t}, mostRefused)
	return t, false
}

// forged returns what is wrong with the signature of an advert; 0: it is from a node that has the key.
func (s *Signer) forged(b, trailer []byte, src netip.Addr) Flaw {
	key, known := s.signing.Keys[trailer[1]]
	switch {
	case trailer[0] != algorithmHMAC || trailer[2] != 0 || trailer[3] != 0:
		return FlawAlgorithm
	case len(s.signing.Peers) > 0 && !slices.Contains(s.signing.Peers, src):
		return FlawStranger
	case !known:
		return FlawUnknownKey
	case !hmac.Equal(trailer[signatureAt:], signature(key, b[:len(b)-trailerLen+signatureAt], src)):
		return FlawWrongKey
	}
	return 0
}

// admit remembers the sequence of an advert with a good signature, or returns why it may be a replay.
func (s *Signer) admit(now time.Time, sequence Sequence, src netip.Addr) Flaw {
	switch last, known := s.verified[src]; {
	case s.outside(now, sequence) && sequence.secondsAhead(now) > 0:
		return FlawAhead
	case s.outside(now, sequence):
		return FlawBehind
	case known && !sequence.after(last.sequence) && !s.outside(now, last.sequence):
		return FlawRepeated
	}
	s.verified = remember(s.verified, src, verified{now, sequence, sequence.ahead(now)}, mostVerified)
	return 0
}

func (v verified) heard() time.Time { return v.at }
func (r refusal) heard() time.Time  { return r.at }

// remember puts a value into a map that may be nil, and has room for most sources.
func remember[V interface{ heard() time.Time }](m map[netip.Addr]V, src netip.Addr, v V, most int) map[netip.Addr]V {
	if m == nil {
		m = map[netip.Addr]V{}
	}
	if m[src] = v; len(m) > most {
		older := func(a, b netip.Addr) int { return m[a].heard().Compare(m[b].heard()) }
		delete(m, slices.MinFunc(slices.SortedFunc(maps.Keys(m), netip.Addr.Compare), older))
	}
	return m
}

// Troubles returns what is wrong with the sources that were heard after since, in their order. A source that has sent a good
// advert in that time is not troubled by bad ones in its name, or by a network that delivers its adverts twice.
func (s *Signer) Troubles(since time.Time) (all []Trouble) {
	for src, r := range s.refused {
		if r.at.After(since) && !s.verified[src].at.After(since) {
			all = append(all, r.trouble)
		}
	}
	for src, v := range s.verified {
		switch {
		case !v.at.After(since) || s.signing.Monotonic:
		case v.ahead > s.signing.Window/2:
			all = append(all, Trouble{Source: src, Flaw: FlawGains})
		case v.ahead < -s.signing.Window/2:
			all = append(all, Trouble{Source: src, Flaw: FlawLoses})
		}
	}
	slices.SortFunc(all, func(a, b Trouble) int { return a.Source.Compare(b.Source) })
	return all
}
