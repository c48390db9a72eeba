package vrrp

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// signedAdvert is a packet that keepalived 2.4.3 has sent.
type signedAdvert struct {
	Name, Key, Payload  string
	Source, Destination netip.Addr
}

func signedAdverts(tb testing.TB) []signedAdvert {
	tb.Helper()
	var file struct{ Adverts []signedAdvert }
	text, err := os.ReadFile("testdata/signed.json")
	if err == nil {
		err = json.Unmarshal(text, &file)
	}
	if err != nil || len(file.Adverts) == 0 {
		tb.Fatalf("%d adverts: %v", len(file.Adverts), err)
	}
	return file.Adverts
}

// open returns the payload, the settings that it was signed with, and when.
func (a signedAdvert) open(tb testing.TB) ([]byte, *Signing, time.Time) {
	tb.Helper()
	b, err := hex.DecodeString(a.Payload)
	key, keyErr := hex.DecodeString(a.Key)
	if err != nil || keyErr != nil {
		tb.Fatal(err, keyErr)
	}
	trailer := b[len(b)-trailerLen:]
	fraction := (int64(binary.BigEndian.Uint16(trailer[8:]))*int64(time.Second))>>16 + 1
	at := time.Unix(int64(binary.BigEndian.Uint32(trailer[4:])), fraction)
	return b, &Signing{Keys: map[uint8]Key{trailer[1]: Key(key)}, Active: trailer[1], Window: 5 * time.Second}, at
}

func signerWith(s *Signing) *Signer {
	var signer Signer
	signer.Use(s)
	return &signer
}

// counts reports whether a receiver accepts a payload.
func counts(s *Signer, now time.Time, b []byte, src, dst netip.Addr) bool {
	if _, err := ParseSigned(b, src, dst); err != nil {
		return false
	}
	_, ok := s.Verify(now, b, src)
	return ok
}

// TestSignedAsKeepalived: each captured advert is accepted and made again byte for byte. With any one bit changed it is dropped.
func TestSignedAsKeepalived(t *testing.T) {
	for _, a := range signedAdverts(t) {
		t.Run(a.Name, func(t *testing.T) {
			b, signing, at := a.open(t)
			receiver := signerWith(signing)
			for bit := range 8 * len(b) {
				changed := slices.Clone(b)
				if changed[bit/8] ^= 1 << (bit % 8); counts(receiver, at, changed, a.Source, a.Destination) {
					t.Errorf("it counts with bit %d changed", bit)
				}
			}
			if !counts(receiver, at, b, a.Source, a.Destination) {
				t.Fatal("it does not count")
			}
			p, _ := ParseSigned(b, a.Source, a.Destination)
			if got, err := signerWith(signing).Sign(at).Append([]byte{7}, p, a.Source, a.Destination); err != nil || !bytes.Equal(got[1:], b) {
				t.Errorf("%v\n got %x\nwant 07%x", err, got, b)
			}
		})
	}
}

// FuzzTrailer: no payload causes a panic, and none counts unless it has the fields and the trailer of a captured advert.
func FuzzTrailer(f *testing.F) {
	all := signedAdverts(f)
	for i, a := range all {
		b, _, _ := a.open(f)
		f.Add(uint8(i), b)
	}
	f.Fuzz(func(t *testing.T, which uint8, b []byte) {
		a := all[int(which)%len(all)]
		_, signing, at := a.open(t)
		if len(b) >= headerLen { // a right checksum lets more inputs reach the trailer
			b = slices.Clone(b)
			b[6], b[7] = 0, 0
			sum := sumBytes(0, b[:len(b)-len(trailerOf(b, a.Source))])
			if a.Source.Is6() {
				sum = sumPseudoHeader(sumBytes(0, b), a.Source, a.Destination, len(b))
			}
			binary.BigEndian.PutUint16(b[6:], ^fold(sum))
		}
		genuine := func(o signedAdvert) bool {
			was, _, _ := o.open(t)
			return o.Source == a.Source && bytes.Equal(was[:6], b[:6]) && bytes.Equal(was[headerLen:], b[headerLen:])
		}
		if counts(signerWith(signing), at, b, a.Source, a.Destination) && !slices.ContainsFunc(all, genuine) {
			t.Errorf("%x counts", b)
		}
	})
}

var (
	signedAt   = time.Unix(1_800_000_000, 0)
	signedFrom = netip.MustParseAddr("192.0.2.11")
	keyA, keyB = Key(strings.Repeat("a", ShortestKey)), Key(strings.Repeat("b", LongestKey))
)

