// Package mesh tells each member of a cluster what every other member reports about itself, and carries
// requests between them. It wraps memberlist in its own types.
//
// The mesh carries three things. A Report is what a member says about itself. It is sent to every configured
// peer at each Config.Interval, together with the reports that the sender has recently heard itself. So each
// member learns about every other one directly and through every third. A Request is a question to one member.
// It is sent directly and through every third member, and so is the Answer. A member is alive while its reports arrive.
// Until the first one, memberlist's probes decide that. Mostly only what a member misses is passed on (relay.go).
//
// A member that holds something tells one that has fallen silent more often (insist_linux.go): it may be a virtual machine
// that was paused, and still answers for its addresses when it goes on.
//
//	lb01 ----X---- lb02      the link lb01-lb02 is cut: lb02 hears lb01's report
//	    \         /          from w1 (Path{Via: "w1"}), asks lb01 through w1, and
//	     \-- w1 -/           knows that lb01 is alive and what it holds
//
// Two nodes may have further paths besides the one between their configured addresses (paths.go). The events do not show by which
// of them something came; Mesh.Paths says which ones work.
//
// What arrives is evidence, never permission. It may keep a node from taking a claim, and it may explain a
// state; silence proves nothing. The package makes no decisions about claims. It talks only to members in
// Config.Peers, except to compare lists of members (knock.go), and runs unencrypted only if it is told to.
//
// It drops old messages: everything that arrives, including memberlist's packets, has to prove that it was made just
// now (package fresh). So recorded packets do not count, and neither do packets that waited in a socket while the
// process was frozen.
//
// A message that is too long for a packet goes by TCP, and in pieces by UDP while TCP fails (pieces.go).
//
// memberlist itself carries what is not urgent, such as the history of the cluster (share.go).
//
// A mesh witness runs the same package; its reports say so (Report.Witness).
//
// Start at Mesh: New, Run, and the Events that it delivers. Port owns the sockets, and seal encrypts what goes
// through them.
//
//	m, err := mesh.New(mesh.Config{Name: "lb01", Cluster: "edge", Bind: bind, Peers: peers, Keys: keys,
//		Deliver: func(e mesh.Event) { events <- e }})
//	...
//	err = m.Publish(arbiter.Report{Incarnation: 7, Mode: arbiter.ModeVeto})
//	err = m.Run(ctx)
package mesh
