package vrrp

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func newMachine(tb testing.TB, edit func(c *Config)) *Machine {
	tb.Helper()
	cfg := defaultConfig()
	if edit != nil {
		edit(&cfg)
	}
	m, err := New(cfg)
	if err != nil {
		tb.Fatal(err)
	}
	return m
}

// advertOf returns the advert of a peer with the machine's configuration.
func advertOf(m *Machine, from string, priority uint8) Received {
	peer := Machine{cfg: m.cfg}
	peer.send(priority)
	return Received{Packet: peer.out[0].(Send).Packet, Source: netip.MustParseAddr(from)}
}

func TestNewErrors(t *testing.T) {
	tests := []struct {
		want string
		edit func(c *Config)
	}{
		{"the VRID is 0", func(c *Config) { c.VRID = 0 }},
		{"unknown VRRP version: 4", func(c *Config) { c.Version = 4 }},
		{"the priority is 0", func(c *Config) { c.Priority = 0 }},
		{"interval: 0s", func(c *Config) { c.AdvertInterval = 0 }},
		{"interval: 500ms", func(c *Config) { c.Version, c.AdvertInterval = V2, 500*time.Millisecond }},
		{"number of addresses: 256", func(c *Config) { c.Addresses = make([]netip.Addr, 256) }},
		{"its IP version differs from the advert's: ::1 in an advert from 10.0.0.1", func(c *Config) { c.Addresses = addrs("::1") }},
		{
			"its IP version differs from the advert's: 10.0.0.100 in an advert from ::2",
			func(c *Config) { c.Source = netip.MustParseAddr("::2") },
		},
		{"the password is 9 bytes long", func(c *Config) { c.Version, c.AuthPass = V2, "123456789" }},
		{"authentication is not supported over IPv6", func(c *Config) {
			c.Version, c.AuthPass, c.Source, c.Addresses = V2, "secret", netip.MustParseAddr("fe80::2"), addrs("fe80::10")
		}},
		{"missed adverts before a failover is 101", func(c *Config) { c.DownAdverts = 101 }},
		{"negative", func(c *Config) { c.PreemptDelay = -1 }},
		{"negative", func(c *Config) { c.GARP.Repeat = -1 }},
	}
	for _, tt := range tests {
		cfg := defaultConfig()
		tt.edit(&cfg)
		if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), "VI_1") {
			t.Errorf("got %v, want VI_1 and %q", err, tt.want)
		}
	}
}

// TestVersion3HasNoAuthentication: a password in the configuration is ignored.
func TestVersion3HasNoAuthentication(t *testing.T) {
	m := newMachine(t, func(c *Config) { c.AuthPass = "much too long for version 2" })
	if p := advertOf(m, "10.0.0.1", 100).Packet; p.AuthType != AuthNone || p.AuthData != [8]byte{} {
		t.Errorf("authentication %d %x in version 3", p.AuthType, p.AuthData)
	}
}

// TestSent: adverts are filled from the configuration (RFC 9568 section 7.2).
func TestSent(t *testing.T) {
	m := newMachine(t, func(c *Config) {
		c.Version, c.AuthPass, c.AdvertInterval = V2, "secret", 3*time.Second
		c.Addresses = addrs("10.0.0.101", "10.0.0.100")
	})
	m.Step(scriptStart, Start{})
	m.Step(scriptStart, SetPriority{Priority: 77})
	out := m.Step(scriptStart, Grant{})
	want := Send{Packet{
		Version: V2, VRID: 51, Priority: 77, AdvertInterval: 3 * time.Second,
		Addresses: addrs("10.0.0.101", "10.0.0.100"), AuthType: AuthPass, AuthData: [8]byte{'s', 'e', 'c', 'r', 'e', 't'},
	}}
	if d := cmp.Diff(Action(want), out[1], cmpAddr); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	m = newMachine(t, func(c *Config) { c.PlainChecksum = true })
	if !advertOf(m, "10.0.0.1", 1).Packet.PlainChecksum {
		t.Error("PlainChecksum is lost")
	}
}

