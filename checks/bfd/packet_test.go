package bfd

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"
	"testing"
	"time"
)

// wire is a packet as RFC 5880 section 4.1 draws it: version 1, diagnostic 1, Up, Poll, a multiplier of 5, 24 bytes, discriminators
// 0x01020304 and 0x0a0b0c0d, 100 ms, 250 ms and no echo.
const wire = "21 e0 05 18  01020304 0a0b0c0d  000186a0 0003d090 00000000"

func decode(tb testing.TB, text string) []byte {
	tb.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func TestPacket(t *testing.T) {
	want := Packet{
		State: Up, Diag: Expired, Poll: true, Multiplier: 5, Mine: 0x01020304, Yours: 0x0a0b0c0d,
		MinTx: 100 * time.Millisecond, MinRx: 250 * time.Millisecond,
	}
	got, err := Parse(decode(t, wire))
	if err != nil || got != want {
		t.Errorf("parsed %+v, %v", got, err)
	}
	if b := want.Marshal(); !bytes.Equal(b, decode(t, wire)) {
		t.Errorf("made %x", b)
	}
}

// TestRefused has what a receiver must discard before it looks for the session (RFC 5880 section 6.8.6).
func TestRefused(t *testing.T) {
	for _, row := range []struct {
		name string
		at   int
		put  byte
	}{
		{"version 0", 0, 0x01},
		{"version 2", 0, 0x41},
		{"shorter than a packet is", 3, 23},
		{"longer than it came", 3, 25},
		{"authenticated", 1, 0xe4},
		{"multipoint", 1, 0xe1},
		{"no multiplier", 2, 0},
	} {
		b := decode(t, wire)
		b[row.at] = row.put
		if p, err := Parse(b); !errors.Is(err, ErrPacket) {
			t.Errorf("%s: %+v, %v", row.name, p, err)
		}
	}
	for name, text := range map[string]string{
		"nothing":              "",
		"cut off":              wire[:len(wire)-2],
		"no discriminator":     strings.Replace(wire, "01020304", "00000000", 1),
		"Up, and for nobody":   strings.Replace(wire, "0a0b0c0d", "00000000", 1),
		"Init, and for nobody": strings.NewReplacer("0a0b0c0d", "00000000", "21 e0", "21 80").Replace(wire),
	} {
		if p, err := Parse(decode(t, text)); !errors.Is(err, ErrPacket) {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
	}
	down := strings.NewReplacer("0a0b0c0d", "00000000", "21 e0", "21 40").Replace(wire)
	if _, err := Parse(decode(t, down)); err != nil {
		t.Errorf("a neighbour that has not heard us: %v", err)
	}
}

// FuzzParse: no packet breaks the parser, and what it accepts is encoded to the same bytes again.
func FuzzParse(f *testing.F) {
	f.Add(decode(f, wire))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := Parse(b)
		if err != nil {
			return
		}
		again, err := Parse(p.Marshal())
		if err != nil || again != p {
			t.Errorf("%+v became %+v, %v", p, again, err)
		}
		if out := p.Marshal(); !bytes.Equal(out[4:], b[4:24]) || !bytes.Equal(out[:3], b[:3]) {
			t.Errorf("%x became %x", b, out)
		}
	})
}
