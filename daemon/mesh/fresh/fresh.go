package fresh

import "time"

// Limit is the greatest age at which a message is accepted. The echo in it shows the age.
//
// It must not be too short: an echo is as old as the last message that got through from the receiver to the
// sender. Members send every 0.2 s, so it is 0.2 s old, or 0.6 s if each of three hops waits for its turn (the
// receiver is heard only through a third member, and answered through it). 2 s allow for seven consecutive
// losses on that path, and for a slow link. If a message is rejected all the same, that costs a round trip, not
// an interval: see Verdict.Greet.
//
// It must not be too long: nobody may conclude from an old message what is no longer true. Binding answers
// belong to a request of the present run, and count from that request on. Reports are only evidence, and with
// the default timing a holder counts as dead only after a longer time than this.
const Limit = 2 * time.Second

// travelTime is how long a message is assumed to need at most, from being made until its receiver judges it.
const travelTime = 500 * time.Millisecond

// A member whose messages are not proven is greeted greetBurst times at once, and then every greetEvery.
// Somebody who replays recorded packets cannot make a member send more than that.
const (
	greetEvery = 10 * time.Millisecond
	greetBurst = 16
)

// Stamp is an instant of one run of a member. The zero value means none.
type Stamp struct {
	Run uint64 `json:"run"` // random, drawn at the start of the run; not 0
	At  uint64 `json:"at"`  // milliseconds on the member's boot clock
}

// Proof is sent with each message.
type Proof struct {
	Made Stamp // when the sender made the message
	Echo Stamp // the newest stamp of the receiver that the sender knows; zero: none
}

// Book has what one run of a member knows about the stamps of others. All times are of the member's own boot
// clock. A Book is not safe for concurrent use. It has an entry for each member that it was asked about, until Forget.
type Book struct {
	run    uint64
	others map[string]*other
}

// other is another member.
type other struct {
	made    Stamp     // the newest known stamp; zero: none
	said    time.Time // made is later than this time of our clock
	greeted time.Time // when greetBurst is available again
}

// Verdict says what the proof of a message shows.
type Verdict struct {
	// Proven says that the message was made after Said, which is at most Limit ago.
	Proven bool
	Said   time.Time

	// News says that the sender's run was unknown: either the sender has just started, or this member has.
	News bool

	// Greet says that an unproven message should be answered at once with Book.Greeting, from which the sender
	// learns how to prove the next one.
	Greet bool
}

// NewBook returns the Book of a run with this random number, which must not be 0.
func NewBook(run uint64) *Book {
	return &Book{run: run, others: make(map[string]*other)}
}

// Prove returns the proof for a message to a member that is made now.
func (b *Book) Prove(to string, now time.Time) Proof {
	return Proof{Made: b.stamp(now), Echo: b.other(to).made}
}

// CanProve reports whether the known stamp of a member is new enough to prove a message that is made now. That is an estimate: the
// member may have restarted, or may read the message sooner or later than assumed. So a caller should send the message in either case.
func (b *Book) CanProve(to string, now time.Time) bool {
	return now.Sub(b.other(to).said) <= Limit-travelTime
}

// Greeting returns the proof for the answer to an unproven message. Its echo is that message's own stamp, which
// means something only to the present run of its sender.
func (b *Book) Greeting(refused Proof, now time.Time) Proof {
	return Proof{Made: b.stamp(now), Echo: refused.Made}
}

// Judge checks the proof of a message that came from the member itself.
func (b *Book) Judge(from string, p Proof, now time.Time) Verdict {
	o := b.other(from)
	nowAt := b.stamp(now).At
	if p.Echo.Run != b.run || p.Echo.At > nowAt || nowAt-p.Echo.At > uint64(Limit.Milliseconds()) {
		return Verdict{Greet: o.greet(now)}
	}
	said := time.UnixMilli(int64(p.Echo.At)).UTC()
	news := p.Made.Run != o.made.Run
	return Verdict{Proven: true, Said: said, News: o.learn(p.Made, said) && news}
}

// Relayed checks a message that a member has sent to the sender of a proven one. made is the stamp with which
// it reached that relay; age is how long before the relay's message it was made, in milliseconds by the relay's
// clock. Relayed returns the time after which it was made, or false if that is more than Limit ago.
func (b *Book) Relayed(from string, made Stamp, relay Verdict, age uint64, now time.Time) (said time.Time, ok bool) {
	if !relay.Proven || age > uint64(Limit.Milliseconds()) {
		return time.Time{}, false
	}
	said = relay.Said.Add(-time.Duration(age) * time.Millisecond)
	if now.Sub(said) > Limit {
		return time.Time{}, false
	}
	if made != (Stamp{}) {
		b.other(from).learn(made, said)
	}
	return said, true
}

// Forget removes a member.
func (b *Book) Forget(member string) { delete(b.others, member) }

// Age returns how long ago something was said, for Relayed: in milliseconds, rounded up.
func Age(said, now time.Time) uint64 {
	return uint64(max(0, now.Sub(said)+time.Millisecond-1).Milliseconds())
}

func (b *Book) stamp(now time.Time) Stamp {
	return Stamp{Run: b.run, At: uint64(now.UnixMilli())}
}

func (b *Book) other(name string) *other {
	o := b.others[name]
	if o == nil {
		o = &other{}
		b.others[name] = o
	}
	return o
}

// learn stores a stamp that was made after said, if it is newer than the known one, and reports whether it is.
// Of two runs, the one that was heard last by our clock is the newer one: run numbers are random, and a reboot
// sets the other member's clock back.
func (o *other) learn(made Stamp, said time.Time) bool {
	switch {
	case made.Run == o.made.Run && made.At <= o.made.At:
		return false
	case made.Run != o.made.Run && o.made.Run != 0 && said.Before(o.said):
		return false
	}
	o.made = made
	if said.After(o.said) {
		o.said = said
	}
	return true
}

// greet reports whether the member may be greeted now.
func (o *other) greet(now time.Time) bool {
	if o.greeted.Sub(now) > (greetBurst-1)*greetEvery {
		return false
	}
	if o.greeted.Before(now) {
		o.greeted = now
	}
	o.greeted = o.greeted.Add(greetEvery)
	return true
}
