package mesh

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/memberlist"

	"github.com/solovip/solovip/daemon/mesh/fresh"
)

// Everything is sent in envelopes. A packet has one; a stream has several, each with its length before it:
//
//	magic, version            2 bytes
//	name of the cluster       1 byte with its length, and the name
//	id of the mesh           16 bytes, derived from the name and the key
//	sealed with AES-GCM, or plain when the cluster has no key:
//	  kind                    1 byte
//	  proof                  32 bytes: shows that it was not recorded, see package fresh
//	  contents
//
// The id says which mesh can open the envelope. If the id is unknown, the name helps to log what is wrong.
const (
	envelopeMagic   = 0xc5
	envelopeVersion = 1
	addressBytes    = 3 // magic, version, length of the name
	headBytes       = 1 + 4*8
	sealBytes       = 12 + 16 // nonce, tag

	// maxEnvelope is the length of the longest envelope.
	maxEnvelope = addressBytes + maxName + len(meshID{}) + sealBytes + headBytes + maxMessage
)

// meshID identifies a mesh at the beginning of its envelopes. It reveals nothing about the key.
type meshID [16]byte

// contents says what an envelope contains.
type contents byte

const (
	greeting contents = 'h' // nothing but the proof: the reply to a message that was not proven to be new
	word     contents = 'w' // a message of this package
	gossip   contents = 'g' // a message of memberlist
	knock    contents = 'k' // compares lists of members with a machine that need not be a peer: see knock.go
	hello    contents = 'p' // finds and watches added paths: see hello.go
	bundle   contents = 'b' // several words: see bundle.go
	delta    contents = 'd' // how a word differs from an earlier one: see delta.go
	piece    contents = 'f' // a part of a word that is too long for a packet: see pieces.go
)

// envelope is an opened envelope.
type envelope struct {
	contents contents
	proof    fresh.Proof
	body     []byte
}

// seal creates and opens the envelopes of one mesh.
type seal struct {
	address []byte // the unencrypted beginning of each envelope
	id      meshID
	cluster string
	keys    atomic.Pointer[locks]
}

// locks are the keys of a seal, ready for use.
type locks struct {
	fingerprint string        // of the Keys
	all         []cipher.AEAD // the first one closes envelopes; empty: they are not encrypted
}

var (
	errNoEnvelope = errors.New("the data is not solovip mesh traffic")
	errOlder      = errors.New("the mesh traffic comes from an old release of solovip (format 1)")
	errWrongKey   = errors.New("the traffic is not encrypted with this cluster's mesh key")
)

// newSeal returns the seal of a cluster with the given keys. Without keys nothing is encrypted.
func newSeal(cluster string, keys Keys) (*seal, error) {
	s := &seal{cluster: cluster}
	var err error
	if s.id, err = idOf(cluster, keys); err != nil {
		return nil, err
	}
	s.address = append([]byte{envelopeMagic, envelopeVersion, byte(len(cluster))}, cluster...)
	s.address = append(s.address, s.id[:]...)
	return s, s.use(keys)
}

// idOf returns the id of a cluster's mesh. It stays the same when the key is changed.
func idOf(cluster string, keys Keys) (id meshID, err error) {
	derived, err := hkdf.Key(sha256.New, keys.First, nil, "solovip mesh id of "+cluster, len(id))
	if err != nil {
		return id, fmt.Errorf("cannot use the mesh key: %w", err)
	}
	copy(id[:], derived)
	return id, nil
}

// use replaces the keys. They have to be of the same cluster.
func (s *seal) use(keys Keys) error {
	id, err := idOf(s.cluster, keys)
	if err != nil {
		return err
	}
	if id != s.id {
		return errors.New("the new mesh key belongs to a different cluster")
	}
	next := &locks{fingerprint: keys.Fingerprint()}
	for _, key := range [][]byte{keys.Seal, keys.Next, keys.Former} {
		if key == nil {
			continue
		}
		own, err := hkdf.Key(sha256.New, key, nil, "solovip mesh traffic of "+s.cluster, len(key))
		if err != nil {
			return fmt.Errorf("cannot use the mesh key: %w", err)
		}
		block, err := aes.NewCipher(own)
		if err != nil {
			return fmt.Errorf("cannot use the mesh key: %w", err)
		}
		aead, err := cipher.NewGCMWithRandomNonce(block)
		if err != nil {
			return fmt.Errorf("cannot use the mesh key: %w", err)
		}
		next.all = append(next.all, aead)
	}
	s.keys.Store(next)
	return nil
}

// close encodes and encrypts an envelope.
func (s *seal) close(e envelope) []byte {
	plain := make([]byte, 0, headBytes+len(e.body))
	plain = append(plain, byte(e.contents))
	for _, n := range []uint64{e.proof.Made.Run, e.proof.Made.At, e.proof.Echo.Run, e.proof.Echo.At} {
		plain = binary.BigEndian.AppendUint64(plain, n)
	}
	plain = append(plain, e.body...)
	out := make([]byte, len(s.address), len(s.address)+sealBytes+len(plain))
	copy(out, s.address)
	keys := s.keys.Load().all
	if len(keys) == 0 {
		return append(out, plain...)
	}
	return keys[0].Seal(out, nil, plain, nil)
}

// open decrypts and decodes the part of an envelope that follows the address.
func (s *seal) open(sealed []byte) (envelope, error) {
	plain, err := sealed, error(nil)
	for _, key := range s.keys.Load().all {
		if plain, err = key.Open(nil, nil, sealed, nil); err == nil {
			break
		}
	}
	if err != nil {
		return envelope{}, errWrongKey
	}
	if len(plain) < headBytes {
		return envelope{}, errNoEnvelope
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64(plain[1+8*i:]) }
	return envelope{
		contents: contents(plain[0]),
		proof: fresh.Proof{
			Made: fresh.Stamp{Run: number(0), At: number(1)},
			Echo: fresh.Stamp{Run: number(2), At: number(3)},
		},
		body: plain[headBytes:],
	}, nil
}

// readAddress splits an envelope into its unencrypted beginning and the sealed rest. cluster may be a part of b.
func readAddress(b []byte) (cluster []byte, id meshID, sealed []byte, err error) {
	// Format 1 sent memberlist's own packets, with the cluster's name as their label. They could be replayed, so they are not opened.
	if _, label, err := memberlist.RemoveLabelHeaderFromPacket(b); err == nil && label != "" {
		return []byte(label), id, nil, errOlder
	}
	if len(b) < addressBytes || b[0] != envelopeMagic || b[1] < envelopeVersion {
		return nil, id, nil, errNoEnvelope
	}
	if b[1] != envelopeVersion {
		return nil, id, nil, errNewer
	}
	cluster = b[addressBytes:]
	if len(cluster) < int(b[2])+len(id) {
		return nil, id, nil, errNoEnvelope
	}
	cluster, sealed = cluster[:b[2]], cluster[b[2]:]
	copy(id[:], sealed)
	return cluster, id, sealed[len(id):], nil
}
