package bfd

import "time"

// Kept is what another process needs to go on with a session that is Up.
type Kept struct {
	Mine  uint32        `json:"mine"`
	MinRx time.Duration `json:"min_rx_ns"` // ours, as far as the neighbour may know it
	// The others are from the neighbour's last packet.
	Yours            uint32        `json:"yours"`
	RemoteMultiplier uint8         `json:"remote_multiplier"`
	RemoteMinTx      time.Duration `json:"remote_min_tx_ns"`
	RemoteMinRx      time.Duration `json:"remote_min_rx_ns"`
}

// Keep returns the session for Resume; false: it is not Up.
func (s *Session) Keep() (Kept, bool) {
	r := s.remote
	return Kept{s.cfg.Discriminator, s.actualRx(), r.Mine, r.Multiplier, r.MinTx, r.MinRx}, s.state == Up
}

// Resume returns a session that goes on Up, with the kept discriminator. It announces its intervals at once, and goes Down unless the
// neighbour is heard within the detection time from now. Without Yours it is like New.
func Resume(cfg Config, k Kept, now time.Time) (*Session, error) {
	cfg.Discriminator = k.Mine
	s, err := New(cfg, now)
	if err != nil || k.Yours == 0 { // without a neighbour nothing would ever end the state Up
		return s, err
	}
	s.state, s.polled, s.formerRx, s.heardAt = Up, true, k.MinRx, now
	s.remote = Packet{State: Up, Mine: k.Yours, Multiplier: k.RemoteMultiplier, MinTx: k.RemoteMinTx, MinRx: k.RemoteMinRx}
	return s, nil
}

// leastPatience is the least multiplier of Patient.
const leastPatience = 3

// Patient returns the settings with which the neighbour waits at least three seconds for a packet: long enough to start another process.
func (c Config) Patient() Config {
	c.MinTx, c.Multiplier = max(c.MinTx, slowest), max(c.Multiplier, leastPatience)
	return c
}
