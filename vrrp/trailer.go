package vrrp

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"time"
)

// A signed advert (auth_hmac of keepalived 2.4.3) is an ordinary message with a trailer. Only the length shows that it is there.
//
//	0           1     2      4          8          10        12          28
//	| algorithm | key | zero | Unix time | fraction | counter | signature |
//	                         |<--------- sequence ---------->|
const (
	trailerLen    = 28
	sequenceAt    = 4
	signatureAt   = 12
	algorithmHMAC = 1 // HMAC-SHA256, cut to 16 bytes
)

// Sequence orders the adverts of a sender. It has 32 bits of Unix time, 16 bits of fraction, and a counter of 16 bits. It wraps.
type Sequence uint64

// sequenceOf returns the first sequence of an instant.
func sequenceOf(t time.Time) Sequence {
	return Sequence(t.Unix())<<32 | Sequence(int64(t.Nanosecond())<<16/int64(time.Second))<<16
}

func (s Sequence) after(o Sequence) bool { return int64(s-o) > 0 }

// secondsAhead returns by how much s is ahead of a clock. The window is measured so: both count whole seconds.
func (s Sequence) secondsAhead(now time.Time) time.Duration {
	return time.Duration(int32(uint32(s>>32)-uint32(now.Unix()))) * time.Second
}

// ahead is secondsAhead with the fractions.
func (s Sequence) ahead(now time.Time) time.Duration {
	return s.secondsAhead(now) + time.Duration(uint16(s>>16))*time.Second>>16 - time.Duration(now.Nanosecond())
}

// Seal signs one advert, for any number of destinations. The zero Seal leaves it unsigned.
type Seal struct {
	number   uint8
	key      Key
	sequence Sequence
}

// Append is [Packet.Append] with the trailer.
func (s Seal) Append(b []byte, p Packet, src, dst netip.Addr) ([]byte, error) {
	start := len(b)
	b, err := p.Append(b, src, dst)
	if err != nil || s.number == 0 {
		return b, err
	}
	b = binary.BigEndian.AppendUint64(append(b, algorithmHMAC, s.number, 0, 0), uint64(s.sequence))
	b = append(b, signature(s.key, b[start:], src)...)
	if signed := b[start:]; src.Is6() { // over IPv4 the checksum leaves the trailer out
		signed[6], signed[7] = 0, 0
		binary.BigEndian.PutUint16(signed[6:], ^fold(sumPseudoHeader(sumBytes(0, signed), src, dst, len(signed))))
	}
	return b, nil
}

// signature returns the signature for b, which is a message with its trailer up to the signature.
func signature(key Key, b []byte, src netip.Addr) []byte {
	var zeros [trailerLen - signatureAt]byte
	front := [20]byte{4, b[0] >> 4, b[1]}
	if src.Is6() {
		front[0] = 6
	}
	copy(front[4:], src.AsSlice())
	mac := hmac.New(sha256.New, []byte(key))
	for _, part := range [][]byte{front[:], b[:6], zeros[:2], b[headerLen:], zeros[:]} { // without the checksum
		mac.Write(part)
	}
	return mac.Sum(nil)[:len(zeros)]
}

// trailerOf returns the trailer of an IP packet's payload; nil: it has none.
func trailerOf(b []byte, src netip.Addr) []byte {
	if len(b) < headerLen || len(b) != messageLen(b, src)+trailerLen {
		return nil
	}
	return b[len(b)-trailerLen:]
}

// ParseSigned is Parse for an advert that may have a signature. It does not verify that: [Signer.Verify] does.
func ParseSigned(b []byte, src, dst netip.Addr) (Packet, error) {
	message := b[:len(b)-len(trailerOf(b, src))]
	if src.Is6() {
		return parse(message, b, src, dst)
	}
	return parse(message, message, src, dst)
}
