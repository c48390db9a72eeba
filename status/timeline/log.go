package timeline

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// This file has the bookkeeping by which members copy each other's history. A run is one start of a member's daemon, and its entries are
// numbered from 1. So the number of the last entry, the "head", says all that a host has of that run.
//
// A member announces its heads ([Log.Digest]). Another one finds where it is behind ([Log.Missing]), asks for the rest in batches
// ([Piece]), and records what arrives ([Log.Add]).

// Head is the last entry that a host has of a run.
type Head struct {
	Run Run    `json:"run"`
	Seq uint64 `json:"seq"`
}

const (
	// MaxHeads limits the length of a digest. At 60 bytes for each head, it easily fits into the state that memberlist exchanges.
	MaxHeads = 512
	// runsEach is how many of a member's latest runs a digest offers.
	runsEach = 16
	// pieceBytes limits the size of a batch. JSON's escapes make a text at most six times as long, which still fits into one mesh message.
	pieceBytes = 48 << 10
)

// Log records up to which entry this host has each run. The zero Log is empty and ready to use.
type Log struct{ runs map[Run]progress }

type progress struct {
	Head
	member string // the run's author; empty if this host has no entry of the run
	latest time.Time
}

// Add records the entries, and returns those that are valid and new. The entries of each run must be passed in ascending order.
func (l *Log) Add(entries []Entry) (fresh []Entry) {
	for i := range entries {
		e := &entries[i]
		if e.Valid() && e.Seq > l.runs[e.Run].Seq {
			l.set(progress{Head: Head{Run: e.Run, Seq: e.Seq}, member: e.By, latest: e.Time})
			fresh = append(fresh, *e)
		}
	}
	return fresh
}

// Skip treats the entries up to these heads as received. Call it when the member that offered them no longer has them, because this host
// would otherwise ask for them for ever.
func (l *Log) Skip(heads []Head) {
	for _, head := range heads {
		p := l.runs[head.Run]
		if p.Seq < head.Seq {
			p.Head = head
			l.set(p)
		}
	}
}

func (l *Log) set(p progress) {
	if l.runs == nil {
		l.runs = map[Run]progress{}
	}
	l.runs[p.Run] = p
}

// Digest returns the heads of each member's latest runs, to announce to the others. The run named by present is always included, even if a
// wrong clock makes it look old.
func (l *Log) Digest(present Run) (heads []Head) {
	newestFirst := func(a, b progress) int { return cmp.Or(b.latest.Compare(a.latest), cmp.Compare(a.Run, b.Run)) }
	offered := map[string]int{}
	for _, p := range slices.SortedFunc(maps.Values(l.runs), newestFirst) {
		hasRoom := p.member != "" && offered[p.member] < runsEach && len(heads) < MaxHeads-1
		if hasRoom || p.Run == present {
			offered[p.member]++
			heads = append(heads, p.Head)
		}
	}
	return heads
}

// Missing compares another member's digest with this log. It returns this host's own head of each run of which the other has more.
func (l *Log) Missing(digest []Head) (behind []Head) {
	for _, theirs := range digest {
		own := l.runs[theirs.Run].Seq
		if own < theirs.Seq {
			behind = append(behind, Head{Run: theirs.Run, Seq: own})
		}
	}
	return behind
}

// Piece returns one batch of the entries that come after the given heads, and whether more remain.
func Piece(entries []Entry, after []Head) (piece []Entry, more bool) {
	wanted := map[Run]uint64{}
	for _, head := range after {
		wanted[head.Run] = head.Seq
	}
	size := 0
	for i := range entries {
		e := &entries[i]
		last, asked := wanted[e.Run]
		if !asked || e.Seq <= last {
			continue
		}
		size += e.size()
		if size > pieceBytes {
			return piece, true
		}
		piece = append(piece, *e)
	}
	return piece, false
}

// Continue reports whether entries contains the direct successor of every head, so that a copy from them would leave no gap.
func Continue(entries []Entry, heads []Head) bool {
	for _, head := range heads {
		isNext := func(e Entry) bool { return e.Run == head.Run && e.Seq == head.Seq+1 }
		if !slices.ContainsFunc(entries, isNext) {
			return false
		}
	}
	return true
}
