// Package wait has the ways in which goroutines wait for the time or for each other, and that the standard library lacks. It starts
// no work of its own. Start reading at [Pause].
package wait
