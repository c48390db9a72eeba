package config

import (
	"slices"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// trackDraft is an entry of a tracking list that is not resolved yet.
type trackDraft struct {
	Track
	word    syntax.Word
	reverse bool // the entry has its own reverse or noreverse
	group   bool // the entry is in the block of a sync group
}

// tracks are the tracking lists of an instance or a sync group.
type tracks struct{ scripts, ifaces, files, processes, bfd []trackDraft }

// with returns the entries of t and those of the group. As in keepalived, an entry of the group replaces one of the same
// name in t.
func (t tracks) with(group tracks) tracks {
	join := func(own, others []trackDraft) []trackDraft {
		all := slices.Clone(others)
		for i := range all {
			all[i].group = true
		}
		return append(slices.DeleteFunc(slices.Clone(own), func(t trackDraft) bool {
			return slices.ContainsFunc(all, func(o trackDraft) bool { return o.Name == t.Name })
		}), all...)
	}
	return tracks{join(t.scripts, group.scripts), join(t.ifaces, group.ifaces), join(t.files, group.files), join(t.processes, group.processes), join(t.bfd, group.bfd)}
}

// readTracks reads a tracking list with one entry per line: NAME [weight W [reverse|noreverse]]. Like
// keepalived, it drops invalid entries. It returns false for any other keyword.
func (l *loader) readTracks(to *tracks, block *syntax.Node) bool {
	var list *[]trackDraft
	what := block.Keyword()
	switch what {
	case "track_script":
		list = &to.scripts
	case "track_interface":
		list = &to.ifaces
	case "track_file":
		list = &to.files
	case "track_process":
		list = &to.processes
	case "track_bfd":
		list = &to.bfd
	default:
		return false
	}
	for _, n := range l.Good(block) {
		t := trackDraft{word: n.Words[0]}
		t.Name, t.Pos = t.word.Text, t.word.Pos
		if list == &to.ifaces {
			t.Name = l.InterfaceName(t.Name)
		}
		if slices.ContainsFunc(*list, func(o trackDraft) bool { return o.Name == t.Name }) {
			if len(n.Args()) > 0 {
				l.Warn(t.word, "remove one of the two", "%s %s is given twice: the first one is used", what, quote(t.Name))
			}
			continue
		}
		if l.trackOptions(&t, what, n.Args()) {
			*list = append(*list, t)
		}
	}
	return true
}

// trackOptions reads the options of an entry. It returns false if keepalived would drop the entry because of them.
func (l *loader) trackOptions(t *trackDraft, what string, args []syntax.Word) bool {
	if len(args) == 0 {
		return true
	}
	if args[0].Text != "weight" || len(args) == 1 {
		remedy := "use the form NAME or NAME weight NUMBER, and put each entry on a line of its own"
		l.Warn(args[0], remedy, "%s %s: keepalived drops the entry, because %s after the name is not of the form weight NUMBER", what,
			t.Name, quote(args[0].Text))
		return false
	}
	if v, ok := l.Number(Warning, "weight", args[1], -254, 254, "it is ignored"); ok {
		t.Weight, t.HasWeight = v, true
	}
	for _, w := range args[2:] {
		switch w.Text {
		case "reverse", "noreverse":
			t.Reverse, t.reverse = w.Text == "reverse", true
		default:
			l.Warn(w, reading.DidYouMean(w.Text, []string{"reverse", "noreverse"}),
				"unknown option %s after the weight: it is ignored", quote(w.Text))
		}
	}
	return true
}

// finishTracks keeps the entries that have an effect. Like keepalived, it drops scripts that do not exist or
// cannot be run, and the instance's own interface. It also drops entries with a weight that must not change the
// priority: see fixed.
func (l *loader) finishTracks(d *draft) {
	own := d.tracks
	if g := l.groupOf(d.Name); g != nil {
		own = own.with(g.tracks)
	}
	for _, t := range own.scripts {
		i := tracked(l, d, t, "vrrp_script", l.cfg.Scripts, func(s Script) (string, Pos) { return s.Name, s.Pos })
		if i < 0 {
			continue
		}
		s := l.cfg.Scripts[i]
		if !l.scripts[t.Name] {
			d.DisabledScripts = append(d.DisabledScripts, t.Name)
			l.dropped.add(d.Name, scriptBlock, t.Name, s.Pos, dropDisabled)
			continue // reported at the script
		}
		if !t.HasWeight {
			t.Weight = s.Weight
		}
		if !t.reverse {
			t.Reverse = s.Reverse
		}
		if fixed := l.fixed(d, t); t.Weight != 0 && fixed != "" {
			l.Warn(t.word, "track it without a weight, so that a failure puts the instance into FAULT",
				"the script %s has no effect: its weight cannot change the priority of %s", quote(t.Name), fixed)
			l.dropped.add(d.Name, scriptBlock, t.Name, t.Pos, dropWeighted)
			continue
		}
		d.TrackScripts = append(d.TrackScripts, t.Track)
	}
	for _, t := range own.ifaces {
		switch {
		case t.Name == d.Interface && !d.NoTrackLink:
			if t.Weight != 0 {
				l.Warn(t.word, "remove the entry",
					"the instance always tracks its own interface %s without a weight, so this entry is ignored", t.Name)
			}
			continue
		case t.Weight != 0 && d.Priority == 255:
			l.Warn(t.word, "track it without a weight, so that a failure puts the instance into FAULT",
				"this entry is ignored: its weight cannot change the priority of %s", owner)
			continue
		}
		d.TrackIfaces = append(d.TrackIfaces, t.Track)
	}
	l.finishFileTracks(d, own.files)
	l.finishProcessTracks(d, own.processes)
	l.finishBFDTracks(d, own.bfd)
}

// owner names an instance whose priority no tracker changes (RFC 9568, section 6.1).
const owner = "an address owner (priority 255)"

// fixed names the reason why the weight of a tracked script, file or BFD session cannot change the priority; empty: it
// can. As in keepalived, a sync group concerns neither the trackers in its own block nor interfaces and processes.
func (l *loader) fixed(d *draft, t trackDraft) string {
	if d.Priority == 255 {
		return owner
	}
	if g := l.groupOf(d.Name); g != nil && !g.weighted && !t.group {
		return "a member of a sync group without sync_group_tracking_weight"
	}
	return ""
}

// tracked returns the index of the tracker that the entry names. If there is none, it adds a warning and returns -1. Like
// keepalived, it does not find a tracker that is defined below the block with the entry.
func tracked[T any](l *loader, d *draft, t trackDraft, kind string, all []T, about func(T) (string, Pos)) int {
	known := l.blocks.of(kind)
	for _, one := range all[len(known.names):] {
		known.add(about(one))
	}
	names := known.names
	places := known.places
	block := d.Pos
	if t.group {
		block = l.groupOf(d.Name).Pos
	}
	i := known.index(t.Name)
	switch {
	case i < 0:
		l.Warn(t.word, reading.DidYouMean(t.Name, names), "there is no %s %s: the entry is ignored", kind, quote(t.Name))
		l.dropped.add(d.Name, kind, t.Name, t.Pos, dropUndefined)
	case l.places[places[i]] > l.places[block]:
		l.Warn(t.word, "move the definition above this block; the check will then take effect, "+
			"so test what happens when the check fails",
			"%s %s is defined below the block that tracks it, at %s: the entry is ignored, as in keepalived", kind, quote(t.Name),
			places[i])
		l.dropped.add(d.Name, kind, t.Name, places[i], dropLate)
		return -1
	}
	return i
}

// finishFileTracks keeps the entries whose file exists. If the priority cannot change, keepalived ignores the weight.
func (l *loader) finishFileTracks(d *draft, files []trackDraft) {
	for _, t := range files {
		i := tracked(l, d, t, "track_file", l.cfg.TrackFiles, func(f reading.TrackFile) (string, Pos) { return f.Name, f.Pos })
		if i < 0 {
			continue
		}
		if f := l.cfg.TrackFiles[i]; !t.HasWeight {
			t.Weight, t.Reverse = f.Weight, f.Reverse
		}
		if fixed := l.fixed(d, t); t.Weight != 0 && fixed != "" {
			l.Warn(t.word, "if the file is meant to put the instance into FAULT, add weight 0 to this entry",
				"the priority of %s cannot change: the weight is ignored, and any number except 0 in the file %s puts the instance "+
					"into FAULT", fixed, quote(t.Name))
			t.Weight, t.Reverse = 0, false
		}
		d.TrackFiles = append(d.TrackFiles, t.Track)
	}
}

// finishProcessTracks keeps the entries whose vrrp_track_process exists.
func (l *loader) finishProcessTracks(d *draft, list []trackDraft) {
	for _, t := range list {
		i := tracked(l, d, t, "vrrp_track_process", l.cfg.TrackProcesses, func(p TrackProcess) (string, Pos) { return p.Name, p.Pos })
		if i < 0 {
			continue
		}
		if p := l.cfg.TrackProcesses[i]; !t.HasWeight {
			t.Weight, t.Reverse = p.Weight, p.Reverse
		}
		if t.Weight != 0 && d.Priority == 255 {
			l.Advise(t.word, "add weight 0 to this entry, so that a failure puts the instance into FAULT",
				"tracking the process %s has no effect: its weight cannot change the priority of %s", quote(t.Name), owner)
			l.dropped.add(d.Name, processBlock, t.Name, t.Pos, dropWeighted)
			continue
		}
		d.TrackProcs = append(d.TrackProcs, t.Track)
	}
}
