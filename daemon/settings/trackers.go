package settings

import (
	"slices"
	"time"

	"github.com/solovip/solovip/checks/bfd"
	"github.com/solovip/solovip/checks/bfd/speaker"
	"github.com/solovip/solovip/checks/numberfile"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
)

// Tracker is something that the daemon has to watch because the priority of an instance depends on it. Interfaces
// have none: the daemon always watches the state of links.
type Tracker struct {
	node.Tracker
	Script  config.Script       // of node.Script
	Claim   string              // of node.Script: the first one that tracks it
	File    numberfile.File     // of node.File
	Process config.TrackProcess // of node.Process
	BFD     speaker.Config      // of node.BFD
}

// tracks returns the trackers of an instance, and adds them to s.Trackers.
func (s *Settings) tracks(claim string, in config.Instance) []node.Track {
	var all []node.Track
	if !in.NoTrackLink && in.Interface != "" {
		all = append(all, node.Track{Tracker: node.Tracker{Kind: node.Interface, Name: in.Interface}})
	}
	for _, name := range otherLinks(in) {
		all = append(all, node.Track{Tracker: node.Tracker{Kind: node.Interface, Name: name}})
	}
	for _, of := range []struct {
		kind    node.TrackerKind
		entries []config.Track
	}{
		{node.Interface, in.TrackIfaces},
		{node.Script, in.TrackScripts},
		{node.File, in.TrackFiles},
		{node.Process, in.TrackProcs},
		{node.BFD, in.TrackBFD},
	} {
		for _, t := range of.entries {
			what := node.Tracker{Kind: of.kind, Name: t.Name}
			if of.kind != node.Interface && !s.follow(Tracker{Tracker: what}, claim) {
				continue // not configured: keepalived ignores it too, and the configuration has a warning
			}
			all = append(all, s.track(what, t))
		}
	}
	for _, group := range in.TrackStatic {
		what := node.Tracker{Kind: node.Static, Name: group}
		s.follow(Tracker{Tracker: what}, claim)
		all = append(all, node.Track{Tracker: what})
	}
	return all
}

// track returns an entry of a tracking list, with what the node has to know of its script or process.
func (s *Settings) track(what node.Tracker, entry config.Track) node.Track {
	track := node.Track{Tracker: what, Weight: entry.Weight, Reverse: entry.Reverse}
	switch what.Kind {
	case node.Script:
		script, _ := named(s.Config.Scripts, what.Name, func(c config.Script) string { return c.Name })
		track.Advisory = s.Config.Advisory(what.Name)
		track.Leader = script.Leader
		track.Fall = script.Fall
		track.FallTakes = time.Duration(script.Fall) * max(script.Interval, script.Timeout)
	case node.Process:
		process, _ := named(s.Config.TrackProcesses, what.Name, func(c config.TrackProcess) string { return c.Name })
		track.Advisory = s.Config.Advisory(what.Name)
		track.FallTakes = process.DownDelay
	case node.Interface, node.File, node.BFD, node.Static:
	}
	return track
}

// otherLinks returns the other interfaces that an instance needs. While one of them is down the instance is in FAULT, as
// in keepalived, because nobody could reach the addresses there, and the routes would lead nowhere.
func otherLinks(in config.Instance) []string {
	names := slices.Clone(in.ExtraLinks)
	for _, a := range slices.Concat(in.Addresses, in.Excluded) {
		if i := slices.IndexFunc(in.Links, func(l holding.Link) bool { return l.Name == a.Interface }); i >= 0 {
			a.Interface = in.Links[i].Base // the interface with the virtual MAC is solovip's own, and follows that one
		}
		if a.Interface != "" && a.Interface != in.Interface && !a.Untracked {
			names = append(names, a.Interface)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return name == in.Interface && !in.NoTrackLink || slices.ContainsFunc(in.Links, func(l holding.Link) bool { return l.Name == name })
	})
}

// follow adds a tracker unless it is there already. It reports whether the tracker is configured.
func (s *Settings) follow(t Tracker, claim string) bool {
	if slices.ContainsFunc(s.Trackers, func(o Tracker) bool { return o.Tracker == t.Tracker }) {
		return true
	}
	there := false
	switch t.Kind {
	case node.Script:
		t.Claim = claim
		t.Script, there = named(s.Config.Scripts, t.Name, func(c config.Script) string { return c.Name })
	case node.Process:
		t.Process, there = named(s.Config.TrackProcesses, t.Name, func(c config.TrackProcess) string { return c.Name })
	case node.File:
		var f reading.TrackFile
		f, there = named(s.Config.TrackFiles, t.Name, func(c reading.TrackFile) string { return c.Name })
		t.File = numberfile.File{Path: f.Path, Init: f.Init, Overwrite: f.Overwrite}
	case node.Static:
		there = true // TrackStatic has only groups that exist
	case node.BFD:
		var b config.BFDInstance
		b, there = named(s.Config.BFDInstances, t.Name, func(c config.BFDInstance) string { return c.Name })
		t.BFD = session(b)
	case node.Interface:
	}
	if there {
		s.Trackers = append(s.Trackers, t)
	}
	return there
}

// session returns the settings of a BFD session.
func session(b config.BFDInstance) speaker.Config {
	c := speaker.Config{
		Name: b.Name, Neighbor: b.Neighbor, Source: b.Source, Port: speaker.Port, TTL: b.TTL, LeastTTL: b.LeastTTL,
		Session: bfd.Config{MinTx: b.MinTx, MinRx: b.MinRx, IdleTx: b.IdleTx, Multiplier: b.Multiplier, Passive: b.Passive},
	}
	if b.Multihop {
		c.Port = speaker.PortMultihop
	}
	return c
}

// named returns the element of that name; false: there is none.
func named[T any](all []T, name string, of func(T) string) (T, bool) {
	i := slices.IndexFunc(all, func(one T) bool { return of(one) == name })
	if i < 0 {
		var none T
		return none, false
	}
	return all[i], true
}
