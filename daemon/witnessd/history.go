package witnessd

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/solovip/solovip/daemon/state/history"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/log/repeats"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// This file records the events of a cluster as the witness sees them, such as a change of holder, and reads them back for the witness's
// status page.

// historiesShown is the maximum number of clusters whose event history appears on the witness's status page.
const historiesShown = 20

// runMesh runs the mesh, and shares the cluster's history through it.
func (c *cluster) runMesh(ctx context.Context) error {
	writeCtx, stopWriting := context.WithCancel(ctx)
	var writing sync.WaitGroup
	writing.Go(func() { c.events.Run(writeCtx) })
	c.events.Note(timeline.New(status.Started, c.me, ""))
	err := c.events.RunMesh(ctx, c.mesh)
	c.events.Note(timeline.New(status.Stopping, c.me, ""))
	stopWriting()
	writing.Wait()
	c.events.Flush()
	return err
}

// keepHistory records changes of holder and of the witness's own problems, once a second, until ctx ends. It closes the history file after
// each write, because a witness with a thousand clusters would otherwise keep a thousand files open.
func (c *cluster) keepHistory(ctx context.Context, log *slog.Logger) {
	diary := history.Diary{}
	log = repeats.New(log)
	var problems timeline.Problems
	for wait.Pause(ctx, time.Second) {
		c.events.Note(problems.Look(boottime.Now(), c.me, c.voter.troubles())...)
		var events []status.Event
		now, heard := time.Now(), c.heard()
		for _, claim := range claimsOf(heard) {
			if e, news := diary.Look(now, claim.Name, claim.Holders); news {
				e.Unsure = e.What == status.Nobody && slices.ContainsFunc(heard, mayHoldUnheard)
				events = append(events, e)
				c.events.Note(timeline.Entry{Event: e})
			}
		}
		if len(events) == 0 {
			continue
		}
		file := history.New(c.stateDir)
		file.Add(events...)
		if err := file.Close(); err != nil {
			log.Warn("a change of holder could not be written to the event history file", "err", err)
		}
	}
}

// events returns the merged event histories of the first historiesShown clusters. If the witness has several clusters, each claim's name is
// followed by its cluster's, as on the witness's status page.
func (s *site) events() (all []status.Event, err error) {
	snap, running := s.snapshot(), map[[2]string]*cluster{}
	s.mu.Lock()
	for _, c := range s.clusters {
		running[[2]string{c.config.Cluster.Name, c.id}] = c
	}
	s.mu.Unlock()
	for _, c := range snap.Clusters[:min(len(snap.Clusters), historiesShown)] {
		one, served := running[[2]string{c.Name, c.ID}]
		if !served { // the cluster was removed after the snapshot was taken
			continue
		}
		events, unread := one.story.Read(one.stateDir)
		of := snap.Of(c)
		for _, e := range events {
			e.Claim = strings.TrimSpace(e.Claim + of)
			all = append(all, e)
		}
		err = errors.Join(err, unread)
	}
	slices.SortStableFunc(all, func(a, b status.Event) int { return a.Time.Compare(b.Time) })
	return all, err
}

// mayHoldUnheard reports whether a node is unreachable without having announced a shutdown. Such a node may still hold a VIP: it may be
// running keepalived, or be cut off from the witness only.
func mayHoldUnheard(h status.Heard) bool { return !h.Fresh && !h.Report.Leaving && !h.Report.Witness }
