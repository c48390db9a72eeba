// Package sim runs whole clusters in virtual time from one seed. It drives the same package node as the daemon, and the same
// vrrp/holding/placer, which puts addresses on a host. The network, the kernel, the witness, the guarded services and the faults are
// only arithmetic. A failing seed plays exactly the same story again.
//
// The Checker needs no clients. It looks at every instant at which something changes, and determines whose kernel would answer
// a client. Only the table of outages, in TestSimOutageTable, has clients that put a load on the service.
//
// The simulation does not test the kernel. Package lab/netns does that with the real binary.
//
// Four fifths of the processor time of a story go to the nodes themselves.
//
// To add a fault:
//
//   - Write a method of World in fault.go that does it to a host, and note it on the timeline. Take all randomness from
//     World.Rand.
//   - Call look if it changes who is healthy. End it with ends, and do later parts of it with during.
//   - Make sure that Host.calm ends it, and add it to the list in fault.
//   - Run `make mutants`: all planted bugs must still be found.
//
// A fault that physics does not allow makes healthy nodes fail. So before you change a node because of a story, ask whether the
// story can happen.
//
// To add a rule:
//
//   - Give it a name in rule.go.
//   - Write its checker as a method of Checker that is told facts, and its tests in check_test.go.
//   - Call the checker where the fact happens, with what is true and not with what a daemon says.
//   - Plant a bug that the rule has to find.
//
// Start at World, then read daemon.do. Story has the faults that a seed plays, Rule has what is judged. The tests plant
// bugs that stories have to find. lab/simulator.md says how to use the simulator.
package sim