// TestCallerKeepsItsSlices: the machine does not share the configuration's addresses.
func TestCallerKeepsItsSlices(t *testing.T) {
	cfg := defaultConfig()
	m, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Addresses[0] = testSrc
	m.Step(scriptStart, Start{})
	m.Step(scriptStart, Grant{})
	for range 2 {
		out := m.Step(scriptStart, advertOf(m, "10.0.0.2", 0))
		got := out[0].(Send).Packet.Addresses
		if !slices.Equal(got, defaultConfig().Addresses) {
			t.Errorf("advert has %v", got)
		}
	}
}

func TestCounters(t *testing.T) {
	m := newMachine(t, nil)
	now := scriptStart
	for _, ev := range []Event{
		advertOf(m, "10.0.0.2", 200), // INIT: ignored
		Start{},
		advertOf(m, "10.0.0.2", 200),
		advertOf(m, "10.0.0.2", 0),
		advertOf(m, "10.0.0.1", 200),
		Grant{}, // sends an advert
		Yield{}, // and a goodbye
		Grant{},
		advertOf(m, "10.0.0.2", 50), // answered
		Yield{Quiet: true},
		SetFault{Fault: true},
		advertOf(m, "10.0.0.2", 50),
		Stop{},
	} {
		m.Step(now, ev)
	}
	want := Counters{Sent: 4, Received: 4, GoodbyesSent: 1, GoodbyesReceived: 1, BecameMaster: 2, LeftMaster: 2}
	want.discarded[CauseOwnAddress] = 1
	if got := m.Counters(); got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	for _, c := range Causes() {
		if n := m.Counters().Discarded(c); (n == 1) != (c == CauseOwnAddress) {
			t.Errorf("discarded for %v: %d", c, n)
		}
	}
	if n := m.Counters().Discarded(Cause(200)); n != 0 {
		t.Errorf("discarded for no cause: %d", n)
	}
}

// TestDiscardedBounded: many forged sources fill neither the memory nor the log. Changes of a source that was
// known before are still reported.
func TestDiscardedBounded(t *testing.T) {
	m := newMachine(t, nil)
	m.Step(scriptStart, Start{})
	bad := advertOf(m, "10.0.0.2", 200)
	bad.Packet.VRID = 52
	told := 0
	for i := range 1000 {
		bad.Source = netip.AddrFrom4([4]byte{172, 16, byte(i >> 8), byte(i)})
		told += len(m.Step(scriptStart, bad))
	}
	if told != maxToldSources || len(m.told) != maxToldSources || m.Counters().Discarded(CauseVRID) != 1000 {
		t.Errorf("told %d times, %d sources kept, %d counted", told, len(m.told), m.Counters().Discarded(CauseVRID))
	}
	bad.Source = netip.MustParseAddr("172.16.0.0")
	bad.Packet.Version = V2
	if out := m.Step(scriptStart, bad); len(out) != 1 {
		t.Errorf("a new cause of a known source: %v", out)
	}
}

// TestNoAddresses: nodes that all have no address to advertise accept each other's adverts. Others drop such an
// advert, whoever sends it (RFC 9568 section 5.2.5).
func TestNoAddresses(t *testing.T) {
	for _, version := range []Version{V2, V3} {
		without := newMachine(t, func(c *Config) { c.Version, c.Addresses = version, nil })
		without.Step(scriptStart, Start{})
		advert := advertOf(without, "10.0.0.2", 200)
		wire, err := advert.Packet.Append(nil, advert.Source, Group())
		if err == nil {
			advert.Packet, err = Parse(wire, advert.Source, Group())
		}
		if err != nil {
			t.Fatal(err)
		}
		without.Step(scriptStart, advert)
		if n := without.Counters().Received; n != 1 {
			t.Errorf("version %d: %d heard where nobody has an address", version, n)
		}
		with := newMachine(t, func(c *Config) { c.Version, c.SkipAddressCheck = version, true })
		with.Step(scriptStart, Start{})
		with.Step(scriptStart, advertOf(with, "10.0.0.2", 200))
		with.Step(scriptStart, advert)
		if n := with.Counters().Discarded(CauseAddresses); n != 1 {
			t.Errorf("version %d: %d discarded where there are addresses", version, n)
		}
	}
}

