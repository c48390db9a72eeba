package server

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
)

// The store keeps the last keptRevisions writes for watchers that are slightly behind. Watchers that are
// further behind read everything again. A site with a thousand pairs of nodes writes 3000 times a second, so
// older revisions are dropped often.
const (
	keptRevisions = 1000
	compactEvery  = 10 * time.Second
)

// compact drops old revisions, unless too little was written since the last time. It returns the oldest
// revision that is kept.
func (s *Server) compact(ctx context.Context, e *embed.Etcd, kept int64) int64 {
	oldest := e.Server.KV().Rev() - keptRevisions
	if oldest < kept+keptRevisions { // each compaction commits the database
		return kept
	}
	if _, err := e.Server.Compact(ctx, &pb.CompactionRequest{Revision: oldest}); err != nil && ctx.Err() == nil {
		// After a restart the revision may have been dropped already. Any other error will occur again.
		s.log.DebugContext(ctx, "compacting the witness's database failed", "err", err)
	}
	return oldest
}

// freeSpace ends the alarm of a full database. The alarm survives a restart and makes etcd reject every write.
// freeSpace drops old revisions, returns the space and disarms the alarm, so an operator only has to restart
// the witness. If the database is still full, the next write raises the alarm again.
func (s *Server) freeSpace(ctx context.Context, e *embed.Etcd) error {
	c := v3client.New(e.Server)
	defer func() { _ = c.Close() }()
	alarms, err := c.AlarmList(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the witness's etcd alarms: %w", err)
	}
	for _, a := range alarms.Alarms {
		if a.Alarm != pb.AlarmType_NOSPACE {
			continue
		}
		if _, err := c.Compact(ctx, alarms.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
			s.log.WarnContext(ctx, "witness database was full: compacting it did not work", "err", err)
		}
		if err := e.Server.Backend().Defrag(); err != nil {
			return fmt.Errorf("cannot defragment the witness's full database in %s: %w", s.cfg.DataDir, err)
		}
		if _, err := c.AlarmDisarm(ctx, (*clientv3.AlarmMember)(a)); err != nil {
			return fmt.Errorf("cannot disarm the witness's NOSPACE (database full) alarm: %w", err)
		}
		s.log.WarnContext(ctx, "witness database was full: it has been compacted and defragmented, and accepts writes again; check "+
			"whether another program writes to it", "quota_bytes", s.cfg.QuotaBytes, "size_bytes", e.Server.Backend().Size())
	}
	return nil
}
