// Package restart decides what a daemon makes of the state that its previous run has stored: what it cleans up, what it adopts,
// what it releases, and with what its node starts.
//
// It reads and changes nothing. Packages member and runstate have the files, and package recovery carries the steps out. The
// simulators call the same functions. Start at Decide.
package restart