// signingWith returns settings with keyA as key 1, after a change.
func signingWith(change func(*Signing)) *Signing {
	s := &Signing{Keys: map[uint8]Key{1: keyA}, Active: 1, Window: 5 * time.Second}
	if change != nil {
		change(s)
	}
	return s
}

func monotonic(s *Signing) { s.Monotonic = true }

func sealed(t *testing.T, seal Seal, from netip.Addr) []byte {
	t.Helper()
	b, err := seal.Append(nil, Packet{Version: V3, VRID: 51, Priority: 100, AdvertInterval: time.Second}, from, Group())
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// flawOf returns why a receiver drops an advert with the seal; 0: it does not.
func flawOf(t *testing.T, receiver *Signer, now time.Time, seal Seal) Flaw {
	t.Helper()
	trouble, ok := receiver.Verify(now, sealed(t, seal, signedFrom), signedFrom)
	if ok != (trouble.Flaw == 0) || ok != (trouble.Why() == "") {
		t.Errorf("%+v counts: %v", trouble, ok)
	}
	return trouble.Flaw
}

func sealAt(after time.Duration) Seal { return Seal{1, keyA, sequenceOf(signedAt.Add(after))} }

// TestSigningModes: each mode hears those next to it, and no mode accepts a wrong key.
func TestSigningModes(t *testing.T) {
	in := func(mode SigningMode) *Signing { return signingWith(func(s *Signing) { s.Mode = mode }) }
	modes := []*Signing{nil, in(ReceiveOnly), in(Permissive), in(Enforce)}
	want := [][]Flaw{ // by receiver and sender; the last sender has another key
		{0, 0, FlawSigned, FlawSigned, FlawSigned},
		{0, 0, 0, 0, FlawWrongKey},
		{0, 0, 0, 0, FlawWrongKey},
		{FlawUnsigned, FlawUnsigned, 0, 0, FlawWrongKey},
	}
	for r, receiver := range modes {
		for s, sender := range append(slices.Clone(modes), signingWith(func(s *Signing) { s.Keys[1] = keyB })) {
			if got := flawOf(t, signerWith(receiver), signedAt, signerWith(sender).Sign(signedAt)); got != want[r][s] {
				t.Errorf("receiver %d, sender %d: flaw %d, want %d", r, s, got, want[r][s])
			}
		}
	}
}

func TestWhichSignaturesCount(t *testing.T) {
	second := Seal{2, keyB, sequenceOf(signedAt)}
	for _, c := range []struct {
		name   string
		change func(*Signing)
		seals  []Seal // all but the last are good
		want   Flaw
	}{
		{"a key that is not active", func(s *Signing) { s.Keys[2] = keyB }, []Seal{second}, 0},
		{"a key that is missing", nil, []Seal{second}, FlawUnknownKey},
		{"a peer", func(s *Signing) { s.Peers = []netip.Addr{signedFrom} }, []Seal{sealAt(0)}, 0},
		{"no peer", func(s *Signing) { s.Peers = []netip.Addr{signedFrom.Next()} }, []Seal{sealAt(0)}, FlawStranger},
		{"the edges of the window", nil, []Seal{sealAt(-5 * time.Second), sealAt(5999 * time.Millisecond)}, 0},
		{"before the window", nil, []Seal{sealAt(-5001 * time.Millisecond)}, FlawBehind},
		{"after the window", nil, []Seal{sealAt(6 * time.Second)}, FlawAhead},
		{"twice", nil, []Seal{sealAt(0), sealAt(0)}, FlawRepeated},
		{"an earlier one", nil, []Seal{sealAt(0), sealAt(-time.Second)}, FlawRepeated},
		{"monotonic has no window", monotonic, []Seal{sealAt(-time.Hour), sealAt(time.Hour)}, 0},
		{"monotonic, an earlier one", monotonic, []Seal{sealAt(time.Hour), sealAt(0)}, FlawRepeated},
		{"the sequence wraps", monotonic, []Seal{{1, keyA, 1<<64 - 1}, {1, keyA, 0}}, 0},
	} {
		receiver := signerWith(signingWith(c.change))
		for i, seal := range c.seals {
			if got := flawOf(t, receiver, signedAt, seal); i < len(c.seals)-1 && got != 0 || i == len(c.seals)-1 && got != c.want {
				t.Errorf("%s: advert %d has flaw %d", c.name, i, got)
			}
		}
	}
}

// TestOtherTrailers: a trailer of another kind is dropped even if its signature fits.
func TestOtherTrailers(t *testing.T) {
	for _, at := range []int{0, 2, 3} {
		b := sealed(t, sealAt(0), signedFrom)
		b[headerLen+at]++
		copy(b[headerLen+signatureAt:], signature(keyA, b[:headerLen+signatureAt], signedFrom))
		if got, _ := signerWith(signingWith(nil)).Verify(signedAt, b, signedFrom); got.Flaw != FlawAlgorithm {
			t.Errorf("byte %d: %+v", at, got)
		}
	}
}

// TestWhatAReceiverRemembers: neither forged adverts nor a reload let a replay in. Clocks that were set back lock nobody out for good.
func TestWhatAReceiverRemembers(t *testing.T) {
	receiver := signerWith(signingWith(nil))
	step := func(what string, now time.Duration, seal Seal, want Flaw) {
		t.Helper()
		if got := flawOf(t, receiver, signedAt.Add(now), seal); got != want {
			t.Errorf("%s: flaw %d, want %d", what, got, want)
		}
	}
	step("forged and late", 0, Seal{1, keyB, sealAt(time.Second).sequence}, FlawWrongKey)
	step("good", 0, sealAt(0), 0)
	for from, n := signedFrom.Next(), 0; n < 2*mostVerified; from, n = from.Next(), n+1 {
		receiver.Verify(signedAt.Add(time.Second), sealed(t, Seal{}, from), from)
	}
	if n := len(receiver.Troubles(signedAt)); n != mostRefused {
		t.Errorf("%d forged sources are remembered", n)
	}
	receiver.Use(signingWith(nil))
	step("replayed after a flood and a reload", time.Second, sealAt(0), FlawRepeated)
	step("both clocks are set back", -time.Hour, sealAt(-time.Hour), 0)
	receiver.Use(signingWith(monotonic))
	step("monotonic, after a reload", 0, sealAt(-2*time.Hour), 0)
}

func TestSequenceOfASender(t *testing.T) {
	first := sequenceOf(signedAt)
	for _, c := range []struct {
		name   string
		change func(*Signing)
		after  time.Duration
		want   Sequence
	}{
		{"later", nil, 1500 * time.Millisecond, first + 1<<32 + 1<<31},
		{"the same instant", nil, 0, first + 1},
		{"set back within the window", nil, -5 * time.Second, first + 1},
		{"set back further", nil, -6 * time.Second, first - 6<<32},
		{"set back, monotonic", monotonic, -time.Hour, first + 1},
	} {
		sender := signerWith(signingWith(c.change))
		sender.Sign(signedAt)
		if got := sender.Sign(signedAt.Add(c.after)).sequence; got != c.want {
			t.Errorf("%s: %x, want %x", c.name, got, c.want)
		}
	}
}

func TestTroubles(t *testing.T) {
	wrong := Seal{1, keyB, sequenceOf(signedAt)}
	for _, c := range []struct {
		name   string
		change func(*Signing)
		seals  []Seal
		want   []Trouble
	}{
		{"a wrong key", nil, []Seal{wrong}, []Trouble{{signedFrom, FlawWrongKey, 1}}},
		{"the key was corrected", nil, []Seal{wrong, sealAt(0)}, nil},
		{"each advert arrives twice", nil, []Seal{sealAt(0), sealAt(0)}, nil},
		{"less than half the window", nil, []Seal{sealAt(-2400 * time.Millisecond)}, nil},
		{"behind", nil, []Seal{sealAt(-2600 * time.Millisecond)}, []Trouble{{signedFrom, FlawLoses, 0}}},
		{"ahead", nil, []Seal{sealAt(2600 * time.Millisecond)}, []Trouble{{signedFrom, FlawGains, 0}}},
		{"monotonic", monotonic, []Seal{sealAt(time.Hour)}, nil},
	} {
		receiver := signerWith(signingWith(c.change))
		for _, seal := range c.seals {
			flawOf(t, receiver, signedAt, seal)
		}
		if got := receiver.Troubles(signedAt.Add(-time.Second)); !slices.Equal(got, c.want) {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
		if got := receiver.Troubles(signedAt); got != nil {
			t.Errorf("%s, when the source has fallen silent: %+v", c.name, got)
		}
	}
}

func TestKeysAreNotPrinted(t *testing.T) {
	s := signingWith(nil)
	encoded, err := json.Marshal(s)
	if text := fmt.Sprintf("%v %+v %#v %s %x %s", s, s, s, keyA, keyA, encoded); err != nil || strings.Contains(text, "aaaa") || strings.Contains(text, "6161") {
		t.Error(text, err)
	}
}
