package server

import (
	"context"
	"expvar"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/solovip/solovip/internal/async/wait"
)

// askAgainAfter is the pause between two attempts to begin the election.
const askAgainAfter = 20 * time.Millisecond

// elect makes the only member the leader now. With slow ticks it would wait for up to 5 s.
func elect(ctx context.Context, e *embed.Etcd) {
	self := uint64(e.Server.MemberID())
	for wait.Pause(ctx, askAgainAfter) && e.Server.Lead() == 0 {
		if replays(self) {
			continue // an election would read the entries that etcd is applying and dropping, and raft would panic
		}
		now := &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: &self, To: &self}
		err := e.Server.Process(ctx, now)
		if err != nil {
			return // etcd has stopped, or its own timer elects
		}
	}
}

// replays reports whether the member has entries of its log left to apply. etcd shows raft's own count only by expvar, and only for
// the last server that the process has started. A witness has one.
func replays(member uint64) bool {
	read, published := expvar.Get("raft.status").(expvar.Func)
	if !published {
		return false
	}
	status, _ := read().(raft.Status)
	return status.ID == member && status.Applied < status.GetCommit()
}
