package bfd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"
)

// State is the state of a session (RFC 5880 section 4.1). The zero value is AdminDown.
type State uint8

// The states of a session.
const (
	AdminDown State = iota // switched off by an operator
	Down                   // the neighbour is not heard, or does not hear this node
	Init                   // the neighbour is heard, but may not hear this node yet
	Up                     // both hear each other
)

// String returns the state as the RFC writes it.
func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return "State(" + strconv.Itoa(int(s)) + ")"
}

var stateNames = [...]string{"AdminDown", "Down", "Init", "Up"} //nolint:gochecknoglobals // a table

// Diag says why a session last left Up (RFC 5880 section 4.1).
type Diag uint8

// The reasons that our sessions give.
const (
	NoDiag   Diag = 0
	Expired  Diag = 1 // nothing was heard for the detection time
	Signaled Diag = 3 // the neighbour said that its session is down
	Disabled Diag = 7 // an operator has ended it
)

const diagBits = 31

// String returns the reason for people.
func (d Diag) String() string {
	switch d {
	case NoDiag:
		return "no reason"
	case Expired:
		return "no BFD packet arrived within the detection time"
	case Signaled:
		return "the neighbour reports that the session is down"
	case Disabled:
		return "the session was administratively disabled"
	}
	return "diagnostic " + strconv.Itoa(int(d))
}

// Packet is a BFD control packet (RFC 5880 section 4.1). Intervals are whole microseconds, at most 2^32-1. An
// interval of 0 asks for no packets.
type Packet struct {
	State      State
	Diag       Diag
	Poll       bool // asks for an answer with Final
	Final      bool // answers Poll
	Separate   bool // BFD does not share fate with the control plane
	Demand     bool // asks for no periodic packets while both sides are Up
	Multiplier uint8
	Mine       uint32 // discriminator of the sender, never 0
	Yours      uint32 // discriminator of the receiver, or 0 if the sender does not know it
	MinTx      time.Duration
	MinRx      time.Duration
	MinEchoRx  time.Duration
}

const (
	version   = 1
	packetLen = 24 // without authentication

	flagPoll     = 1 << 5
	flagFinal    = 1 << 4
	flagSeparate = 1 << 3
	flagAuth     = 1 << 2
	flagDemand   = 1 << 1
	flagMulti    = 1 << 0
)

// ErrPacket says that a packet is not valid for any session.
var ErrPacket = errors.New("not a valid BFD control packet")

// Parse parses a packet. It rejects packets that RFC 5880 section 6.8.6 tells a receiver to drop before it
// looks for the session, and packets with authentication, which is not supported. Errors wrap [ErrPacket].
func Parse(b []byte) (Packet, error) {
	refuse := func(format string, args ...any) (Packet, error) {
		return Packet{}, fmt.Errorf("%w: %s", ErrPacket, fmt.Sprintf(format, args...))
	}
	switch {
	case len(b) < packetLen:
		return refuse("the packet is only %d bytes long", len(b))
	case b[0]>>5 != version:
		return refuse("version %d is not supported", b[0]>>5)
	case int(b[3]) < packetLen || int(b[3]) > len(b):
		return refuse("the length field says %d bytes, but the packet has %d", b[3], len(b))
	case b[1]&flagAuth != 0:
		return refuse("the packet uses authentication, which solovip does not support")
	case b[1]&flagMulti != 0:
		return refuse("the multipoint bit is set")
	}
	micros := func(at int) time.Duration {
		return time.Duration(binary.BigEndian.Uint32(b[at:])) * time.Microsecond
	}
	p := Packet{
		State: State(b[1] >> 6), Diag: Diag(b[0] & diagBits),
		Poll: b[1]&flagPoll != 0, Final: b[1]&flagFinal != 0, Separate: b[1]&flagSeparate != 0, Demand: b[1]&flagDemand != 0,
		Multiplier: b[2], Mine: binary.BigEndian.Uint32(b[4:]), Yours: binary.BigEndian.Uint32(b[8:]),
		MinTx: micros(12), MinRx: micros(16), MinEchoRx: micros(20),
	}
	switch {
	case p.Multiplier == 0:
		return refuse("the Detect Mult field is 0")
	case p.Mine == 0:
		return refuse("the My Discriminator field is 0")
	case p.Yours == 0 && p.State != Down && p.State != AdminDown:
		return refuse("the packet has state %v, but its Your Discriminator field is 0", p.State)
	}
	return p, nil
}

// Marshal returns the packet in wire form.
func (p Packet) Marshal() []byte {
	b := make([]byte, packetLen)
	b[0] = version<<5 | byte(p.Diag)&diagBits
	b[1] = byte(p.State) << 6
	for flag, set := range map[byte]bool{flagPoll: p.Poll, flagFinal: p.Final, flagSeparate: p.Separate, flagDemand: p.Demand} {
		if set {
			b[1] |= flag
		}
	}
	b[2], b[3] = p.Multiplier, packetLen
	binary.BigEndian.PutUint32(b[4:], p.Mine)
	binary.BigEndian.PutUint32(b[8:], p.Yours)
	for i, interval := range []time.Duration{p.MinTx, p.MinRx, p.MinEchoRx} {
		binary.BigEndian.PutUint32(b[12+4*i:], uint32(min(max(interval/time.Microsecond, 0), math.MaxUint32))) //nolint:gosec // just bounded
	}
	return b
}
