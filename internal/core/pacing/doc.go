// Package pacing limits how many claims a node moves at a time. Each move costs the loop time in which it renews nothing. A node that
// began all moves at once would lose the first claims while it takes the last ones.
//
// The window begins small, doubles while the loop is on time, and halves when it is late. How long the witness or a peer takes to answer
// does not count. No permission depends on the window.
//
// The package is pure. Start reading at [Window].
package pacing
