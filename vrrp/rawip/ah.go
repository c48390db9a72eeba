package rawip

import (
	"crypto/hmac"
	"crypto/md5" //nolint:gosec // what auth_type AH is (RFC 2338 section 5.3.6.3)
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/host/urgent"
)

// AH wraps adverts as keepalived does for auth_type AH: RFC 2402 with HMAC-MD5-96 (RFC 2403). keepalived 2.2.7
// deviates from that in one point (measured): with multicast the checksum covers the TTL, 255. So the kernel's
// own AH cannot be used.
const (
	ahProtocol = 51
	ahLen      = 24 // with a checksum of 12 bytes
	ahSum      = 12 // offset of the checksum
	ipLen      = 20 // length of an IP header without options
)

// seal returns the payload with an AH header and an IP header. The kernel fills in the length and checksum of
// the latter. The caller holds the lock.
func (s *Sender) seal(payload []byte, dst netip.Addr) []byte {
	b := make([]byte, ipLen+ahLen, ipLen+ahLen+len(payload))
	src, to := s.config.Source.As4(), dst.As4()
	b[0] = 0x45
	b[1] = urgent.NetworkControl
	b[8] = byte(s.config.TTL)
	b[9] = ahProtocol
	binary.BigEndian.PutUint16(b[2:], uint16(cap(b)))
	copy(b[12:], src[:])
	copy(b[16:], to[:])
	// Peers reject a sequence number that is not higher than the last one, even after a restart of this node.
	// So it is the time in seconds, which is enough because adverts are a second apart.
	n := max(s.ahLast[dst]+1, uint32(time.Now().Unix()))
	s.ahLast[dst] = n
	binary.BigEndian.PutUint16(b[4:], uint16(n)|1) // for 0 the kernel would use its own number
	ah := b[ipLen:]
	ah[0], ah[1] = Protocol, ahLen/4-2
	copy(ah[4:], src[:]) // keepalived's SPI
	binary.BigEndian.PutUint32(ah[8:], n)
	b = append(b, payload...)
	copy(b[ipLen+ahSum:], ahKey(s.config.AHKey).sum(b))
	return b
}

// ahKey is the password of auth_type AH.
type ahKey []byte

// sum returns the checksum of a packet that begins with the IP header.
func (k ahKey) sum(packet []byte) []byte {
	b := slices.Clone(packet)
	head := int(b[0]&0xf) * 4
	b[1], b[8] = 0, 0    // routers change these fields and those below
	if b[16]>>4 == 0xe { // multicast, which routers do not forward
		b[8] = originTTL
	}
	clear(b[6:8])
	clear(b[10:12])
	clear(b[head+ahSum : head+ahLen])
	mac := hmac.New(md5.New, k)
	mac.Write(b)
	return mac.Sum(nil)[:ahLen-ahSum]
}

// unseal returns the payload of an AH packet that begins with the IP header. proven says that its checksum is correct.
func (k ahKey) unseal(packet []byte) (payload []byte, proven, ok bool) {
	if len(packet) < ipLen {
		return nil, false, false
	}
	head := int(packet[0]&0xf) * 4
	if head < ipLen || len(packet) < head+ahLen || packet[head] != Protocol || packet[head+1] != ahLen/4-2 {
		return nil, false, false
	}
	return packet[head+ahLen:], hmac.Equal(packet[head+ahSum:head+ahLen], k.sum(packet)), true
}
