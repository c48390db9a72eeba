package stories_test

import (
	"time"
)

// This file has what the samples share in which another program chooses a leader, and the address follows.

// electionWait is how long such a program may take for anything. Patroni at its defaults needs more than siteWait for some things.
const electionWait = 2 * time.Minute

// followingSite is a sampleSite whose address follows a leader, with a client that writes through the address.
type followingSite struct {
	*sampleSite
	writer *rowWriter
	// leads asks the server on a node whether it takes writes.
	leads func(name string) bool
	// lackedBy returns the confirmed rows that the server on a node does not have.
	lackedBy func(name string) []confirmedRow
}

func otherNode(name string) string { return map[string]string{"n1": "n2", "n2": "n1"}[name] }

// awaitLeader waits until the node leads and has the address, and a write is confirmed after that.
func (s *followingSite) awaitLeader(name string) {
	s.t.Helper()
	s.awaitWithin(electionWait, name+" leads, and has the address", func() bool { return s.node(name).holds() && s.leads(name) })
	s.writer.awaitWrite(siteWait)
}

// follows calls cause, and checks that the address ends up on the node, which leads then. It returns how many of the rows are lost
// that were confirmed since the cause. All rows that are confirmed once the node has the address have to be on its server.
func (s *followingSite) follows(what, to string, cause func()) (lost int) {
	s.t.Helper()
	begin := time.Now()
	cause()
	s.awaitWithin(electionWait, what+": "+to+" leads", func() bool { return s.leads(to) })
	led := time.Now()
	s.awaitWithin(followGap, what+": the address follows to "+to, s.node(to).holds)
	held := time.Now()
	s.writer.awaitWrite(siteWait)
	for _, r := range s.lackedBy(to) {
		if r.sent.After(held) {
			s.t.Errorf("%s: row %d was confirmed while %s had the address, and is not there", what, r.number, to)
		}
		if r.confirmed.After(begin) {
			lost++
		}
	}
	s.t.Logf("%s %s: no writes for %.1f s; the address came %.1f s after the leader; %d rows lost",
		clock(begin), what, s.writer.longestGap(begin).Seconds(), held.Sub(led).Seconds(), lost)
	return lost
}

// followGap is the longest time from a promotion until the address is there. It is well below the 30 s for which a fenced node stays out.
const followGap = 12 * time.Second

// staysAway waits until a former leader has become a replica, and fails the test if it gets the address meanwhile.
func (s *followingSite) staysAway(name string, replicates func(name string) bool) {
	s.t.Helper()
	s.awaitWithin(electionWait, name+" is a replica, and its solovip runs", func() bool {
		if s.node(name).holds() {
			s.t.Fatalf("the former leader %s has the address", name)
		}
		return replicates(name) && s.snapshot(name).Node != ""
	})
}

// logUnits shows what units have logged on the hosts that are on, if the test fails.
func (s *sampleSite) logUnits(pattern string) {
	if !s.t.Failed() {
		return
	}
	for name := range s.hosts {
		log, _ := s.node(name).in("journalctl", "-o", "short-precise", "--no-pager", "-n", "80", "-u", pattern) // it may be off
		s.t.Logf("%s on %s:\n%s", pattern, name, log)
	}
}
