// Package fresh distinguishes messages that were made just now from recorded ones, by an echo.
//
// Each run of a member has a random number. Each message carries a Stamp: the run, and the time on the sender's own
// boot clock at which the message was made. It also carries the newest stamp of the receiver that the sender knows.
// The receiver compares that one with its own clock: a message that repeats what I said at 12:00:00 was made after
// that. So no two clocks are compared, and nothing has to be stored. A recorded message counts for at most Limit, and
// never for another run.
//
//	lb01 (run 7)                          w1 (run 4)
//	  |-- made 7@100, echo none ----------->|  not proven: w1 greets
//	  |<- made 4@900, echo 7@100 -----------|  proven: said after 7@100
//	  |-- made 7@101, echo 4@900 ----------->|  proven, one round trip after the start
//
// Stamps are learned only from proven messages, so that nobody can make a member echo a wrong one. The caller has to
// authenticate the messages; the package has no keys, sockets or clocks.
//
// Start at Book.
package fresh
