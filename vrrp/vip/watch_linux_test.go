package vip

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
)

// eventStream is a running Watch.
type eventStream struct {
	events chan Event
	seen   []Event
}

// watch starts Watch in the test's namespace and stops it when the test ends.
func watch(t *testing.T, k *Kernel) *eventStream {
	t.Helper()
	return watchWith(t, k, func(s *eventStream, e Event) { s.events <- e })
}

func watchWith(t *testing.T, k *Kernel, emit func(*eventStream, Event)) *eventStream {
	t.Helper()
	s := &eventStream{events: make(chan Event, 10000)}
	here := cable.Current(t)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() {
		here.Enter(t)
		ended <- k.Watch(ctx, func(e Event) { emit(s, e) })
	}()
	t.Cleanup(func() {
		cancel()
		select {
		case err := <-ended:
			if err != nil {
				t.Errorf("Watch: %v", err)
			}
		case <-time.After(await.Patience):
			t.Error("Watch does not end with its context")
		}
	})
	return s
}

// await waits for exactly this event.
func (s *eventStream) await(t *testing.T, want Event) {
	t.Helper()
	s.awaitFunc(t, fmt.Sprintf("%+v", want), func(e Event) bool { return e == want })
}

func (s *eventStream) awaitFunc(t *testing.T, what string, match func(Event) bool) Event {
	t.Helper()
	deadline := time.After(await.Patience)
	for {
		select {
		case e := <-s.events:
			s.seen = append(s.seen, e)
			if match(e) {
				return e
			}
		case <-deadline:
			t.Fatalf("%s did not come in %s; came: %+v", what, await.Patience, s.seen)
		}
	}
}

// awaitLink waits for a link event with this name and state, and returns its index.
func (s *eventStream) awaitLink(t *testing.T, iface string, there, up bool) int {
	t.Helper()
	what := fmt.Sprintf("link %s there=%t up=%t", iface, there, up)
	e := s.awaitFunc(t, what, func(e Event) bool {
		l, ok := e.(LinkEvent)
		return ok && l.Interface == iface && (l.Index != 0) == there && l.Up == up
	})
	return e.(LinkEvent).Index
}

// awaitAddress waits until an address is added or removed.
func (s *eventStream) awaitAddress(t *testing.T, iface, prefix string, added bool) {
	t.Helper()
	s.await(t, AddressEvent{iface, netip.MustParsePrefix(prefix), added})
}

func TestWatchStartsWithWhatIsThere(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "ip", "link", "add", "down0", "type", "veth", "peer", "name", "down1")
	s := watch(t, openKernel(t))
	s.awaitLink(t, "lo", true, true)
	s.awaitLink(t, "down0", true, false)
	s.awaitAddress(t, "lo", "127.0.0.1/8", true)
	s.awaitAddress(t, "veth0", "10.9.0.1/24", true)
}

func TestWatchLinks(t *testing.T) {
	near, far := cable.Pair(t)
	s := watch(t, openKernel(t))
	index := s.awaitLink(t, "veth0", true, true)

	// The cable is unplugged at the other end: there is no carrier, although the interface is set up here.
	far.Enter(t)
	cable.Run(t, "ip", "link", "set", "veth0", "down")
	s.awaitLink(t, "veth0", true, false)
	cable.Run(t, "ip", "link", "set", "veth0", "up")
	s.awaitLink(t, "veth0", true, true)

	// Set down here, by an administrator.
	near.Enter(t)
	cable.Run(t, "ip", "link", "set", "veth0", "down")
	s.awaitLink(t, "veth0", true, false)

	// Renamed: the old name disappears with its addresses, and the new one appears with them.
	cable.Run(t, "ip", "link", "set", "veth0", "name", "wan0")
	s.awaitAddress(t, "veth0", "10.9.0.1/24", false)
	s.awaitLink(t, "veth0", false, false)
	s.awaitLink(t, "wan0", true, false)
	s.awaitAddress(t, "wan0", "10.9.0.1/24", true)

	cable.Run(t, "ip", "link", "delete", "wan0")
	s.awaitAddress(t, "wan0", "10.9.0.1/24", false)
	s.awaitLink(t, "wan0", false, false)

	// Created again: the same name has another index.
	cable.Run(t, "ip", "link", "add", "veth0", "type", "veth", "peer", "name", "veth1")
	if again := s.awaitLink(t, "veth0", true, false); again == index {
		t.Errorf("index %d again", again)
	}
}

