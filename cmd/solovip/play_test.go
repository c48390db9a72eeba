package main

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/node"
)

// TestCheckedFilesArePlayed: if `config check` finds no error in a random file, a node that is alone with this file
// takes each claim or says why it does not, and releases all of them at the end. The test uses virtual time, so
// hundreds of files take seconds.
func TestCheckedFilesArePlayed(t *testing.T) {
	if os.Getenv("SOLOVIP_SEEDS") == "" {
		compute.Take(t)
	}
	dir := t.TempDir()
	s, file := newScribe(t, dir), filepath.Join(dir, "x.conf")
	from, to := seeds(t, 60, 300)
	played := 0
	for seed := from; seed <= to; seed++ {
		text := s.write(seed)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, _, _ := solovip(t, "config", "check", "--node", "a", file); code != 0 {
			continue
		}
		played++
		if wrong := play(file); wrong != "" {
			t.Fatalf("seed %d: %s\nreplay: SOLOVIP_SEEDS=%[1]d-%[1]d go test ./cmd/solovip -run %[3]s\n%[4]s", seed, wrong, t.Name(), text)
		}
	}
	t.Logf("%d of %d", played, to-from+1)
	if to-from > 50 && played < int(to-from)/5 {
		t.Error("config check finds an error in nearly all: this proves little")
	}
}

// play returns what goes wrong with a node that uses the file.
func play(file string) (wrong string) {
	defer func() {
		if p := recover(); p != nil {
			wrong = fmt.Sprint("panic: ", p)
		}
	}()
	cfg, _ := config.Load(file, config.Options{})
	s, err := settings.New(cfg, []netip.Addr{netip.MustParseAddr("192.0.2.1")})
	if err != nil {
		return err.Error()
	}
	events := []node.Event{node.Start{}}
	for _, t := range s.Trackers {
		events = append(events, node.Tracked{Tracker: t.Tracker, Value: 1})
	}
	for i := range s.Node.Claims {
		for j := range s.Node.Claims[i].Instances {
			in := &s.Node.Claims[i].Instances[j]
			socket, source := s.Instances[in.VRRP.Name].Socket, netip.MustParseAddr("192.0.2.1")
			if to := append(socket.Peers, socket.Group); socket.Source.IsValid() {
				source = socket.Source
			} else if to[0].Is6() {
				source = netip.MustParseAddr("fe80::1")
			}
			in.Address, in.VRRP.Source = source, source
			for _, track := range in.Tracks {
				if track.Kind == node.Interface {
					events = append(events, node.Link{Interface: track.Name, Up: true})
				}
			}
		}
	}
	n, err := node.New(s.Node, node.Restored{})
	if err != nil {
		return err.Error()
	}
	w := &loneliness{node: n, now: time.Unix(1000, 0)}
	w.step(events...)
	const bound = 10_000
	settled := func() (waits string) {
		for _, c := range n.Snapshot(w.now).Claims {
			if c.State != "MASTER" && (c.State != "FAULT" || c.Why == "") {
				waits = fmt.Sprintf("claim %s is in %s for %v: %s", c.Name, c.State, w.now.Sub(time.Unix(1000, 0)), c.Why)
			}
		}
		return waits
	}
	waits, steps := settled(), bound
	if s.Node.Mode != arbiter.ModeVRRP {
		waits, steps = "", bound/10 // this test does not check whether the node may hold the claims alone
	}
	for look := w.now; steps > 0; steps-- {
		if w.now = w.next(); waits != "" && w.now.Sub(look) >= time.Second {
			if waits, look = settled(), w.now; waits == "" {
				break
			}
		}
		w.step(node.Tick{})
	}
	if waits != "" {
		return waits
	}
	w.step(node.Stop{})
	for range bound {
		if w.stopped {
			return ""
		}
		w.now = w.next()
		w.step(node.Tick{})
	}
	return fmt.Sprintf("it does not stop, %v later", w.now.Sub(time.Unix(1000, 0)))
}

// loneliness is a world in which everything works that a node asks for, but there is no other node.
type loneliness struct {
	node    *node.Node
	now     time.Time
	stopped bool
}

// next returns when the node has to be called again: always later than now.
func (w *loneliness) next() time.Time {
	if at := w.node.Deadline(); at.After(w.now) {
		return at
	}
	return w.now.Add(time.Millisecond)
}

var errNobody = errors.New("nobody is there")

// step hands the node events, and then the results of its actions.
func (w *loneliness) step(events ...node.Event) {
	for len(events) > 0 {
		actions := w.node.Step(w.now, events[0])
		events = events[1:]
		for _, a := range actions {
			switch a := a.(type) {
			case node.StoreToken:
				events = append(events, node.TokenStored{Claim: a.Claim, Token: a.Token, Bind: a.Bind})
			case node.StoreMembers:
				events = append(events, node.MembersStored{Enrolled: a.Enrolled})
			case node.StoreLeft:
				events = append(events, node.LeftStored{})
			case node.WriteFencing:
				events = append(events, node.FencingWritten{})
			case node.AddAddresses:
				events = append(events, node.AddressesDone{Claim: a.Claim, On: true})
			case node.RemoveAddresses:
				events = append(events, node.AddressesDone{Claim: a.Claim})
			case node.ProbeAddresses:
				events = append(events, node.AddressesProbed{Claim: a.Claim})
			case node.StartGuards:
				events = append(events, node.GuardsDone{Claim: a.Claim, Always: a.Always, On: true})
			case node.StopGuards:
				events = append(events, node.GuardsDone{Claim: a.Claim, Always: a.Always})
			case node.AskReference:
				events = append(events, node.ReferenceDone{})
			case node.AskWitness:
				events = append(events, node.WitnessDone{ID: a.Operation.ID, Err: errNobody, Refused: true})
			case node.ShootPeer:
				events = append(events, node.PeerShot{Peer: a.Peer, Err: errNobody})
			case node.OpenWatchdog:
				events = append(events, node.WatchdogDone{Err: errNobody})
			case node.Stopped:
				w.stopped = true
			default: // the node needs no result
			}
		}
	}
}