// TestAnyAddresses: a machine whose own list may be incomplete yields to masters with every other list.
func TestAnyAddresses(t *testing.T) {
	m := newMachine(t, func(c *Config) { c.AnyAddresses = true })
	for _, ev := range []Event{Start{}, Grant{}} {
		m.Step(scriptStart, ev)
	}
	for _, addrs := range [][]netip.Addr{{netip.MustParseAddr("10.9.9.9")}, nil} {
		advert := advertOf(m, "10.0.0.2", 200)
		advert.Packet.Addresses = addrs
		m.Step(scriptStart, advert)
	}
	if m.State() != StateBackup || m.Counters().Discarded(CauseAddresses) != 0 {
		t.Errorf("%v, %+v", m.State(), m.Counters())
	}
}

// TestHeardEvidence: the last accepted advert is stored in every state that listens.
func TestHeardEvidence(t *testing.T) {
	m := newMachine(t, func(c *Config) { c.ByPermission = true })
	now := scriptStart
	if !m.MasterHeard().IsZero() || m.MasterAddr().IsValid() {
		t.Error("something heard before the start")
	}
	m.Step(now, Start{})
	for i, ev := range []Event{Tick{}, Grant{}, SetFault{Fault: true, Why: "x"}} {
		m.Step(now, ev)
		now = now.Add(time.Second)
		from := fmt.Sprintf("10.0.0.%d", 50+i)
		m.Step(now, advertOf(m, from, uint8(200+i)))
		if m.MasterAddr().String() != from || m.MasterPriority() != uint8(200+i) || !m.MasterHeard().Equal(now) {
			t.Errorf("%v: %v %d %v", m.State(), m.MasterAddr(), m.MasterPriority(), m.MasterHeard())
		}
	}
}

// TestIdleEvents: an event that has no meaning in a state does nothing.
func TestIdleEvents(t *testing.T) {
	into := map[State][]Event{
		StateInit:   nil,
		StateBackup: {Start{}},
		StateMaster: {Start{}, Grant{}},
		StateFault:  {SetFault{Fault: true}, Start{}},
	}
	idle := map[State][]Event{
		StateInit:   {Tick{}, Preempt{}, Grant{}, Yield{}, Stop{}, SetPriority{Priority: 5}, SetFault{Fault: true}, SetFault{}},
		StateBackup: {Start{}, Tick{}, Preempt{}, Yield{}, SetPriority{Priority: 5}, SetFault{}},
		StateMaster: {Start{}, Tick{}, Preempt{}, Grant{}, SetPriority{Priority: 5}, SetFault{}},
		StateFault:  {Start{}, Tick{}, Preempt{}, Grant{}, Yield{}, SetPriority{Priority: 5}, SetFault{Fault: true, Why: "another"}},
	}
	for state, events := range idle {
		for _, ev := range events {
			m := newMachine(t, nil)
			for _, e := range into[state] {
				m.Step(scriptStart, e)
			}
			if m.State() != state {
				t.Fatalf("prepared %v, want %v", m.State(), state)
			}
			if out := m.Step(scriptStart, ev); len(out) != 0 || m.State() != state {
				t.Errorf("%T in %v: %v, %v", ev, state, m.State(), out)
			}
		}
	}
}