// An interface that becomes a port hears nothing any more, and one with another MAC address has to be announced.
func TestWatchPortAndMAC(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "ip", "link", "add", "br0", "type", "bridge")
	s := watch(t, openKernel(t))
	index := s.awaitLink(t, "veth0", true, true)
	cable.Run(t, "ip", "link", "set", "veth0", "master", "br0")
	s.await(t, LinkEvent{Interface: "veth0", Index: index, Up: true})
	cable.Run(t, "ip", "link", "set", "veth0", "nomaster")
	s.await(t, LinkEvent{Interface: "veth0", Index: index, Up: true})
	cable.Run(t, "ip", "link", "set", "veth0", "address", "02:00:00:00:00:99")
	s.await(t, LinkEvent{Interface: "veth0", Index: index, Up: true, Readdressed: true})
}

// A bridge sends a "delete" message when a port leaves it, but the link still exists.
func TestWatchLinkThatLeavesBridge(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "ip", "link", "add", "br0", "type", "bridge")
	cable.Run(t, "ip", "link", "set", "veth0", "master", "br0")
	s := watch(t, openKernel(t))
	s.awaitAddress(t, "veth0", "10.9.0.1/24", true)
	cable.Run(t, "ip", "link", "set", "veth0", "nomaster")
	cable.Run(t, "ip", "address", "add", "10.9.0.3/24", "dev", "veth0") // marks the end
	s.awaitFunc(t, "the mark", func(e Event) bool {
		if l, ok := e.(LinkEvent); ok && l.Interface == "veth0" && l.Index == 0 {
			t.Errorf("veth0 reported as gone")
		}
		return e == AddressEvent{"veth0", netip.MustParsePrefix("10.9.0.3/24"), true}
	})
}

// Somebody deletes a VIP without the node. Renewals before that are not reported.
func TestWatchAddresses(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	s := watch(t, k)
	vip := on("10.9.0.100/24")
	for range 3 {
		must(t, k.Add(vip, time.Minute))
	}
	s.awaitAddress(t, "veth0", "10.9.0.100/24", true)
	cable.Run(t, "ip", "address", "delete", "10.9.0.100/24", "dev", "veth0")
	s.awaitFunc(t, "VIP gone", func(e Event) bool {
		if e == (AddressEvent{"veth0", vip.Prefix, true}) {
			t.Error("a refresh was reported")
		}
		return e == AddressEvent{"veth0", vip.Prefix, false}
	})
}

// Somebody, or a network manager, gives a VIP an unlimited lifetime: then nothing would end it.
func TestWatchLifetimes(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	s := watch(t, k)
	vip := on("10.9.0.100/24")
	for _, lifetime := range []time.Duration{2 * time.Second, 4 * time.Second, 3 * time.Second, 5 * time.Second} {
		must(t, k.Add(vip, lifetime))
	}
	s.awaitAddress(t, "veth0", "10.9.0.100/24", true) // on a busy host the watch could otherwise begin after the change
	cable.Run(t, "ip", "address", "change", "10.9.0.100/24", "dev", "veth0", "valid_lft", "forever", "preferred_lft", "forever")
	s.await(t, LifetimeEvent{"veth0", vip.Prefix})
	if n := len(slices.DeleteFunc(s.seen, func(e Event) bool { _, ok := e.(LifetimeEvent); return !ok })); n != 1 {
		t.Errorf("%d reports of lifetimes, want 1", n)
	}
}

// The reader is busy while the kernel sends more notifications than the queue can hold. The lost changes are
// reported all the same.
func TestWatchMakesUpForLostNotifications(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	must(t, k.Add(on("10.9.0.100/24"), 0))
	busy, goOn := make(chan struct{}), make(chan struct{})
	var lost int // events that the reports add up to, counted when Watch goes on
	s := watchWith(t, k, func(s *eventStream, e Event) {
		if e == (AddressEvent{"veth0", netip.MustParsePrefix("10.9.0.100/24"), true}) {
			close(busy)
			<-goOn
		}
		s.events <- e
	})
	<-busy
	address := on("10.7.0.1/32")
	const flood = 6000
	for range flood {
		must(t, k.Add(address, 0))
		must(t, k.Delete(address))
	}
	must(t, k.Delete(on("10.9.0.100/24"))) // this one does not fit into the queue
	close(goOn)
	s.awaitFunc(t, "VIP gone", func(e Event) bool {
		lost++
		return e == AddressEvent{"veth0", netip.MustParsePrefix("10.9.0.100/24"), false}
	})
	if lost > flood {
		t.Fatalf("nothing was lost in %d events: the test proves nothing", lost)
	}
	must(t, k.Add(address, 0)) // and new notifications are read again
	s.awaitAddress(t, "veth0", "10.7.0.1/32", true)
	t.Logf("%d of %d changes were reported", lost, 2*flood)
}
