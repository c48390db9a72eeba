package records

import (
	"context"
	"log/slog"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/state/history"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/status"
)

// This file keeps the node's own history of events, such as changes of holder, which `solovip events` shows. Package eventlog keeps the
// history of the whole cluster.

// historyLane is the work queue in which the node's own event history is written.
const historyLane = "history"

// historyAnswers is how long reading the history may delay the start. If the history cannot be read in that time, the only harm is that the
// current holder of each claim is recorded a second time.
const historyAnswers = 200 * time.Millisecond

// openHistory opens the event history. For each claim, it returns the event that says which node held the claim when the previous run
// ended, or since when no node had held it.
func (rec *Records) openHistory() map[string]status.Event {
	rec.history = history.New(rec.dir)
	holders, err := background.Within(historyAnswers, func() (map[string]status.Event, error) { return history.Holders(rec.dir) })
	if err != nil {
		rec.bg.Log.Warn("the event history file cannot be read, so the history may get a duplicate entry for the current holder "+
			"of each VIP", "err", err)
	}
	for claim, e := range holders {
		e.At = boottime.Now().Add(time.Until(e.Time))
		holders[claim] = e
	}
	return holders
}

// Note stores events for `solovip events`, logs those that are about a change of holder, and counts the moves for the status. It never
// waits for the disk.
func (rec *Records) Note(events ...status.Event) {
	if len(events) == 0 {
		return
	}
	for i := range events {
		events[i].Time = rec.Shared.Wall(events[i].At)
		if what := events[i].What; what == status.Holds || what == status.Nobody && !events[i].Lost || what == status.TwoHolders || what == status.OneHolder { // the node logs the others
			rec.logHolder(events[i])
		}
		if e := events[i]; e.What == status.Holds && e.GapMS >= 0 {
			m := rec.Moves[e.Claim]
			if e.Lost {
				m.TakeOvers.Add(e.GapMS)
			} else {
				m.Handovers.Add(e.GapMS)
			}
			rec.Moves[e.Claim] = m
		}
	}
	if rec.history.Add(events...) {
		rec.bg.Lanes.Run(historyLane, func(context.Context) { rec.historyWritten(rec.history.Write()) })
	}
}

// historyWritten takes the result of a write. It logs once when the history cannot be written, and once when that works again.
func (rec *Records) historyWritten(err error) {
	switch failed := err != nil; {
	case failed && rec.forgetful.CompareAndSwap(false, true):
		rec.bg.Log.Error("the event history file cannot be written: new events are kept in memory for now", "err", err)
	case !failed && rec.forgetful.CompareAndSwap(true, false):
		rec.bg.Log.Info("the event history file can be written again")
	}
}

// logHolder logs one line about a claim's holder: that there is a new one, that there is none, or that an address conflict has begun or
// ended.
func (rec *Records) logHolder(e status.Event) {
	attrs := []slog.Attr{slog.String("claim", e.Claim)}
	if e.Member != "" {
		attrs = append(attrs, slog.String("holder", e.Member))
	}
	if e.Former != "" {
		attrs = append(attrs, slog.String("former", e.Former))
	}
	if e.Token > 0 {
		attrs = append(attrs, slog.Uint64("token", uint64(e.Token)))
	}
	if e.GapMS >= 0 {
		attrs = append(attrs, slog.Duration("gap", time.Duration(e.GapMS)*time.Millisecond))
	}
	if e.Why != "" {
		attrs = append(attrs, slog.String("why", e.Why))
	}
	level, text := slog.LevelInfo, "the VIP has a new holder"
	if e.Lost {
		level = slog.LevelWarn
	}
	switch e.What { //nolint:exhaustive // the node logs the others
	case status.Nobody:
		level, text = slog.LevelError, "no node is known to hold the VIP"
	case status.TwoHolders:
		level, text = slog.LevelError, "address conflict: two hosts are using the VIP"
	case status.OneHolder:
		text = "the address conflict is over: only the holder is using the VIP"
	}
	rec.bg.Log.LogAttrs(context.Background(), level, text, attrs...) //nolint:sloglint // one of four constants
}