func TestStrings(t *testing.T) {
	got := fmt.Sprint(StateInit, StateBackup, StateMaster, StateFault, State(9), ReasonTimeout, ReasonLeft, ReasonPreempt, ReasonOwner, Reason(9), Causes(), Cause(99)) //nolint:staticcheck // causes are no bytes: each has a String
	want := "INIT BACKUP MASTER FAULT State(9) no advert heard master left master has lower priority address owner Reason(9) " +
		"[own address version vrid authentication type password interval addresses] Cause(99)"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// A master whose configuration gets one more virtual address, and another source address, goes on with both.
func TestTuneAddresses(t *testing.T) {
	start := time.Unix(1000, 0)
	m := newMachine(t, func(*Config) {})
	m.Step(start, Start{})
	m.Step(start, Grant{})
	cfg := defaultConfig()
	cfg.Source = netip.MustParseAddr("10.0.0.99")
	cfg.Addresses = append(slices.Clone(cfg.Addresses), netip.MustParseAddr("10.0.0.200"))
	m.Tune(start, cfg)
	if m.State() != StateMaster {
		t.Fatalf("it is %v", m.State())
	}
	same := advertOf(m, "10.0.0.98", m.Priority())
	if len(same.Packet.Addresses) != len(cfg.Addresses) {
		t.Errorf("it advertises %v, want %v", same.Packet.Addresses, cfg.Addresses)
	}
	m.Step(start, same)
	if n := m.Counters().Discarded(CauseAddresses); n != 0 || m.State() != StateMaster {
		t.Errorf("%d adverts with the new addresses were discarded; %v", n, m.State())
	}
	if same.Source = netip.MustParseAddr("10.0.0.100"); len(m.Step(start, same)) == 0 || m.State() != StateBackup {
		t.Errorf("a higher address than the new one wins the tie; %v", m.State())
	}
}

// TestAlign: machines that became master at different times send together from their second advert on, and never later than they should.
func TestAlign(t *testing.T) {
	const interval, step = time.Second, 100 * time.Millisecond
	for _, began := range []time.Duration{0, time.Millisecond, 99 * time.Millisecond, 950 * time.Millisecond} {
		m := newMachine(t, func(c *Config) { c.AdvertInterval, c.Align = interval, step })
		last := time.Unix(1000, 0).Add(began)
		m.Step(last, Start{})
		m.Step(last, Grant{})
		for range 3 {
			at := m.Deadline()
			if late := at.Sub(at.Truncate(step)); late != 0 || at.Sub(last) > interval || at.Sub(last) <= interval-step {
				t.Errorf("began at %v: the next advert comes %v after the last one, %v beside the common rhythm", began, at.Sub(last), late)
			}
			m.Step(at.Add(3*time.Millisecond), Tick{}) // the loop may be late
			last = at
		}
	}
}

// A reload that changes the announcements and the preemption does not end a master's state.
func TestTune(t *testing.T) {
	start := time.Unix(1000, 0)
	m := newMachine(t, func(c *Config) { c.GARP = GARP{Repeat: 1} })
	m.Step(start, Start{})
	m.Step(start, Grant{})
	cfg := defaultConfig()
	cfg.GARP, cfg.Priority, cfg.Preempt = GARP{Repeat: 1, Refresh: 5 * time.Second, RefreshRepeat: 2}, 90, false
	if !reflect.DeepEqual(cfg.Fixed(), defaultConfig().Fixed()) {
		t.Fatal("the two cannot be told to be the same")
	}
	m.Tune(start.Add(10*time.Second), cfg)
	if m.State() != StateMaster || !m.Since().Equal(start) {
		t.Errorf("%v since %v", m.State(), m.Since())
	}
	announced := func(at time.Duration) (count int) {
		for _, a := range m.Step(start.Add(at), Tick{}) {
			if a, ok := a.(Announce); ok {
				count += a.Count
			}
		}
		return count
	}
	if n := announced(14 * time.Second); n != 0 {
		t.Errorf("announced %d times before the refresh is due", n)
	}
	if n := announced(15 * time.Second); n != 2 {
		t.Errorf("announced %d times when the refresh is due, want 2", n)
	}
	for name, other := range map[string]func(c *Config){
		"interval":      func(c *Config) { c.AdvertInterval *= 2 },
		"address owner": func(c *Config) { c.Priority = PriorityOwner },
	} {
		changed := defaultConfig()
		other(&changed)
		if reflect.DeepEqual(changed.Fixed(), defaultConfig().Fixed()) {
			t.Errorf("%s can change while the machine runs", name)
		}
	}
}
