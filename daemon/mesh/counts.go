package mesh

import "sync/atomic"

// Counts says how often the mesh has dropped something since New.
type Counts struct {
	OtherCluster uint64 // packets and streams of another cluster, or not of a mesh
	WrongKey     uint64 // packets and streams that this cluster's key does not decrypt
	NotMember    uint64 // packets and streams from addresses of no configured member
	Unproven     uint64 // packets and streams that were not proven to be new: recorded, late, or of a new run
	Refused      uint64 // packets that arrived faster than they were read; streams that were over the limit or broken off
	Malformed    uint64 // invalid messages
	Newer        uint64 // messages of a newer version of solovip
	Stranger     uint64 // messages and reports that name an unknown member
	Unsent       uint64 // messages that could not be sent, or not in time
	Undelivered  uint64 // events that were lost because Config.Deliver was too slow
}

// counters are the running Counts.
type counters struct {
	otherCluster, wrongKey, notMember, unproven, refused atomic.Uint64
	malformed, newer, stranger, unsent, undelivered      atomic.Uint64
}

func (c *counters) snapshot() Counts {
	return Counts{
		OtherCluster: c.otherCluster.Load(), WrongKey: c.wrongKey.Load(), NotMember: c.notMember.Load(),
		Unproven: c.unproven.Load(), Refused: c.refused.Load(), Malformed: c.malformed.Load(), Newer: c.newer.Load(),
		Stranger: c.stranger.Load(), Unsent: c.unsent.Load(), Undelivered: c.undelivered.Load(),
	}
}

// plus returns the sum of both.
func (c Counts) plus(o Counts) Counts {
	return Counts{
		OtherCluster: c.OtherCluster + o.OtherCluster, WrongKey: c.WrongKey + o.WrongKey,
		NotMember: c.NotMember + o.NotMember, Unproven: c.Unproven + o.Unproven, Refused: c.Refused + o.Refused,
		Malformed: c.Malformed + o.Malformed, Newer: c.Newer + o.Newer, Stranger: c.Stranger + o.Stranger,
		Unsent: c.Unsent + o.Unsent, Undelivered: c.Undelivered + o.Undelivered,
	}
}
